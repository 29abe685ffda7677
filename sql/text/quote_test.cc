// The quoting of names and strings.
#include "sql/text/quote.h"

#include <gtest/gtest.h>

namespace sextant::sql {
namespace {

TEST(InQuotesTest, DoublesOnlyTheEnclosingQuote) {
  EXPECT_EQ(InQuotes("", '\''), "''");
  EXPECT_EQ(InQuotes("it's `a`", '\''), "'it''s `a`'");
  EXPECT_EQ(InQuotes("it's `a`", '`'), "`it's ``a```");
  EXPECT_EQ(InQuotes(std::string("\\\0\"", 3), '"'), std::string("\"\\\0\"\"\"", 6));
}

}  // namespace
}  // namespace sextant::sql

// The translator's depth, time and memory on large statements.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <utility>

#include "common/base/status.h"
#include "frontend/dialect/translate.h"
#include "tests/support/repeated.h"
#include "tests/support/sql/memory_limit.h"

namespace sextant::mysql {
namespace {

using ::sextant::testing::Repeated;
using ::testing::HasSubstr;

absl::StatusOr<Plan> TranslateText(std::string_view sql, TokenMemory* memory) {
  std::string_view rest = sql;
  ASSIGN_OR_RETURN(Tokens tokens, TakeStatement(&rest, memory));
  return Translate(std::move(tokens), sql, {}, memory);
}

absl::Status StatusOfText(std::string_view sql) {
  TokenMemory memory;
  return TranslateText(sql, &memory).status();
}

TEST(DialectLimitsTest, NestingHasALimit) {
  const std::pair<std::string_view, std::string_view> kForms[] = {
      {"(", ")"}, {"1 LIKE (", ")"}, {"CAST(", " AS SIGNED)"}, {"CONCAT(", ")"}};
  for (const auto& [open, close] : kForms) {
    for (const int depth : {kMaxNesting, kMaxNesting + 1, 60'000}) {
      const absl::Status status =
          StatusOfText("SELECT " + Repeated(open, depth) + "1" + Repeated(close, depth));
      EXPECT_EQ(status.ok(), depth == kMaxNesting) << open << depth;
      if (status.ok()) continue;
      EXPECT_THAT(status.ToString(), HasSubstr("nested more than 100 deep"));
    }
  }
}

// Recursion overflows the stack on the first of these, and a scan from each repetition to the end
// takes hours on the others.
TEST(DialectLimitsTest, LongChainsAreTranslatedInOnePass) {
  constexpr int kCount = 100'000;
  for (const char* part :
       {" LIKE", " LIKE ||", " a.LIKE(1) ||", " ON DUPLICATE KEY UPDATE", " 'a'"}) {
    EXPECT_TRUE(StatusOfText("SELECT 1" + Repeated(part, kCount)).ok()) << part;
  }
  EXPECT_FALSE(StatusOfText("SET '" + Repeated("@", 20 * kCount) + "' = 1").ok());
}

TEST(DialectLimitsTest, TokensAndOutputCountAgainstTheBudget) {
  const std::string insert = "INSERT INTO t VALUES" + Repeated("(1,2,3),", 16'000) + "(1,2,3)";
  const int64_t before = sql::HeapBudget().used();
  {
    TokenMemory memory;
    ASSERT_TRUE(TranslateText(insert, &memory).ok());
    const auto bytes = static_cast<size_t>(sql::HeapBudget().used() - before);
    EXPECT_GT(bytes, insert.size() * sizeof(Token));
    EXPECT_LT(bytes, insert.size() * 32);
  }
  EXPECT_EQ(sql::HeapBudget().used(), before);
  const sql::ScopedMemoryLimit limit(2 << 20);
  for (const std::string& text :
       {insert, "SELECT 1 FROM " + Repeated("information_schema.columns,", 2000),
        "DO '" + Repeated("\\n", 2 << 20) + "'"}) {
    EXPECT_THAT(StatusOfText(text).ToString(), HasSubstr("--sql-memory")) << text.substr(0, 30);
  }
}

TEST(DialectLimitsTest, LargeLiteralsAreNotDoubled) {
  TokenMemory memory;
  const std::string bytes(100'000, 'x');
  const auto insert = TranslateText("INSERT INTO t VALUES(_binary'" + bytes + "')", &memory);
  ASSERT_TRUE(insert.ok());
  EXPECT_EQ(insert->sql.sql, "INSERT INTO t VALUES(?)");
  EXPECT_EQ(insert->sql.hidden.at(0).value, sql::Value(sql::Blob{bytes}));
  const std::string text = Repeated("€", 1000);
  EXPECT_EQ(TranslateText("SELECT '" + text + "'", &memory)->sql.sql,
            "SELECT '" + text + "' AS `" + Repeated("€", 85) + "`");
}

}  // namespace
}  // namespace sextant::mysql

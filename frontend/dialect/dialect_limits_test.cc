// The translator's depth, time and memory on large statements.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <utility>

#include "frontend/dialect/translate.h"
#include "tests/support/repeated.h"
#include "tests/support/sql/memory_limit.h"
#include "tests/support/sql/translated_database.h"

namespace sextant::mysql {
namespace {

using ::sextant::testing::Repeated;
using ::testing::HasSubstr;

absl::StatusOr<Plan> TranslateText(std::string_view sql) { return Translate(&sql); }

absl::Status StatusOfText(std::string_view sql) { return TranslateText(sql).status(); }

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

// Each would overflow the stack in the parser, the printer or a destructor.
TEST(DialectLimitsTest, DepthWithoutParenthesesHasALimit) {
  constexpr int kCount = 100'000;
  for (const char* prefix : {"NOT ", "- ", "CASE WHEN ", "INTERVAL 1 + ", "@a := "}) {
    EXPECT_THAT(StatusOfText("SELECT " + Repeated(prefix, kCount) + "1").ToString(),
                HasSubstr("nested too deeply"))
        << prefix;
  }
  for (const char* suffix :
       {" + 1", " LIKE 1", " COLLATE NOCASE", " IS NULL", " -> 1", " IN (1)"}) {
    EXPECT_THAT(StatusOfText("SELECT 1" + Repeated(suffix, kCount)).ToString(),
                HasSubstr("maximum depth 1000"))
        << suffix;
  }
  const std::string chain = Repeated(" + 1", 600);
  EXPECT_TRUE(StatusOfText("SELECT 1" + chain).ok());
  EXPECT_FALSE(StatusOfText("SELECT (SELECT 1" + chain + ")" + chain).ok());
}

// A scan from each repetition to the end takes hours on these.
TEST(DialectLimitsTest, LongListsAreTranslatedInOnePass) {
  constexpr int kCount = 30'000;
  for (const char* part : {" 'a'", ", a", " UNION SELECT 1"}) {
    EXPECT_TRUE(StatusOfText("SELECT 'a'" + Repeated(part, kCount)).ok()) << part;
  }
  EXPECT_TRUE(StatusOfText("SET '" + Repeated("@", 60 * kCount) + "' = 1").ok());
}

TEST(DialectLimitsTest, TreesAndOutputCountAgainstTheBudget) {
  const int64_t before = sql::HeapBudget().used();
  const sql::ScopedMemoryLimit limit(2 << 20);
  // The rows of an INSERT are never all in memory as trees.
  EXPECT_TRUE(StatusOfText("INSERT INTO t VALUES" + Repeated("(1,2,3),", 16'000) + "(1,2,3)").ok());
  for (const std::string& text : {"SELECT 1 IN (" + Repeated("1,2,3,", 16'000) + "1)",
                                  "DO '" + Repeated("\\n", 2 << 20) + "'"}) {
    EXPECT_THAT(StatusOfText(text).ToString(), HasSubstr("--sql-memory")) << text.substr(0, 30);
  }
  // Each assignment doubles the SQL of the one before.
  TranslatedDatabase database;
  database.Define("CREATE TABLE t(a INT)");
  EXPECT_THAT(database.Run("UPDATE t SET a = 1" + Repeated(", a = a + a", 60)),
              HasSubstr("--sql-memory"));
  EXPECT_EQ(sql::HeapBudget().used(), before);
}

TEST(DialectLimitsTest, LargeLiteralsAreNotDoubled) {
  const std::string bytes(100'000, 'x');
  const auto insert = TranslateText("INSERT INTO t VALUES(_binary'" + bytes + "')");
  ASSERT_TRUE(insert.ok());
  EXPECT_EQ(insert->sql.sql, "INSERT INTO t VALUES (?)");
  EXPECT_EQ(insert->sql.hidden.at(0).value, sql::Value(sql::Blob{bytes}));
  const std::string text = Repeated("€", 1000);
  EXPECT_EQ(TranslateText("SELECT '" + text + "'")->sql.sql,
            "SELECT '" + text + "' AS `" + Repeated("€", 85) + "`");
}

}  // namespace
}  // namespace sextant::mysql

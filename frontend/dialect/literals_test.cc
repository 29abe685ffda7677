// A statement with bound literals gives what it gives with the literals in its text.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "absl/strings/str_replace.h"
#include "tests/support/sql/translated_database.h"

namespace sextant::mysql {
namespace {

using ::testing::HasSubstr;

// Within a class, each literal uses the translation that was made for the first.
constexpr const char* kLiterals[] = {
    // clang-format off
    "2026", "26", "0", "007", "1", "2", "260131", "20260131", "999999999",
    "2147483648", "20260131101112", "999999999999999", "9007199254740993", "20260131101112000",
    "9223372036854775808", "1.5", "26.0", ".5", "0.0", "19.99", "1.005", "20260131.0", "7.", "1e1",
    "-7", "-1.5", "-0.0", "'2026'", "'26'", "'007'", "'2'", "'9007199254740993'",
    "'b'", "'B '", "''", "'it''s'", "'too long'", "'größe'", "'7x'", "'1.5'", "'26 '",
    "'2026-01-31'", "'2026-1-31 10:11:12.5'", "'10:11:12'", "'[1]'", "'a' 'b'", "_binary'b'", "NULL",
    // clang-format on
};

class LiteralsTest : public ::testing::Test, public TranslatedDatabase {
 protected:
  LiteralsTest() {
    Define(R"(
        CREATE TABLE t(id INTEGER PRIMARY KEY, n INT, big BIGINT, price DECIMAL(10,2), f DOUBLE,
                       name VARCHAR(5) COLLATE NOCASE, bytes VARBINARY(9), day DATE, at DATETIME,
                       clock TIME, y YEAR, doc JSON TEXT, flags BIT(8), anything,
                       kind /*mysql enum('b','2')*/ ENUM TEXT);
        INSERT INTO t VALUES
            (1, 26, 9007199254740993, 19.99, 1.5, 'b', X'62', '2026-01-31', '2026-01-31 10:11:12',
             '10:11:12', 2026, '[1]', 2, '26', '2'),
            (2, 7, 9007199254740992, 26, 0.5, '007', '7x', '1999-12-31', '2026-01-31 00:00:00',
             '00:00:26', 2002, '2', 26, 26, 'b');
        CREATE TABLE part(a INT, b INT);
        CREATE INDEX few ON part(a) WHERE b = 1)");
  }

  // With the table as the statement leaves it.
  std::string Outcome(const std::string& text, const std::string& column) {
    Define("BEGIN");
    std::string outcome = TranslatedDatabase::Run(text);
    if (!text.starts_with("SELECT"))
      outcome += TranslatedDatabase::Run(Text("SELECT ", column, ", typeof(", column, ") FROM t"));
    Define("ROLLBACK");
    return outcome;
  }

  Translation Of(const std::string& text) {
    return translator().Translate({.source = text}, {.has_mysql_semantics = true}).value();
  }

  void CompareAll(std::string_view form) {
    // Such a statement is too long to be bound, and to push others out of the cache.
    const std::string unbound = " -- " + std::string(8 * kMaxShortBytes, 'x');
    for (const char* column : {"id", "n", "big", "price", "f", "name", "bytes", "day", "at",
                               "clock", "y", "doc", "flags", "anything", "kind"}) {
      for (const char* literal : kLiterals) {
        const std::string text = absl::StrReplaceAll(Text(form), {{"#", column}, {"$", literal}});
        ASSERT_EQ(Outcome(text, column), Outcome(text + unbound, column)) << text;
      }
    }
  }
};

TEST_F(LiteralsTest, BindingChangesNoAnswer) {
  for (const bool has_semantics : {true, false}) {
    SetSemantics(has_semantics);
    CompareAll("SELECT id FROM t WHERE # = $");
    CompareAll("SELECT id FROM t WHERE NOT # >= $");
    CompareAll("SELECT id FROM t WHERE # IN ($, '7', 7)");
    CompareAll("SELECT id FROM t WHERE # BETWEEN $ AND '30'");
    CompareAll("UPDATE t SET # = $, n = # WHERE id = 1");
    CompareAll("UPDATE t SET # = # * $ - 1 WHERE id = 2");
    CompareAll("INSERT INTO t(#) VALUES ($)");
  }
}

// An expression among the values keeps the rows from being packed.
TEST_F(LiteralsTest, PackingChangesNoRow) {
  const std::string long_comment = " -- " + std::string(kMaxShortBytes, 'x');
  for (const bool has_semantics : {true, false}) {
    SetSemantics(has_semantics);
    for (const char* column : {"id", "n", "big", "price", "f", "name", "bytes", "day", "at",
                               "clock", "y", "doc", "flags", "kind"}) {
      for (const char* first : kLiterals) {
        for (const char* second : kLiterals) {
          const auto insert = [&](const char* other) {
            return Text("REPLACE INTO t(anything, ", column, ") VALUES (", other, ", ", first,
                        "), (1, ", second, ")", long_comment);
          };
          ASSERT_EQ(Outcome(insert("1"), column), Outcome(insert("+1"), column))
              << column << ": " << first << ", " << second;
        }
      }
    }
  }
}

TEST_F(LiteralsTest, ManyRowsHaveTheSqlOfFew) {
  const auto insert = [](int count, const char* last) {
    std::string text = "INSERT INTO t(id, name, price) VALUES ";
    for (int id = 10; id < 10 + count; ++id)
      text += Text("(", id, id % 2 == 0 ? ", NULL, -" : Text(", 'n", id % 7, "', "), id, ".25), ");
    return Text(text, "(5, ", last, ", 0.00)");
  };
  EXPECT_EQ(Of(insert(100, "'z'")).typed->sql, Of(insert(9000, "'z'")).typed->sql);
  EXPECT_EQ(Of(insert(9000, "'z'")).typed->kind.packed_rows, 9001);
  // The rows before a late expression are written out after all.
  for (const char* last : {"'z'", "lower('Z')"}) {
    Define("DELETE FROM t");
    EXPECT_EQ(TranslatedDatabase::Run(insert(9000, last)), "");
    EXPECT_EQ(TranslatedDatabase::Run("SELECT count(name), sum(price), max(name) FROM t"),
              "4501|4500.00|z");
  }
}

TEST_F(LiteralsTest, PackedRowsFollowAllParametersOfTheClient) {
  std::string text = "INSERT INTO t(id, name) VALUES (1, 'x')";
  for (int id = 10; id < 5000; ++id) text += Text(", (", id, ", 'x')");
  EXPECT_EQ(TranslatedDatabase::Run(text + " ON DUPLICATE KEY UPDATE name = ?", {"again"}), "");
  EXPECT_EQ(TranslatedDatabase::Run("SELECT count(*), min(name) FROM t WHERE id <> 2"),
            "4991|again");
}

TEST_F(LiteralsTest, NoBytesMakeACellReachBeyondItsValue) {
  for (const char* packed : {"''", "x'01000000'", "x'ff00000001000000'", "x'00000000ffffffff'"}) {
    for (const char* index : {"0", "1", "-1"}) {
      EXPECT_EQ(TranslatedDatabase::Run(Text("SELECT mysql_cell(", packed, ", ", index, ", 1)")),
                "no such cell");
    }
  }
}

TEST_F(LiteralsTest, StatementsOfOneShapeShareATranslation) {
  const Translation first = Of("UPDATE t SET name = 'a', price = price - 1.25 WHERE id = '7'");
  const Translation second = Of("UPDATE t SET name = 'bc', price = price - 30.50 WHERE id = '81'");
  EXPECT_EQ(first.typed, second.typed);
  EXPECT_EQ(second.literals, (sql::Row{"bc", "30.50", int64_t{81}}));
  EXPECT_EQ(second.typed->kind.verb, sql::Verb::kUpdate);
  EXPECT_EQ(Of("SELECT name FROM t WHERE id = 5").typed->sql, "SELECT name FROM t WHERE id = ?");
}

TEST_F(LiteralsTest, OtherLiteralsStayInTheShape) {
  const auto query = [](int shown, int id, int order) {
    return Text("SELECT ", shown, ", n FROM t WHERE id = ", id, " ORDER BY ", order);
  };
  const Translation first = Of(query(1, 5, 1));
  EXPECT_EQ(first.typed->sql, "SELECT 1 AS `1`, n FROM t WHERE id = ? ORDER BY 1");
  const Translation other = Of(query(3, 5, 2));
  EXPECT_EQ(other.typed->sql, "SELECT 3 AS `3`, n FROM t WHERE id = ? ORDER BY 2");
  EXPECT_EQ(Of(query(1, 6, 1)).typed, first.typed);
  EXPECT_EQ(Of(query(3, 6, 2)).typed, other.typed);
  EXPECT_THAT(Of("EXPLAIN SELECT n FROM t WHERE id = 5").typed->sql, HasSubstr("id = 5"));
}

TEST_F(LiteralsTest, ThePlannerSeesTheFlagsOfAQueryForItsFirstRows) {
  for (const char* verb : {"SELECT n", "DELETE"}) {
    const auto first_of = [&](int n, int big) {
      return Of(Text(verb, " FROM t WHERE n = ", n, " AND big = ", big, " ORDER BY id LIMIT 1"));
    };
    EXPECT_THAT(first_of(5, 7).typed->sql, HasSubstr("n = ? AND big = ?"));
    EXPECT_THAT(first_of(0, 7).typed->sql, HasSubstr("n = 0 AND big = ?"));
    EXPECT_EQ(first_of(0, 8).typed, first_of(0, 9).typed);
  }
}

TEST_F(LiteralsTest, APartialIndexStillServes) {
  EXPECT_EQ(TranslatedDatabase::Run("SELECT a FROM part INDEXED BY few WHERE b = 1 AND a = 2"), "");
}

TEST_F(LiteralsTest, TheyFollowTheParametersOfTheClient) {
  EXPECT_EQ(TranslatedDatabase::Run("SELECT id FROM t WHERE n = 7 AND name = ?", {"007"}), "2");
}

// As when the schema changes while a statement waits.
TEST_F(LiteralsTest, ATreeIsTypedAnewForEachSchema) {
  std::string_view text = "SELECT a FROM u WHERE b = 26";
  const Plan plan = mysql::Translate(&text).value();
  ASSERT_NE(plan.parsed, nullptr);
  const auto sql_with = [&](const char* definition) {
    Define(definition);
    return translator()
        .Translate({.source = plan.source, .parsed = plan.parsed}, {true})
        ->typed->sql;
  };
  EXPECT_EQ(sql_with("CREATE TABLE u(a INT, b INT)"), "SELECT a FROM u WHERE b = ?");
  EXPECT_EQ(sql_with("DROP TABLE u; CREATE TABLE u(a INT, b YEAR)"),
            "SELECT a FROM u WHERE b = 2026");
  EXPECT_EQ(sql_with("DROP TABLE u"), "SELECT a FROM u WHERE b = 26");
}

}  // namespace
}  // namespace sextant::mysql

// Forms for which MySQL uses an index use one here too.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/support/sql/translated_database.h"

namespace sextant::mysql {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class IndexUseTest : public ::testing::Test, public TranslatedDatabase {
 protected:
  IndexUseTest() {
    Define(R"(
        CREATE TABLE line(cart INT, number INT, ref VARCHAR(9) COLLATE NOCASE, made DATETIME,
                          PRIMARY KEY(cart, number));
        CREATE INDEX by_ref ON line(ref);
        CREATE INDEX by_made ON line(made);
        INSERT INTO line VALUES (1, 1, 'a', '2026-01-02 00:00:00'), (1, 2, 'A', NULL),
                                (2, 1, NULL, '2026-01-01 00:00:00'), (2, 2, '7', NULL))");
  }

  std::string Rows(const std::string& query) { return TranslatedDatabase::Run(query); }
  std::string Search(const std::string& query) {
    const std::string plan = Rows("EXPLAIN " + query);
    EXPECT_THAT(plan, HasSubstr("SEARCH line"));
    EXPECT_THAT(plan, Not(HasSubstr("SCAN line")));
    return Rows(query);
  }
};

TEST_F(IndexUseTest, AListOfPairs) {
  EXPECT_EQ(Search("SELECT ref FROM line WHERE (cart, number) IN ((1, 2), (2, '2'), (3, 1))"),
            "A\n7");
  EXPECT_EQ(Rows("SELECT (cart, ref) IN ((2, 'b'), (1, 'a')) FROM line ORDER BY cart, number"),
            "1\n1\nNULL\n0");
}

TEST_F(IndexUseTest, ABinaryComparison) {
  EXPECT_EQ(Search("SELECT number FROM line WHERE ref = BINARY 'A'"), "2");
  EXPECT_EQ(TranslatedDatabase::Run("SELECT number FROM line WHERE ref = BINARY ?", {"a"}), "1");
  EXPECT_EQ(Rows("SELECT NOT ref = BINARY 'a' FROM line ORDER BY cart, number"), "0\n1\nNULL\n1");
}

TEST_F(IndexUseTest, BothEndsOfAnIndex) {
  const std::string query = "SELECT min(made), max(l.made) AS last, max(ref) FROM line l";
  EXPECT_THAT(Rows("EXPLAIN " + query), Not(HasSubstr("SCAN l")));
  EXPECT_THAT(Rows(query), ::testing::StartsWith("2026-01-01 00:00:00|2026-01-02 00:00:00|"));
  EXPECT_EQ(Search("SELECT min(cart), max(cart) FROM line"), "1|2");
  Define("DELETE FROM line");
  EXPECT_EQ(Rows(query), "NULL|NULL|NULL");
}

}  // namespace
}  // namespace sextant::mysql

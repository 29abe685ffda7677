// What others may see of a statement.
#include "sql/text/redact.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "common/base/utf8.h"

namespace sextant::sql {
namespace {

TEST(RedactSql, ReplacesValues) {
  EXPECT_EQ(RedactSql("SELECT  a1,\n b FROM t /* of Ada */ WHERE x = 'it''s' AND y=-1.5e-3 -- now"),
            "SELECT a1, b FROM t WHERE x = ? AND y=-?");
  EXPECT_EQ(RedactSql("INSERT INTO \"a 1\" VALUES(x'00ff', .5, 0xff, ?12, :name, t.c2)"),
            "INSERT INTO \"a 1\" VALUES(?, ?, ?, ?, :name, t.c2)");
  EXPECT_EQ(RedactSql("SELECT 'not closed, 5"), "SELECT ?");
  EXPECT_EQ(RedactSql("SELECT 1; "), "SELECT ?") << "however it ends";
  EXPECT_EQ(RedactSql(""), "");
}

TEST(RedactSql, ShowsNoValueOfAnyPrefix) {
  for (const std::string_view sql : {
           "SELECT length('zz') AS `length('zz')`, 'zz' AS `zz`",
           "SELECT 1 WHERE a <> \"zz\" OR a IN (\"zz\", \"zz\") OR a IS DISTINCT FROM \"zz\"",
           "SELECT [it's], 'zz', `it's`, 'zz', \"it's\", 'zz' FROM t -- zz",
           "INSERT INTO t(a) VALUES(\"zz\"), (\"zz\") /* zz */",
           "INSERT INTO t SELECT (\"zz\"), $a(zz), x'zz', 1zz",
           "UPDATE t SET a = \"zz\" || 'a''zz'",
           "CREATE TABLE t(a DEFAULT zz, b DEFAULT [zz])",
           "SELECT 1; PRAGMA key = zz; PRAGMA key(`zz`)",
           "VACUUM INTO \"zz\"",
       }) {
    for (size_t size = 0; size <= sql.size(); ++size) {
      EXPECT_THAT(RedactSql(sql.substr(0, size)), ::testing::Not(::testing::HasSubstr("z")));
    }
  }
}

TEST(RedactSql, KeepsQuotedNamesThatCannotBeValues) {
  for (const char* sql : {R"(SELECT "u"."id", `name`, [x] FROM "u" JOIN "v" ON "u"."id" = ?)",
                          R"(INSERT INTO "u" ("id", "name") VALUES (?, ?))"}) {
    EXPECT_EQ(RedactSql(sql), sql);
  }
}

TEST(RedactSql, IsCutBetweenCharactersAndAlwaysText) {
  const std::string cut = RedactSql("SELECT `äöüäöüäöü`", 14);
  EXPECT_LE(cut.size(), 14u);
  EXPECT_TRUE(IsUtf8(cut)) << cut;
  EXPECT_THAT(cut, ::testing::EndsWith("..."));
  EXPECT_EQ(RedactSql("SELECT \xff"), "SELECT ?");
}

}  // namespace
}  // namespace sextant::sql

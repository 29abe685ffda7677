// A table's dialect does not depend on its layout, and the tables of earlier releases keep theirs.
#include "sql/text/table_dialect.h"

#include <gtest/gtest.h>

#include <span>

#include "common/base/text.h"
#include "sql/request/outline.h"

namespace sextant::sql {
namespace {

// What SQLite is given when a client of its dialect sends the text.
std::string Sent(std::string text) {
  Statement statement{.sql = std::move(text)};
  Outline(&statement);
  return statement.sql;
}

TEST(TableDialectTest, NoLayoutMakesATableOneOfMysql) {
  for (const char* head : {"CREATE TABLE t", "create temp table if not exists `a (b` -- c\n"}) {
    for (const char* indent : {" ", "\n\t", "\n  ", "\n    "}) {
      const std::string text = Text(head, "(", indent, "`a` INT,", indent, "`b` INT\n)");
      EXPECT_EQ(DialectOf(Sent(text)), Dialect::kSqlite) << text;
      EXPECT_EQ(Sent(Sent(text)), Sent(text));
      EXPECT_EQ(DialectOf(Sent(WithDialect(text, Dialect::kMysql))), Dialect::kMysql) << text;
    }
  }
}

TEST(TableDialectTest, OtherStatementsStayAsTheyAre) {
  for (const char* text :
       {"CREATE TABLE t(\n    `a` INT)", "CREATE TABLE t AS SELECT (\n  `a`) FROM u",
        "CREATE INDEX i ON t(\n  `a`)", "CREATE VIRTUAL TABLE t USING fts5(\n  `a`)"}) {
    EXPECT_EQ(Sent(text), text);
  }
  EXPECT_EQ(DialectOf("CREATE TABLE t(a DEFAULT '/*dialect mysql*/')"), Dialect::kSqlite);
}

// Release a761f1c has stored these texts, except the third. That and the last two are of f540fe2.
TEST(TableDialectTest, TablesOfEarlierReleasesKeepTheirDialect) {
  const std::pair<std::string, Dialect> tables[] = {
      {"CREATE TABLE `a` ( /*mysql  COMMENT 'c'*/\n  `id` /*mysql int*/ INTEGER PRIMARY KEY "
       "AUTOINCREMENT COLLATE `binary`,\n  `n` decimal(8,2)\n)",
       Dialect::kMysql},
      {"CREATE TABLE `b` (\n  `id` int NOT NULL,\n  `s` varchar(9) COLLATE `NOCASE`,\n  PRIMARY "
       "KEY (`id`)\n)",
       Dialect::kMysql},
      {"CREATE TABLE `b` (\n  `id` int NOT NULL,\n  `s` varchar(9) COLLATE "
       "`sextant_general_300`,\n  PRIMARY KEY (`id`)\n)",
       Dialect::kMysql},
      {"CREATE TABLE \"c\" (\n  `n` int\n)", Dialect::kMysql},
      {"CREATE TABLE s(id integer primary key, `n` int)", Dialect::kSqlite}};
  for (const auto& [stored, dialect] : tables) {
    EXPECT_EQ(DialectOf(stored), dialect) << stored;
    EXPECT_EQ(DialectOf(Sent(WithDialect(stored, dialect))), dialect) << "in a dump: " << stored;
  }
  for (const auto& [stored, dialect] : std::span(tables).first(3))
    EXPECT_EQ(DialectOf(Sent(stored)), dialect) << "in the release's own dump: " << stored;
}

}  // namespace
}  // namespace sextant::sql

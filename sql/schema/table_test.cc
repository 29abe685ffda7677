// Definitions as text: what is stored reads back, and no text breaks the reader.
#include "sql/schema/table.h"

#include <gtest/gtest.h>

#include "common/base/prng.h"
#include "common/base/text.h"
#include "sql/schema/catalog.h"
#include "sql/schema/change.h"
#include "sql/schema/mysql_form.h"

namespace sextant::schema {
namespace {

constexpr std::string_view kCreate =
    "CREATE TABLE t ( id INT ( 11 ) UNSIGNED AUTO_INCREMENT COMMENT 'a */ ~/ b' , e ENUM ( 'x' , "
    "'it''s' ) DEFAULT 'x' , s VARCHAR ( 9 ) COLLATE utf8mb4_bin UNIQUE , p INT REFERENCES t ( id "
    ") "
    ", d DECIMAL ( 5 , 2 ) DEFAULT 1 CHECK (d > 0) , at DATETIME ( 3 ) DEFAULT NOW ( 3 ) ON "
    "UPDATE NOW ( 3 ) , PRIMARY KEY ( id ) , KEY k ( s ( 3 ) , d DESC ) ) COMMENT = 'c'";
constexpr std::string_view kAlter =
    "ALTER TABLE t ADD ( a INT , b TEXT ) , MODIFY s CHAR ( 3 ) NOT NULL AFTER id , DROP KEY k , "
    "ADD UNIQUE u ( a ) , DROP p , ALTER d SET DEFAULT 2 , RENAME INDEX s TO z , CHANGE e e BIT";

absl::StatusOr<Steps> StepsOf(std::string_view definition, const Database& database) {
  std::optional<Change> change =
      Change::Of({.sql = std::string(definition), .mysql = sql::MysqlMode{.is_definition = true}});
  return change.has_value() ? change->Next(database) : absl::NotFoundError("no change");
}

// As SQLite stores what the steps create.
Database Created() {
  Database database{.has_mysql_semantics = true, .checks_foreign_keys = true};
  const Steps steps = StepsOf(kCreate, database).value();
  for (std::string sql : steps) {
    sql.erase(sql.find("main."), 5);
    SqlReader in(sql);
    const bool is_table = in.AcceptAny({"CREATE TABLE", "CREATE INDEX"}) == "CREATE TABLE";
    database.objects.push_back({is_table ? "table" : "index", in.Name(), "t", sql});
  }
  return database;
}

TEST(TableTest, WhatOnlyMysqlKnowsIsKept) {
  const Database database = Created();
  EXPECT_EQ(ShowCreateTable(database, database.LoadOrEmpty("t")), R"(CREATE TABLE `t` (
  `id` int unsigned NOT NULL AUTO_INCREMENT COMMENT 'a */ ~/ b',
  `e` enum('x','it''s') DEFAULT 'x',
  `s` varchar(9) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin DEFAULT NULL,
  `p` int DEFAULT NULL,
  `d` decimal(5,2) DEFAULT '1.00',
  `at` datetime(3) DEFAULT CURRENT_TIMESTAMP(3) ON UPDATE CURRENT_TIMESTAMP(3),
  PRIMARY KEY (`id`),
  UNIQUE KEY `s` (`s`),
  KEY `k` (`s`(3),`d` DESC),
  KEY `p` (`p`),
  CONSTRAINT `t_ibfk_1` FOREIGN KEY (`p`) REFERENCES `t` (`id`),
  CONSTRAINT `t_chk_1` CHECK ((d > 0))
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci COMMENT='c')");
}

TEST(TableTest, DeclaredTypesHaveTheRightAffinityAndReadBack) {
  for (const auto& [type, declared] : {std::pair{"varbinary(16)", "VARBINARY BLOB(16)"},
                                       {"json", "JSON TEXT"},
                                       {"set", "SET_OF TEXT"},
                                       {"decimal(9,2) unsigned", "DECIMAL UNSIGNED(9,2)"}}) {
    EXPECT_EQ(ParseColumnType(type).Declared(), declared);
    EXPECT_EQ(ParseColumnType(declared).Text(), type);
  }
}

// Words are dropped, doubled and exchanged. A result or an error must come of it.
TEST(TableTest, DamagedStatementsEndWithoutHarm) {
  const Database database = Created();
  Prng prng(44);
  int accepted = 0;
  for (int round = 0; round < 1000; ++round) {
    std::vector<std::string_view> words;
    sql::Lexer lexer(round % 2 == 0 ? kCreate : kAlter);
    while (lexer.Peek().kind != sql::Token::kEnd) words.push_back(lexer.Next().text);
    for (int i = round % 3; i >= 0; --i) {
      words[3 + prng.Below(words.size() - 3)] =
          prng.Below(2) == 0 ? "" : words[prng.Below(words.size())];
    }
    std::string text;
    for (const std::string_view word : words) text += Text(word, " ");
    accepted += StepsOf(text, round % 2 == 0 ? Database() : database).ok() ? 1 : 0;
    const absl::StatusOr<Table> table = ReadTable(text);
    std::vector<sql::Row> rows;
    for (const CatalogTable& catalog : CatalogTables()) {
      if (table.ok()) catalog.add_rows(database, database.objects[0], *table, &rows);
    }
  }
  EXPECT_GT(accepted, 20);
}

}  // namespace
}  // namespace sextant::schema

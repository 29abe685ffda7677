// What translated queries give. The expected rows of ResultsTest are those of MySQL 8.0.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/support/sql/translated_database.h"

namespace sextant::mysql {
namespace {

using ::testing::HasSubstr;

class ResultsTest : public ::testing::Test, public TranslatedDatabase {
 protected:
  ResultsTest() {
    Define(R"(
        CREATE TABLE t(id INT PRIMARY KEY, name VARCHAR(9) COLLATE NOCASE, n INT,
                       price DECIMAL(10,2), day DATE, at DATETIME, doc JSON TEXT, bytes BLOB);
        INSERT INTO t VALUES
            (1, 'ann', 1, 0.30, '2026-03-01', '2026-03-01 00:00:00', '{"a": "x"}', X'616263'),
            (2, 'Al', 1, 10, '2026-03-02', '2026-03-02 10:00:00', '{"a": 2}', 'x'),
            (3, 'bob', 2, 19.99, NULL, NULL, '{"a": null}', NULL);
        CREATE TABLE u(id INTEGER PRIMARY KEY, a INT DEFAULT 7, b INT, twice INT AS (a * 2)))");
  }
  std::string Sql(const std::string& text, const std::vector<std::string>& parameters = {}) {
    return TranslatedDatabase::Run(text, parameters);
  }
  std::string Select(const std::string& rest) { return Sql("SELECT " + rest); }
};
using WritesTest = ResultsTest;
using WithoutSemanticsTest = ResultsTest;

TEST_F(ResultsTest, Operators) {
  EXPECT_EQ(
      Select("1 << 2 + 1, 6 & 3 | 8, 1 | 2 & 4, 5 ^ 1, 2 = 2 < 3, NOT 1 = 2, !0 + 1, 1--1, - - 1"),
      "8|10|1|4|1|1|2|2|1");
  EXPECT_EQ(
      Select(
          "1 XOR 1, 1 XOR 0, NULL XOR 1, NULL <=> NULL, 1 IS NOT UNKNOWN, 2 BETWEEN 1 AND 3 AND 0"),
      "0|1|NULL|1|1|0");
  EXPECT_EQ(Select("7 / 2, 1 / 3, 1 / 3 * 3, 3 * (1 / 3), 1 / 0, 7 DIV 2, -7 DIV 2, 7.5 DIV 0.5, "
                   "5.5 % 2, -7 MOD 2"),
            "3.5000|0.3333|1.0000|1.0000|NULL|3|-3|15|1.5|-1");
  EXPECT_EQ(Select("0.1 + 0.2, 0.1 + 0.2 = 0.3, 0.1e0 + 0.2e0 = 0.3e0, 1.10 * 1.10, 100.3 - 100.2, "
                   "'3' * '4'"),
            "0.3|1|0|1.2100|0.1|12");
  EXPECT_EQ(Select("0x10 + 1, 0x10 = 16, 5 & 0x04, b'101' + 0, '1' = 1, '1x' < 2, 'a' = 'A', "
                   "BINARY 'a' = 'A'"),
            "17|1|4|5|1|1|1|0");
  EXPECT_EQ(Select("'Ab' LIKE 'a_', 'Ab' LIKE BINARY 'a_', 'a*' LIKE BINARY 'a*', '5%' LIKE "
                   "'5\\%', 'a' LIKE 'a' ESCAPE '!'"),
            "1|0|1|1|1");
  EXPECT_EQ(Select("(1, 2) IN ((1, 2), (3, 4)), 1 = ANY (SELECT 1), 1 <> ALL (SELECT 2), CASE 'a' "
                   "WHEN 'A' THEN 1 END"),
            "1|1|1|1");
  EXPECT_EQ(Select("CAST(2.7 AS SIGNED), CAST('2.7' AS SIGNED), CAST('1.005' AS DECIMAL(10,2)), "
                   "CAST('abcdef' AS CHAR(3)), CONVERT(1.50, CHAR)"),
            "3|2|1.01|abc|1.50");
}

TEST_F(ResultsTest, Numbers) {
  EXPECT_EQ(Select("ROUND(1234.5, -2), ROUND(2.5), ROUND(2.5e0), ROUND(-1.005, 2), TRUNCATE(1.999, "
                   "1), CEIL(1.2), FLOOR(-1.2), MOD(7, 4)"),
            "1200|3|2|-1.01|1.9|2|-2|3");
  EXPECT_EQ(Select("ROUND(LOG(100), 3), LOG(2, 8), FORMAT(-1234567.567, 2), HEX(255), CONV('ff', "
                   "16, 2), BIN(5), CRC32('abc')"),
            "4.605|3|-1,234,567.57|FF|11111111|101|891568578");
}

TEST_F(ResultsTest, Texts) {
  EXPECT_EQ(Select("LENGTH('größe'), CHAR_LENGTH('größe'), UPPER('ärger'), LOWER('ÄÖ'), "
                   "REVERSE('größe'), ASCII('ö'), ORD('ö')"),
            "7|5|ÄRGER|äö|eßörg|195|50102");
  EXPECT_EQ(Select("CONCAT(1.0, 'a', 1.50 * 2), CONCAT('a', NULL), CONCAT_WS(',', 'a', NULL, '', "
                   "'b'), 'abc' 'def', QUOTE('it''s')"),
            "1.0a3.00|NULL|a,,b|abcdef|'it\\'s'");
  EXPECT_EQ(Select("SUBSTRING('abcdef', 0, 2), SUBSTRING('abcdef' FROM -3 FOR 2), LEFT('größe', "
                   "3), RIGHT('größe', 3), RIGHT('ab', 5), INSERT('abcd', 2, 2, 'x')"),
            "|de|grö|öße|ab|axd");
  EXPECT_EQ(Select("SUBSTRING_INDEX('a.b.c', '.', 2), SUBSTRING_INDEX('a.b.c', '.', -1), "
                   "INSTR('Hello', 'h'), LOCATE('l', 'Hello', 4), POSITION('z' IN 'a')"),
            "a.b|c|1|4|0");
  EXPECT_EQ(Select("TRIM(LEADING 'ab' FROM 'ababc'), TRIM(BOTH FROM ' a '), LPAD('5', 4, 'ab'), "
                   "RPAD('abc', 2, '-'), REPEAT('ab', 2), STRCMP('a', 'B')"),
            "c|a|aba5|ab|abab|-1");
  EXPECT_EQ(Select("FIELD('b', 'a', 'B'), ELT(2, 'a', 'b'), FIND_IN_SET('b', 'a,b'), "
                   "HEX(UNHEX('f41')), HEX(CHAR(200, 65)), MD5('a'), GREATEST('a', 'B')"),
            "2|b|2|0F41|C841|0cc175b9c0f1b6a831c399e269772661|B");
}

TEST_F(ResultsTest, Dates) {
  EXPECT_EQ(Select("DATE('2026-1-2 03:04:05'), TIME('2026-01-02 03:04:05'), DATE('2026-02-30'), "
                   "CAST('2026-01-02 03:04:05.678' AS DATETIME(2)), DATE '2026-01-02' + 0"),
            "2026-01-02|03:04:05|NULL|2026-01-02 03:04:05.68|20260102");
  EXPECT_EQ(
      Select("'2026-01-31' + INTERVAL 1 MONTH, DATE_SUB('2026-01-01', INTERVAL '1:30' "
             "HOUR_MINUTE), ADDDATE('2026-01-01', 40), INTERVAL 1 MICROSECOND + '2026-01-01'"),
      "2026-02-28|2025-12-31 22:30:00|2026-02-10|2026-01-01 00:00:00.000001");
  EXPECT_EQ(
      Select("DATEDIFF('2026-03-01 01:00', '2026-02-28 23:00'), TIMESTAMPDIFF(MONTH, '2026-01-31', "
             "'2026-02-28'), TIMEDIFF('10:00:00', '11:30:00'), LAST_DAY('2024-02-03')"),
      "1|0|-01:30:00|2024-02-29");
  EXPECT_EQ(Select("YEAR('2026-01-02'), DAYOFWEEK('2026-01-02'), EXTRACT(YEAR_MONTH FROM "
                   "'2026-01-02'), HOUR('100:00:00'), TO_DAYS('2026-01-02'), FROM_DAYS(739983)"),
            "2026|6|202601|100|739983|2026-01-02");
  EXPECT_EQ(Select("WEEK('2027-01-01'), WEEK('2027-01-01', 3), WEEK('2024-12-31', 1), "
                   "WEEK('2024-12-31', 3), YEARWEEK('2027-01-01'), WEEK('2026-01-04', 6)"),
            "0|53|53|1|202652|1");
  EXPECT_EQ(Select("DATE_FORMAT('2026-01-02 15:04:05', '%W %D %b %y %r %j %%'), STR_TO_DATE('2 "
                   "March 26 1:05 PM', '%e %M %y %l:%i %p')"),
            "Friday 2nd Jan 26 03:04:05 PM 002 %|2026-03-02 13:05:00");
  EXPECT_EQ(
      Select(
          "UNIX_TIMESTAMP('2026-01-02'), FROM_UNIXTIME(86400), CONVERT_TZ('2026-01-01 00:00:00', "
          "'+00:00', '-02:30'), SEC_TO_TIME(3661), ADDTIME('2026-01-01 23:00:00', '1 2:00:00')"),
      "1767312000|1970-01-02 00:00:00|2025-12-31 21:30:00|01:01:01|2026-01-03 01:00:00");
}

TEST_F(ResultsTest, Json) {
  EXPECT_EQ(
      Select("JSON_EXTRACT('{\"a\": \"x\", \"b\": [1, true]}', '$.a'), JSON_EXTRACT('{\"b\": [1, "
             "true]}', '$.b'), JSON_UNQUOTE('\"a\\\\tb\"') = 'a\\tb', JSON_TYPE('\"a\"')"),
      "\"x\"|[1, true]|1|STRING");
  EXPECT_EQ(Select("JSON_OBJECT('a', TRUE, 'b', JSON_ARRAY(1.5, 'x', NULL)), JSON_SET('{}', '$.a', "
                   "JSON_ARRAY()), JSON_LENGTH('{\"a\": [1, 2]}', '$.a'), JSON_KEYS('{\"bb\": 1, "
                   "\"c\": 2}')"),
            "{\"a\": true, \"b\": [1.5, \"x\", null]}|{\"a\": []}|2|[\"c\", \"bb\"]");
  EXPECT_EQ(Select("JSON_CONTAINS('{\"a\": [1, 2], \"b\": 3}', '{\"a\": [2]}'), JSON_CONTAINS('[1, "
                   "2]', '[2, 3]'), JSON_CONTAINS_PATH('{\"a\": null}', 'one', '$.b', '$.a'), 2 "
                   "MEMBER OF ('[1, 2]')"),
            "1|0|1|1");
}

TEST_F(ResultsTest, Columns) {
  EXPECT_EQ(Select("price * 3, price / 4, price - 0.10 >= 0.20, CONCAT(price), IFNULL(price, 0), "
                   "-price FROM t ORDER BY id"),
            "0.90|0.075000|1|0.30|0.30|-0.30\n30.00|2.500000|1|10.00|10.00|-10.00\n59.97|4.997500|"
            "1|19.99|19.99|-19.99");
  EXPECT_EQ(Select("SUM(price), AVG(price), AVG(n), MAX(price), COUNT(DISTINCT LEFT(name, 1)), "
                   "ROUND(VAR_POP(n), 3) FROM t"),
            "30.29|10.096667|1.3333|19.99|2|0.222");
  EXPECT_EQ(Select("SUM(price) OVER (ORDER BY id ROWS 1 PRECEDING) FROM t"), "0.30\n10.30\n29.99");
  EXPECT_EQ(Select("n FROM t GROUP BY n HAVING COUNT(*) > '1'"), "1");
  EXPECT_EQ(Select("GROUP_CONCAT(name, n ORDER BY id DESC SEPARATOR ';'), GROUP_CONCAT(DISTINCT n "
                   "SEPARATOR '') FROM t"),
            "bob2;Al1;ann1|12");
  EXPECT_EQ(
      Select(
          "id FROM t WHERE day >= '2026-03-01 00:00:00.000' AND at <= '2026-03-01' AND at = day"),
      "1");
  EXPECT_EQ(Select("id, day + INTERVAL 1 HOUR FROM t WHERE DATE(at) BETWEEN '2026-3-2' AND "
                   "'2026-03-03 00:00:00' ORDER BY id"),
            "2|2026-03-02 01:00:00");
  EXPECT_EQ(Select("id FROM t WHERE doc->'$.a' = 'x' OR JSON_EXTRACT(doc, '$.a') = "
                   "JSON_EXTRACT('2', '$') ORDER BY id"),
            "1\n2");
  EXPECT_EQ(Select("doc->>'$.a', doc->'$.a' FROM t ORDER BY id"), "x|\"x\"\n2|2\nnull|null");
  EXPECT_EQ(Select("id FROM t WHERE bytes = 'abc' OR bytes IN (X'78') ORDER BY id"), "1\n2");
  EXPECT_EQ(Select("x + 0.5 FROM (SELECT price FROM t WHERE id = 1) AS d (x)"), "0.80");
  EXPECT_EQ(Select("id FROM t FORCE INDEX (PRIMARY) ORDER BY id LIMIT 1, 18446744073709551615"),
            "2\n3");
  EXPECT_EQ(
      Select(
          "* FROM ((SELECT id FROM t ORDER BY id DESC LIMIT 1) UNION (SELECT 1.5) ORDER BY 1) u"),
      "1.5\n3.0");
}

TEST_F(ResultsTest, WhatNoNumberHoldsIsRefused) {
  for (const char* rest :
       {"9223372036854775807 + 1", "123456789012.345 * 1.0001", "CAST(-1 AS UNSIGNED)"}) {
    EXPECT_THAT(Select(rest), ::testing::StartsWith("mysql:")) << rest;
  }
  EXPECT_EQ(Select("9223372036854775806 + 1, -9223372036854775807 - 1"),
            "9223372036854775807|-9223372036854775808");
}

TEST_F(ResultsTest, JsonIsComparedByValue) {
  EXPECT_EQ(Select("id FROM t WHERE doc->'$.a' = CAST('null' AS JSON)"), "3");
  EXPECT_EQ(Select(R"(JSON_OBJECT('a', 1, 'b', 2) = CAST('{"b":2,"a":1}' AS JSON))"), "1");
}

TEST_F(ResultsTest, ParametersThatArriveAsText) {
  EXPECT_EQ(Sql("SELECT id FROM t WHERE n * price < ? AND day = ?", {"5", "2026-03-01 00:00:00"}),
            "1");
  EXPECT_EQ(Sql("SELECT id FROM t WHERE price - ? = 0.20 LIMIT ?, ?", {"0.10", "0", "5"}), "1");
}

TEST_F(ResultsTest, ATranslationFollowsTheSchema) {
  Define("CREATE TABLE v(x INT); INSERT INTO v VALUES (1)");
  EXPECT_EQ(Select("x * 2 FROM v"), "2");
  Define("BEGIN; DROP TABLE v; CREATE TABLE v(x DECIMAL(5,1)); INSERT INTO v VALUES (1)");
  EXPECT_EQ(Select("x * 2 FROM v"), "2.0");
  Define("ROLLBACK");
  EXPECT_EQ(Select("x * 2 FROM v"), "2");
  Define("CREATE TEMP TABLE v(x DECIMAL(5,2)); INSERT INTO v VALUES (1)");
  EXPECT_EQ(Select("x * 2 FROM v"), "2.00");
}

TEST_F(WritesTest, Defaults) {
  EXPECT_EQ(Sql("INSERT INTO u VALUES (DEFAULT, DEFAULT, 1, DEFAULT), (5, 1, DEFAULT, DEFAULT)"),
            "");
  EXPECT_EQ(Sql("INSERT INTO u () VALUES (), ()"), "");
  EXPECT_EQ(Sql("INSERT u SET u.b = 0x10"), "");
  EXPECT_EQ(Sql("UPDATE u SET u.a = DEFAULT WHERE id = 5"), "");
  EXPECT_EQ(Select("* FROM u"), "1|7|1|14\n5|7|NULL|14\n6|7|NULL|14\n7|7|NULL|14\n8|7|16|14");
}

TEST_F(WritesTest, AssignmentsAreMadeInOrder) {
  EXPECT_EQ(Sql("INSERT INTO u (id, a) SELECT id, n FROM t"), "");
  EXPECT_EQ(Sql("UPDATE u SET a = a + ?, b = a * ? ORDER BY id DESC LIMIT 1", {"1", "10"}), "");
  EXPECT_EQ(Sql("INSERT INTO u (id, a) VALUES (1, 4) AS new ON DUPLICATE KEY UPDATE a = a + new.a, "
                "b = a + VALUES(a)"),
            "");
  EXPECT_EQ(Select("a, b FROM u"), "5|9\n1|NULL\n3|30");
  EXPECT_THAT(Sql("UPDATE u SET a = RAND(), b = a"), HasSubstr("UNIMPLEMENTED"));
}

TEST_F(WritesTest, Joins) {
  EXPECT_EQ(Sql("INSERT INTO u (id) VALUES (1), (2), (9)"), "");
  EXPECT_EQ(Sql("UPDATE t JOIN u x USING (id) SET b = n + ? WHERE name = ?", {"4", "al"}), "");
  EXPECT_EQ(Sql("DELETE u FROM u LEFT JOIN t ON t.id = u.id WHERE t.id IS NULL"), "");
  EXPECT_EQ(Select("id, b FROM u"), "1|NULL\n2|5");
  EXPECT_EQ(Sql("DELETE FROM x, y USING t x, t y WHERE x.n = y.n AND x.id < y.id"), "");
  EXPECT_EQ(Select("id FROM t"), "3");
  EXPECT_THAT(Sql("UPDATE t, u SET n = 1, b = 2"), HasSubstr("several tables"));
  EXPECT_THAT(Sql("DELETE t, u FROM t, u"), HasSubstr("several tables"));
}

TEST_F(WithoutSemanticsTest, WhatTheReleaseDocumentsStays) {
  SetSemantics(false);
  EXPECT_EQ(Select("7 / 2, 'a' = 'A', 'a' || 'b', json_extract('[\"x\"]', '$[0]')"), "3|0|ab|x");
  EXPECT_EQ(Select("group_concat(n, '-'), MAX(price / 4) FROM t"), "1-1-2|4.9975");
  EXPECT_THAT(translator().Translate({.source = "SELECT 7 / 2"}, {})->typed->warning,
              HasSubstr("mysql_semantics"));
}

TEST_F(WithoutSemanticsTest, SqlitesOwnSyntax) {
  SetSemantics(false);
  EXPECT_EQ(Select("1 ISNULL, 1 NOT NULL, 1 IS DISTINCT FROM 2, 1 == 1, 'a' GLOB 'a*', 1 IN (), "
                   "format('%d', 5)"),
            "0|1|1|1|1|0|5");
  EXPECT_EQ(
      Select("count(*) FILTER (WHERE n = 1) FROM t NOT INDEXED, json_each('[1]') j, (VALUES (1))"),
      "2");
  EXPECT_EQ(Sql("WITH c(key) AS MATERIALIZED (VALUES (1), (NULL)) SELECT key, 1 IN c FROM c ORDER "
                "BY key NULLS LAST"),
            "1|1\nNULL|1");
  EXPECT_EQ(Sql("INSERT OR REPLACE INTO \"u\" DEFAULT VALUES RETURNING id, a"), "1|7");
  EXPECT_EQ(Sql("INSERT INTO u AS x (id) VALUES (1) ON CONFLICT (id) DO UPDATE SET (a, b) = (1, "
                "x.a) WHERE excluded.id = 1 RETURNING b"),
            "7");
  EXPECT_EQ(Sql("UPDATE u SET b = t.n FROM t WHERE t.id = u.id RETURNING b"), "1");
}

}  // namespace
}  // namespace sextant::mysql

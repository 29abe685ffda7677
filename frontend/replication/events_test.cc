// The replica's tables, the encoding of values, and the bytes of events.
#include "frontend/replication/events.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <limits>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_join.h"
#include "common/base/text.h"
#include "frontend/replication/replica_change.h"
#include "sql/changes/redo_follower.h"
#include "sql/changes/table_shape.h"
#include "sql/schema/stored_value.h"
#include "tests/support/file_history.h"

namespace sextant::replication {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

ReplicaTable TableOf(const std::string& definitions) {
  return ReplicaTableOf(*changes::ShapeOf("t", "CREATE TABLE t " + definitions).value()).value();
}

std::string TypesOf(const std::string& definitions) {
  std::vector<std::string> types;
  for (const ReplicaColumn& column : TableOf(definitions).columns) {
    types.push_back(column.type.Text());
  }
  return absl::StrJoin(types, ", ");
}

// As MySQL's protocol stores the type.
std::string Encoded(const std::string& type, const sql::Value& value) {
  const ReplicaTable table = TableOf(Text("(\n  `c` /*mysql ", type, "*/ BLOB\n)"));
  std::string bytes;
  return AppendValue(value, table.columns[1], &bytes) ? absl::BytesToHexString(bytes) : "misfit";
}

TEST(ReplicaTableTest, TypesOfSqliteHoldAllValuesOfTheirAffinity) {
  EXPECT_EQ(TypesOf("(a TINYINT, b BOOL, c FLOAT, d VARCHAR(3), e DATETIME, f BLOB, g)"),
            "bigint, bigint, bigint, double, longtext, longtext, longblob, longblob");
  EXPECT_EQ(TypesOf("(a TEXT PRIMARY KEY)"), "varchar(768)");
  EXPECT_EQ(TypesOf("(a TEXT, b INT, c BLOB, PRIMARY KEY(a, b, c))"),
            "varchar(380), bigint, varbinary(1520)");
}

TEST(ReplicaTableTest, TypesOfMysqlStayWhereAReplicaCanHaveThem) {
  EXPECT_EQ(
      TypesOf("(\n  `a` varchar(700) PRIMARY KEY, b decimal, c float, d JSON TEXT, e bit(65), "
              "f varchar(10000), g varchar(10000), h int(11), i char(0))"),
      "varchar(700), decimal(10,0), double, longtext, longtext, varchar(10000), longtext, "
      "int, longtext");
  EXPECT_EQ(TypesOf("(\n  `a` varchar(1000), b char(2), PRIMARY KEY (a, b))"),
            "varchar(384), char(2)");
}

// The decimals are the example in MySQL's source.
TEST(ReplicaValueTest, Encodings) {
  EXPECT_EQ(Encoded("decimal(14,4)", 1234567890.1234), "810dfb38d204d2");
  EXPECT_EQ(Encoded("decimal(14,4)", -1234567890.1234), "7ef204c72dfb2d");
  EXPECT_EQ(Encoded("decimal(2,2)", 0.1 + 0.2), "9e");
  EXPECT_EQ(Encoded("mediumint", int64_t{-2}), "feffff");
  EXPECT_EQ(Encoded("bit(10)", int64_t{513}), "0201");
  EXPECT_EQ(Encoded("time(2)", "-00:00:00.01"), "7fffffff");
  EXPECT_EQ(Encoded("timestamp", "0000-00-00 00:00:00"), "00000000");
  EXPECT_EQ(Encoded("set('a','b','c')", "a,c"), "05");
  EXPECT_EQ(Encoded("varchar(64)", int64_t{12}), "02003132");
}

TEST(ReplicaValueTest, WhatAReplicaWouldAlterIsAMisfit) {
  const std::pair<const char*, sql::Value> misfits[] = {
      {"tinyint", int64_t{128}},
      {"bigint unsigned", int64_t{-1}},
      {"int", 1.5},
      {"int", "1x"},
      {"bit(3)", int64_t{8}},
      {"year", int64_t{1900}},
      {"double", std::numeric_limits<double>::infinity()},
      {"decimal(4,2)", int64_t{100}},
      {"decimal(4,2)", 0.125},
      {"decimal(4,2) unsigned", -0.5},
      {"date", "2025-02-29"},
      {"date", "2025-02-28 01:00:00"},
      {"datetime", "2025-01-01T00:00:00"},
      {"datetime(2)", "2025-01-01 00:00:00.001"},
      {"datetime", int64_t{1700000000}},
      {"timestamp", "2038-01-19 03:14:08"},
      {"time(1)", "838:59:59.1"},
      {"varchar(2)", "abc"},
      {"char(2)", "a "},
      {"binary(2)", sql::Blob{"a"}},
      {"tinytext", std::string(256, 'a')},
      {"text", "\xff"},
      {"enum('a')", "A"},
      {"set('a','b')", "b,a"}};
  for (const auto& [type, value] : misfits) {
    EXPECT_EQ(Encoded(type, value), "misfit") << type << " " << sql::ToText(value);
  }
}

TEST(ReplicaValueTest, AReplicaHoldsWhatAWriteAccepts) {
  const sql::Value values[] = {int64_t{0},
                               int64_t{-1},
                               int64_t{69},
                               int64_t{128},
                               int64_t{20400101},
                               INT64_MAX,
                               0.125,
                               -0.004,
                               99.995,
                               1e300,
                               "",
                               "a ",
                               "A",
                               "b,a",
                               "\xed\xa0\x80",
                               "\xc0\x80",
                               sql::Blob{"\xff"},
                               "1970-01-01 00:00:00",
                               "2038-01-19 03:14:07.6",
                               "2040-01-01",
                               "9999-12-31 23:59:59.9",
                               "0000-01-01 00:00:00+01:00",
                               "0000-00-00 00:00:00.5",
                               "2026-01-02 03:04:05.678",
                               "838:59:59.5",
                               "-838:59:59.04",
                               "34 23:00:00"};
  for (const char* type : {"tinyint",   "bigint unsigned", "bit(7)",
                           "year",      "decimal(4,2)",    "decimal(4,2) unsigned",
                           "date",      "datetime",        "datetime(1)",
                           "timestamp", "timestamp(3)",    "time",
                           "time(2)",   "char(1)",         "varchar(1)",
                           "tinytext",  "binary(2)",       "blob",
                           "json",      "enum('a')",       "set('a','b')"}) {
    int accepted = 0;
    for (const sql::Value& value : values) {
      const auto stored = schema::StoredValue(value, schema::ParseColumnType(type), "c");
      if (!stored.ok()) continue;
      ++accepted;
      EXPECT_NE(Encoded(type, *stored), "misfit") << type << " " << sql::ToText(value);
    }
    EXPECT_GT(accepted, 0) << type;
  }
}

class CommitEncoderTest : public ::testing::Test {
 protected:
  // The events of one commit, without their frames.
  std::vector<std::pair<EventType, std::string>> Events(const std::string& sql) {
    events_.clear();
    const testing::FileHistory::Commit commit = history_.Run(sql);
    encoder_.Begin(commit.lsn);
    status_ = follower_->Apply(commit.lsn, commit.redo(), encoder_);
    if (status_.ok()) status_ = encoder_.End();
    return events_;
  }
  std::vector<std::string> Queries(const std::string& sql) {
    std::vector<std::string> queries;
    for (const auto& [type, body] : Events(sql)) {
      if (type == EventType::kQuery) queries.push_back(body.substr(body.find("main") + 5));
    }
    return queries;
  }

  testing::FileHistory history_{4096};
  std::unique_ptr<changes::RedoFollower> follower_ =
      changes::RedoFollower::Open(&history_, Lsn(),
                                  {.page_bytes = 4096, .choose_alteration = AlterationOf})
          .value();
  std::vector<std::pair<EventType, std::string>> events_;
  absl::Status status_;
  Misfits misfits_;
  CommitEncoder encoder_{"main",
                         [this](EventType type, std::string_view body) {
                           events_.emplace_back(type, body);
                           return absl::OkStatus();
                         },
                         &misfits_};
};

TEST_F(CommitEncoderTest, SchemaChanges) {
  EXPECT_THAT(Queries("CREATE TABLE t(id INTEGER PRIMARY KEY, a INT)"),
              ElementsAre("CREATE TABLE `t` (\n  `id` bigint NOT NULL,\n  `a` bigint NULL,\n"
                          "  PRIMARY KEY (`id`)\n) ENGINE=InnoDB"));
  EXPECT_THAT(Queries("CREATE INDEX i ON t(a); CREATE VIEW v AS SELECT 1"), IsEmpty());
  EXPECT_THAT(Queries("ALTER TABLE t ADD b BLOB DEFAULT x'00'"),
              ElementsAre("ALTER TABLE `t` ADD COLUMN `b` longblob NULL DEFAULT (x'00')"));
  EXPECT_THAT(Queries("ALTER TABLE t RENAME b TO c"),
              ElementsAre("ALTER TABLE `t` RENAME COLUMN `b` TO `c`"));
  EXPECT_THAT(Queries("ALTER TABLE t DROP c"), ElementsAre("ALTER TABLE `t` DROP COLUMN `c`"));
  EXPECT_THAT(Queries("ALTER TABLE t RENAME TO u"), ElementsAre("RENAME TABLE `t` TO `u`"));
  EXPECT_THAT(Queries("ALTER TABLE u ADD d INT DEFAULT 'misfit'"),
              ElementsAre("DROP TABLE IF EXISTS `u`", StartsWith("CREATE TABLE `u`")));
}

TEST_F(CommitEncoderTest, AMisfitIsAnErrorOrBecomesNull) {
  Events("CREATE TABLE t(k TEXT PRIMARY KEY, n INT)");
  misfits_.become_null = true;
  EXPECT_THAT(Events("INSERT INTO t VALUES(NULL, 1)"), IsEmpty());
  EXPECT_TRUE(Events("INSERT INTO t VALUES('a', 'x')").at(3).second.ends_with({"\2\1\0a", 4}));
  EXPECT_EQ(misfits_.count, 2);
  misfits_.become_null = false;
  Events("INSERT INTO t VALUES('b', 1.5)");
  EXPECT_THAT(Text(status_.message()), HasSubstr("at lsn 4, the row (b) has a value in t.n"));
}

TEST_F(CommitEncoderTest, KeysThatAReplicaCannotTellApartEndTheStream) {
  struct Case {
    const char *columns, *first, *second;
    bool is_same;
  };
  const Case cases[] = {
      {"(k TEXT PRIMARY KEY)", "'a'", "x'61'", true},
      {"(k TEXT PRIMARY KEY)", "x'61'", "'a'", true},
      {"(k TEXT PRIMARY KEY)", "'a'", "x'62'", false},
      {"(k TEXT PRIMARY KEY COLLATE NOCASE)", "'A'", "x'61'", false},
      {"(k PRIMARY KEY)", "1", "'1'", true},
      {"(k PRIMARY KEY) WITHOUT ROWID", "'1.5'", "1.5", true},
      {"(k PRIMARY KEY)", "1", "x'31'", true},
      {"(k PRIMARY KEY)", "1.0", "'01'", false},
      {"(a, b INT, c, PRIMARY KEY(c, b, a))", "1, 2, 'c'", "'1', 2, x'63'", true},
      {"(a, b INT, PRIMARY KEY(a, b))", "1, 2", "'1', 3", false},
      {"(\n  `k` datetime PRIMARY KEY)", "'2026-01-02'", "'2026-01-02 00:00:00'", true},
      {"(\n  `k` time(3) PRIMARY KEY)", "'01:02:03.50'", "'01:02:03.5'", true},
      {"(\n  `k` time(3) PRIMARY KEY)", "'01:02:03.05'", "'01:02:03.5'", false},
      {"(\n  `k` decimal(4,2) PRIMARY KEY)", "0.3", "0.1 + 0.2", true}};
  for (const auto& [columns, first, second, is_same] : cases) {
    testing::FileHistory history(4096);
    history.Run(Text("CREATE TABLE t ", columns, "; INSERT INTO t VALUES(", first, ")"));
    const auto follower =
        changes::RedoFollower::Open(&history, history.lsn(), {.page_bytes = 4096});
    CommitEncoder encoder(
        "main", [](EventType, std::string_view) { return absl::OkStatus(); }, &misfits_);
    ASSERT_TRUE((*follower)->Copy(encoder).ok()) << columns << " " << first;
    const auto commit = history.Run(Text("INSERT INTO t VALUES(", second, ")"));
    const absl::Status told = (*follower)->Apply(commit.lsn, commit.redo(), encoder);
    EXPECT_EQ(!told.ok(), is_same) << columns << " " << second << ": " << told;
    if (is_same) {
      EXPECT_THAT(Text(told.message()), HasSubstr("cannot hold"));
    }
  }
}

TEST_F(CommitEncoderTest, AKeyMayChangeItsStorageClass) {
  Events("CREATE TABLE t(k PRIMARY KEY); INSERT INTO t VALUES('a')");
  EXPECT_EQ(Events("UPDATE t SET k = x'61'").size(), 7);
  EXPECT_TRUE(status_.ok()) << status_;
}

TEST(FileNameTest, BothFormsNameTheSameFile) {
  const Extent wide{.volume = VolumeId(0xab)},
      narrow{.volume = wide.volume, .has_32_bit_files = true};
  const Lsn last(INT32_MAX);
  EXPECT_EQ(FileName(narrow, last), "sextant-00000000000000ab.002147483647");
  EXPECT_EQ(FileName(wide, last.Next()), "sextant-00000000000000ab.002147483648");
  EXPECT_EQ(FileName(narrow, last.Next()), "sextant-00000000000000ab_0000000001.000000000000");
  for (const Lsn lsn : {Lsn(), last, last.Next(), Lsn(INT64_MAX)}) {
    EXPECT_EQ(ParseFileName(wide.volume, FileName(wide, lsn)), lsn);
    EXPECT_EQ(ParseFileName(wide.volume, FileName(narrow, lsn)), lsn);
  }
  for (const char* end : {"", "_0000000000.000000000001", "_0000000001.002147483648", "_1.1"}) {
    EXPECT_EQ(ParseFileName(wide.volume, Text("sextant-00000000000000ab", end)), std::nullopt);
  }
}

// Consumers keep positions across upgrades, so these sizes and bytes must never change.
TEST_F(CommitEncoderTest, TheBytesAreThoseOfEveryRelease) {
  std::string file;
  std::vector<std::string> ends;
  AppendEvent({.type = EventType::kFormat}, FormatBody(), &file);
  for (const char* sql :
       {"CREATE TABLE a(x, y TEXT, z REAL); CREATE TABLE `b` (\n  `k` varchar(9) PRIMARY KEY, d "
        "decimal(6,2), t datetime(3), e /*mysql enum('p','q')*/ ENUM TEXT, c char(80) COLLATE "
        "NOCASE)",
        "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 300) INSERT INTO a SELECT i / "
        "4.0, 'row ' || i, i FROM n; INSERT INTO b VALUES('k', -1.5, '2026-01-02 03:04:05.6', 'q', "
        "'text')",
        "UPDATE a SET y = NULL WHERE z = 2; DELETE FROM a WHERE z > 298; ALTER TABLE b ADD f int "
        "DEFAULT 7"}) {
    for (const auto& [type, body] : Events(sql)) AppendEvent({.type = type}, body, &file);
    ASSERT_TRUE(status_.ok()) << status_;
    ends.push_back(Text(kFirstOffset + file.size()));
  }
  std::string whole;
  AppendEvent({.has_checksum = true}, absl::BytesToHexString(file), &whole);
  EXPECT_EQ(absl::StrJoin(ends, " "), "949 12139 12847");
  EXPECT_EQ(absl::BytesToHexString(whole.substr(whole.size() - 4)), "2fa63c5e");
}

}  // namespace
}  // namespace sextant::replication

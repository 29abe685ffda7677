// 'subsec' and the later letters of strftime(). From SQLite 3.46 on, the library itself answers
// these tests, which shows that they expect what it does.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <ctime>

#include "sql/sqlite/newer_functions.h"
#include "sql/sqlite/time_format.h"
#include "tests/support/sql/query.h"

namespace sextant::sql {
namespace {

class DateFunctionsTest : public ::testing::Test {
 protected:
  DateFunctionsTest() {
    vfs_.zName = "stepping-clock";
    vfs_.xCurrentTimeInt64 = [](sqlite3_vfs*, sqlite3_int64* now) {
      *now = next_time_;
      next_time_ += 1001;
      return SQLITE_OK;
    };
    sqlite3_vfs_register(&vfs_, 0);
    sqlite3_open_v2(":memory:", &db_, SQLITE_OPEN_READWRITE, vfs_.zName);
    DefineNewerFunctions(db_);
    next_time_ = functions::kUnixEpochJulianMs + 1'700'000'000'123;  // 2023-11-14 22:13:20.123
  }
  ~DateFunctionsTest() override {
    EXPECT_EQ(sqlite3_close(db_), SQLITE_OK);
    sqlite3_vfs_unregister(&vfs_);
  }

  std::string Of(const std::string& expressions) { return Query(db_, "SELECT " + expressions); }

  static inline int64_t next_time_ = 0;
  sqlite3_vfs vfs_ = *sqlite3_vfs_find(nullptr);
  sqlite3* db_ = nullptr;
};

TEST_F(DateFunctionsTest, SubsecAddsMilliseconds) {
  EXPECT_EQ(
      Of("datetime(t, 'subsec'), time(t, 'SubSecond'), date(t, 'subsec'), "
         "unixepoch(t, 'subsec'), strftime('%s', t, 'subsec'), "
         "julianday(t, 'subsec') = julianday(t) FROM (SELECT '2024-02-29 23:59:59.999' AS t)"),
      "2024-02-29 23:59:59.999|23:59:59.999|2024-02-29|1709251199.999|1709251199.999|1\n");
  EXPECT_EQ(
      Of("datetime(-0.25, 'unixepoch', 'subsec', '+1 day'), unixepoch('1970-01-01', 'subsec')"),
      "1970-01-01 23:59:59.750|0.0\n");
  EXPECT_EQ(Of("datetime('-0044-03-15 12:00', 'subsec'), date('-0044-03-15', 'subsec')"),
            "-0044-03-15 12:00:00.000|-0044-03-15\n");
}

TEST_F(DateFunctionsTest, WhatIsNoTimeIsNull) {
  EXPECT_EQ(Of("datetime('noon', 'subsec'), time(NULL, 'subsec'), time('12:00', 'subsec', NULL), "
               "time('12:00', 'subsecs'), datetime(1, 'subsec', 'unixepoch')"),
            "NULL|NULL|NULL|NULL|NULL\n");
  EXPECT_EQ(Of("strftime('%F %Q', 0), strftime('%F %', 0), strftime('%F', 'noon'), "
               "strftime(NULL, 'subsec'), strftime()"),
            "NULL|NULL|NULL|NULL|NULL\n");
  EXPECT_EQ(Of("strftime('%%F', '2024-01-02'), strftime('%%%F', '2024-01-02')"),
            "%F|%2024-01-02\n");
}

// Every kind of year's end occurs within 28 years.
TEST_F(DateFunctionsTest, LettersMeanWhatTheyDoInC) {
  constexpr char kFormat[] = "%d %e %F %G %g %H %I %j %k %l %m %M %p %P %R %S %T %u %U %V %w %W %Y";
  for (int year = 1955; year < 1955 + 28; ++year) {
    for (int day = -7; day <= 8; ++day) {
      std::tm fields{
          .tm_sec = 7, .tm_hour = (year + day) % 24, .tm_mday = day, .tm_year = year - 1900};
      const std::time_t seconds = timegm(&fields);
      char expected[128];
      ASSERT_GT(std::strftime(expected, sizeof(expected), kFormat, &fields), 0u);
      ASSERT_EQ(Of(Text("strftime('", kFormat, "', ", seconds, ", 'unixepoch')")),
                Text(expected, "\n"));
    }
  }
}

TEST_F(DateFunctionsTest, NowIsReadOnceFromTheConnectionsClock) {
  EXPECT_EQ(Of("datetime('subsec'), unixepoch('now', 'subsec'), time('subsec', '+1 hour'), "
               "strftime('%F %T'), datetime(), CURRENT_TIME"),
            "2023-11-14 22:13:20.123|1700000000.123|23:13:20.123|2023-11-14 22:13:20|"
            "2023-11-14 22:13:20|22:13:20\n");
  EXPECT_EQ(Of("timediff('now', '2023-11-14')"), "+0000-00-00 22:13:21.124\n");
}

TEST_F(DateFunctionsTest, TheSchemaMayUseThem) {
  EXPECT_EQ(
      Query(db_,
            "PRAGMA trusted_schema=OFF;"
            "CREATE TABLE t(at DEFAULT (datetime('subsec')), day AS (strftime('%F', at)) STORED);"
            "CREATE INDEX i ON t(unixepoch(at, 'subsec')); INSERT INTO t DEFAULT VALUES; VACUUM;"
            "SELECT * FROM t INDEXED BY i WHERE unixepoch(at, 'subsec') = 1700000000.123;"
            "PRAGMA integrity_check"),
      "2023-11-14 22:13:20.123|2023-11-14\nok\n");
}

// The entry could never be found again.
TEST_F(DateFunctionsTest, AnIndexCannotReadTheClock) {
  for (const char* call : {"date(a)", "time(a, 'subsec')", "strftime('%F', a)",
                           "julianday('subsec')", "strftime('%T', 0, 'localtime')"}) {
    EXPECT_THAT(Query(db_, Text("DROP TABLE IF EXISTS t; CREATE TABLE t(a); CREATE INDEX i ON t(",
                                call, "); INSERT INTO t VALUES ('now')")),
                ::testing::HasSubstr("non-deterministic use of"))
        << call;
  }
}

}  // namespace
}  // namespace sextant::sql

// What is remembered of statements on which SQLite crashed, and what becomes of them.
#include "compute-node/sql/guards/crash_book.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "compute-node/sql/connection.h"
#include "compute-node/sql/sql_error.h"
#include "tests/support/sql/memory_volume.h"
#include "tests/support/sql/sql_client.h"

namespace sextant::sql {
namespace {

using ::testing::HasSubstr;

void Crash(std::string_view sql) {
  const RunningSql running(sql);
  EXPECT_TRUE(CrashBook::Note());
}

// The book is one for the process, so each test has statements of its own.
class CrashBookTest : public ::testing::Test {
 protected:
  static void SetUpTestSuite() { ASSERT_TRUE(CrashBook::Open(-1)); }
};

TEST_F(CrashBookTest, CountsByStatement) {
  Crash("SELECT 1");
  Crash("SELECT 1; \n");  // as SQLite tells of it, and with what else a client sends
  EXPECT_EQ(CrashBook::TimesOf("SELECT 1;"), 2u);
  EXPECT_EQ(CrashBook::TimesOf("SELECT 2"), 0u);
  EXPECT_EQ(CrashBook::Entries().front().sql, "SELECT 1");
  EXPECT_EQ(CrashBook::Entries().front().times, 2u);
}

TEST_F(CrashBookTest, TakesNoOtherCrashForOneOfSql) {
  { const RunningSql running("SELECT 3"); }
  EXPECT_FALSE(CrashBook::Note());
  EXPECT_EQ(CrashBook::TimesOf("SELECT 3"), 0u);
}

TEST_F(CrashBookTest, OutlivesTheImageInItsFile) {
  Crash("SELECT 4");
  ASSERT_TRUE(CrashBook::Open(CrashBook::file()));
  EXPECT_EQ(CrashBook::TimesOf("SELECT 4"), 1u);
}

TEST_F(CrashBookTest, KeepsTheNewestStatements) {
  Crash("SELECT 'old'");
  for (int i = 0; i < 100; ++i) Crash("SELECT 'new " + std::to_string(i) + "'");
  EXPECT_EQ(CrashBook::TimesOf("SELECT 'old'"), 0u);
  EXPECT_EQ(CrashBook::TimesOf("SELECT 'new 99'"), 1u);
}

TEST_F(CrashBookTest, AStatementThatCrashedTwiceIsRefused) {
  MemoryVolume volume;
  compute::WriteLock write_lock;
  VolumeVfs vfs(&volume);
  const auto connection = Connection::Open(vfs, {});
  ASSERT_TRUE(connection.ok());
  StatementCache& statements = (*connection)->statements();
  PreparedStatement prepared;
  Crash("SELECT 5");
  EXPECT_EQ(statements.Prepare("SELECT 5", &prepared), SQLITE_OK);
  Crash("SELECT 5");
  EXPECT_EQ(statements.Prepare("SELECT 5", &prepared), kCrashesSqlite);
  Crash("SELECT 7;");
  Crash("SELECT 7;");
  SqlExecutor executor(&volume, &write_lock, {});
  const Answer answer = SqlClient(executor).Script("SELECT 7; SELECT 6");
  EXPECT_THAT(answer.message(), HasSubstr("crash"));
  EXPECT_EQ(statements.Prepare("SELECT 6", &prepared), SQLITE_OK);
  const Error error = ErrorFromSqlite(**connection, kCrashesSqlite);
  EXPECT_EQ(error.code, absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(error.message, HasSubstr("crash"));
}

}  // namespace
}  // namespace sextant::sql

// SqliteFile: which files a volume can take, and what is said of the others.
#include "backup/files/sqlite_file.h"

#include <gmock/gmock.h>
#include <sqlite3.h>

#include <filesystem>
#include <fstream>

#include "sql/sqlite/page_one.h"
#include "tests/support/status_matchers.h"
#include "tests/support/temporary_folder.h"

namespace sextant::backup {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;
using testing::StatusIs;

class SqliteFileTest : public ::testing::Test {
 protected:
  // Runs `sql` on the file; the connection stays open until the next call, or the test's end.
  void Run(const std::string& sql) {
    Close();
    ASSERT_EQ(sqlite3_open(path_.c_str(), &database_), SQLITE_OK);
    ASSERT_EQ(sqlite3_exec(database_, sql.c_str(), nullptr, nullptr, nullptr), SQLITE_OK)
        << sqlite3_errmsg(database_);
  }
  void Close() { sqlite3_close(std::exchange(database_, nullptr)); }
  ~SqliteFileTest() override { Close(); }

  void ExpectRefused(const std::string& why, uint32_t page_bytes = 4096) {
    EXPECT_THAT(SqliteFile::Open(path_, page_bytes),
                StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr(why)));
  }

  testing::TemporaryFolder folder_;
  const std::string path_ = folder_.path() + "/x.db";
  sqlite3* database_ = nullptr;
};

TEST_F(SqliteFileTest, GivesThePagesOfADatabase) {
  Run("CREATE TABLE t(a); INSERT INTO t VALUES (zeroblob(20000))");
  Close();
  const auto file = SqliteFile::Open(path_, 4096);
  ASSERT_OK(file);
  EXPECT_EQ(file->pages(), fs::file_size(path_) / 4096);
  EXPECT_OK(file->Read(1, file->pages() - 1));
  const auto first = file->FirstPage();
  ASSERT_OK(first);
  EXPECT_OK(sql::CheckPageOne(*first, 4096));
  EXPECT_EQ(sql::DatabasePages(*first), file->pages());
}

TEST_F(SqliteFileTest, TakesADatabaseThatLeftWalMode) {
  Run("PRAGMA journal_mode=WAL; CREATE TABLE t(a)");
  ExpectRefused("-wal exists next to");
  Close();
  const auto file = SqliteFile::Open(path_, 4096);
  ASSERT_OK(file);
  EXPECT_OK(sql::CheckPageOne(*file->FirstPage(), 4096));
}

TEST_F(SqliteFileTest, RefusesWhatAVolumeCannotTake) {
  EXPECT_THAT(SqliteFile::Open(path_, 4096), StatusIs(absl::StatusCode::kNotFound));
  std::ofstream(path_) << "";
  ExpectRefused("not a SQLite database");
  std::ofstream(path_) << std::string(8192, 'x');
  ExpectRefused("encrypted");
  fs::remove(path_);
  Run("PRAGMA page_size=1024; CREATE TABLE t(a)");
  Close();
  ExpectRefused("--page-size 1024");
  EXPECT_OK(SqliteFile::Open(path_, 1024));
  fs::resize_file(path_, 1500);
  ExpectRefused("is truncated", 1024);
}

TEST_F(SqliteFileTest, RefusesADatabaseInTheMiddleOfATransaction) {
  Run("PRAGMA cache_size=1; CREATE TABLE t(a); BEGIN; INSERT INTO t VALUES (zeroblob(100000))");
  ExpectRefused("-journal exists next to");
  Run("SELECT 1");
  EXPECT_OK(SqliteFile::Open(path_, 4096));
}

TEST_F(SqliteFileTest, NoticesThatItWasWrittenTo) {
  Run("CREATE TABLE t(a)");
  const auto file = SqliteFile::Open(path_, 4096);
  ASSERT_OK(file);
  EXPECT_OK(file->CheckUnchanged());
  Run("INSERT INTO t VALUES (zeroblob(9000))");
  EXPECT_THAT(file->CheckUnchanged(), StatusIs(absl::StatusCode::kAborted));
}

}  // namespace
}  // namespace sextant::backup

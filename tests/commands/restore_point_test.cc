// `backup restore` gives the database of the time that was asked for, whatever happened to the
// writer since and whatever SQLite thinks of that database.
#include <gmock/gmock.h>
#include <sqlite3.h>

#include <filesystem>
#include <map>

#include "absl/time/clock.h"
#include "tests/support/await.h"
#include "tests/support/command_testing.h"

namespace sextant::cli {
namespace {

class RestorePointTest : public ClusterCommandTest {
 protected:
  void Must(const std::string& verb, const std::string& arguments = "") {
    const Ran ran = Run(verb, arguments);
    ASSERT_EQ(ran.exit_code, kExitOk) << verb << ": " << ran.text;
  }
  void StartArchive() {
    std::filesystem::create_directory(root_ + "/disk");
    Must("backup start", "--to " + archive_);
    ASSERT_TRUE(sextant::testing::Await([&] {
      return Sextant("backup list --from " + archive_).text.find(" proved 2") != std::string::npos;
    }));
  }
  Ran Restore(const std::string& from, const std::string& arguments = "") {
    return Sextant(Text("backup restore --overwrite --from ", from, " --to ", file_, arguments));
  }
  // Of table t in the restored file; -1: it cannot be read.
  int RestoredRows() {
    sqlite3* database = nullptr;
    sqlite3_open(file_.c_str(), &database);
    sqlite3_stmt* count = nullptr;
    sqlite3_prepare_v2(database, "SELECT count(*) FROM t", -1, &count, nullptr);
    const int rows = sqlite3_step(count) == SQLITE_ROW ? sqlite3_column_int(count, 0) : -1;
    sqlite3_finalize(count);
    sqlite3_close(database);
    return rows;
  }
  bool ArchiveReaches(int rows) {
    return sextant::testing::Await(
        [&] { return Restore(archive_).exit_code == kExitOk && RestoredRows() == rows; });
  }

  const std::string archive_ = root_ + "/disk/archive";
  const std::string file_ = root_ + "/restored.db";
};

TEST_F(RestorePointTest, TimesOfUnarchivedCommitsSurviveACrashOfTheCluster) {
  Must("cluster up", "--readers 0");
  Must("sql", "-e 'CREATE TABLE t(a)'");
  StartArchive();
  std::filesystem::rename(root_ + "/disk", root_ + "/away");
  std::map<int, std::string> time_of_rows;
  for (int rows = 1; rows <= 4; ++rows) {
    Must("sql", "-e 'INSERT INTO t VALUES (randomblob(600000))'");
    time_of_rows[rows] = absl::FormatTime(absl::RFC3339_full, absl::Now(), absl::UTCTimeZone());
  }
  Must("cluster kill", "all");
  std::filesystem::rename(root_ + "/away", root_ + "/disk");
  Must("cluster up");
  Must("sql", "-e 'INSERT INTO t VALUES (5)'");
  EXPECT_EQ(
      Run("sql", Text("--mode list -e 'SELECT count(*) FROM t' --as-of ", time_of_rows[4])).text,
      "4\n");
  ASSERT_TRUE(ArchiveReaches(5));
  for (const auto& [rows, time] : time_of_rows) {
    const Ran restored = Restore(archive_, " --as-of " + time);
    ASSERT_EQ(restored.exit_code, kExitOk) << restored.text;
    EXPECT_EQ(RestoredRows(), rows);
  }
}

TEST_F(RestorePointTest, ADatabaseThatFailsIntegrityCheckIsRestoredWithAWarning) {
  const std::string original = root_ + "/original.db";
  sqlite3* database = nullptr;
  sqlite3_open(original.c_str(), &database);
  sqlite3_create_collation(database, "own", SQLITE_UTF8, nullptr,
                           [](void*, int a, const void*, int b, const void*) { return a - b; });
  ASSERT_EQ(sqlite3_exec(database,
                         "CREATE TABLE t(a); CREATE TABLE u(b); CREATE INDEX i ON u(b COLLATE own)",
                         nullptr, nullptr, nullptr),
            SQLITE_OK);
  sqlite3_close(database);
  Must("cluster up", "--readers 0");
  Must("volume import", original);
  Must("sql", "-e 'INSERT INTO t VALUES (1)'");
  StartArchive();
  ASSERT_TRUE(ArchiveReaches(1));

  const std::string single = root_ + "/single";
  for (const Ran& ran :
       {Restore(archive_), Sextant("backup list --from " + archive_),
        Run("backup run", "--to " + single), Sextant("backup verify --from " + single),
        Sextant("backup prove --from " + single), Sextant("backup list --from " + single),
        Restore(single)}) {
    EXPECT_EQ(ran.exit_code, kExitOk) << ran.text;
    EXPECT_THAT(ran.text, ::testing::ContainsRegex("warning: .*no such collation sequence"));
  }
  EXPECT_EQ(RestoredRows(), 1);
}

}  // namespace
}  // namespace sextant::cli

// Databases in files and backups, as a user of the `sextant` binary meets them.
#include <gmock/gmock.h>

#include <filesystem>
#include <fstream>

#include "tests/support/await.h"
#include "tests/support/command_testing.h"

namespace sextant::cli {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;

class BackupCommandTest : public ClusterCommandTest {
 protected:
  void SetUp() override {
    ASSERT_EQ(Run("cluster up").exit_code, kExitOk);
    ASSERT_EQ(Sql("CREATE TABLE t(a); INSERT INTO t VALUES (1), (2), (3)").exit_code, kExitOk);
  }
  ~BackupCommandTest() override { Sextant(Text("cluster kill all --dir ", second_)); }
  Ran Sql(const std::string& sql) { return Run("sql", Text("--mode list -e '", sql, "'")); }
  Ran SqlOfSecond(const std::string& sql) {
    return Sextant(Text("sql --mode list --dir ", second_, " -e '", sql, "'"));
  }

  const std::string file_ = root_ + "/x.db";
  const std::string backups_ = root_ + "/backups";
  const std::string second_ = root_ + "/second";
};

TEST_F(BackupCommandTest, DeletedRowsComeBackFromAFile) {
  const auto exported = Json("volume export", file_);
  ASSERT_EQ(Sql("DELETE FROM t").exit_code, kExitOk);
  const Ran again = Run("volume export", file_);
  EXPECT_EQ(again.exit_code, kExitFailed);
  EXPECT_THAT(again.text, HasSubstr("--overwrite"));
  EXPECT_EQ(
      Run("volume export", Text(file_, " --overwrite --as-of ", exported["lsn"].get<uint64_t>()))
          .exit_code,
      kExitOk);
  const Ran refused = Run("volume import", file_);
  EXPECT_EQ(refused.exit_code, kExitFailed);
  EXPECT_THAT(refused.text, HasSubstr("already holds a database"));

  ASSERT_EQ(Sextant(Text("cluster up --dir ", second_)).exit_code, kExitOk);
  const Ran imported = Sextant(Text("volume import ", file_, " --dir ", second_));
  EXPECT_EQ(imported.exit_code, kExitOk) << imported.text;
  EXPECT_THAT(SqlOfSecond("SELECT sum(a) FROM t").text, HasSubstr("6"));
  EXPECT_EQ(SqlOfSecond("INSERT INTO t VALUES (4)").exit_code, kExitOk);
}

TEST_F(BackupCommandTest, ABackupIsProvedAndMakesANewCluster) {
  const Ran taken = Run("backup run", Text("--to ", backups_));
  EXPECT_EQ(taken.exit_code, kExitOk) << taken.text;
  const Ran listed = Sextant(Text("backup list --from ", backups_));
  EXPECT_THAT(listed.text, HasSubstr("proved 20"));
  EXPECT_EQ(Sextant(Text("backup restore --from ", backups_)).exit_code, kExitUsage);
  EXPECT_THAT(Sextant(Text("backup restore --from ", backups_, " --dir ", dir())).text,
              HasSubstr("only be restored into a new cluster"));

  const std::string from = Text("backup restore --from ", backups_);
  EXPECT_EQ(Sextant(Text(from, " --to ", file_)).exit_code, kExitOk);
  EXPECT_GT(fs::file_size(file_), 0u);
  const Ran restored = Sextant(Text(from, " --dir ", second_));
  EXPECT_EQ(restored.exit_code, kExitOk) << restored.text;
  EXPECT_THAT(SqlOfSecond("SELECT sum(a) FROM t").text, HasSubstr("6"));
}

// Whether group or others can read the file, given the folders between it and `root`.
bool IsExposed(fs::path path, const fs::path& root) {
  for (; path != root; path = path.parent_path()) {
    if ((fs::status(path).permissions() & fs::perms{0055}) == fs::perms::none) return false;
  }
  return true;
}

TEST_F(BackupCommandTest, OnlyTheOwnerCanReadDataAndCopies) {
  const std::string copies = root_ + "/copies";
  fs::create_directory(copies);
  ASSERT_EQ(Run("volume export", copies + "/export.db").exit_code, kExitOk);
  ASSERT_EQ(Run("backup run", "--to " + copies).exit_code, kExitOk);
  ASSERT_EQ(Run("backup start", "--to " + copies).exit_code, kExitOk);
  ASSERT_EQ(Run("backup stop").exit_code, kExitOk);
  ASSERT_EQ(Sextant(Text("backup restore --from ", copies, " --to ", copies, "/r.db")).exit_code,
            kExitOk);
  ASSERT_EQ(Run("cluster down").exit_code, kExitOk);
  for (const std::string& root : {copies, dir() + "/az1-a"}) {
    int files = 0;
    for (const fs::directory_entry& entry : fs::recursive_directory_iterator(root)) {
      EXPECT_FALSE(IsExposed(entry.path(), root_)) << entry.path();
      ++files;
    }
    EXPECT_GT(files, 6) << root;
  }
}

TEST_F(BackupCommandTest, AnyMomentComesBackFromTheArchive) {
  const std::string key = root_ + "/key";
  std::ofstream(key) << std::string(64, 'a') << "\n";
  const std::string to = Text("--to ", backups_, " --key-file ", key);
  EXPECT_THAT(Run("backup start", Text(to, " --keep yesterday")).text, HasSubstr("such as 7d"));
  const Ran started = Run("backup start", Text(to, " --keep '2 D'"));
  ASSERT_EQ(started.exit_code, kExitOk) << started.text;
  const uint64_t before = Json("cluster status")["volume"]["vdl"];
  ASSERT_EQ(Sql("DELETE FROM t").exit_code, kExitOk);
  const auto is_there = [&] {
    const auto archive = Json("cluster status")["archive"];
    return archive["lsn"] > before && archive["behind_seconds"] == 0 && archive["doing"] == "";
  };
  ASSERT_TRUE(sextant::testing::Await(is_there));

  const std::string from = Text(" --from ", backups_, " --key-file ", key);
  EXPECT_THAT(Sextant("backup list" + from).text, HasSubstr("any commit from"));
  EXPECT_THAT(Sextant("backup list --from " + backups_).text, HasSubstr("encrypted"));
  const Ran restored =
      Sextant(Text("backup restore", from, " --as-of ", before, " --dir ", second_));
  EXPECT_EQ(restored.exit_code, kExitOk) << restored.text;
  EXPECT_THAT(SqlOfSecond("SELECT sum(a) FROM t").text, HasSubstr("6"));
  EXPECT_THAT(Sextant(Text("backup restore", from, " --as-of 1 --to ", file_)).text,
              HasSubstr("does not cover that point in time"));
  EXPECT_THAT(Run("backup stop").text, HasSubstr("no longer archived"));
  EXPECT_TRUE(sextant::testing::Await([&] { return Json("cluster status")["archive"].is_null(); }));
}

}  // namespace
}  // namespace sextant::cli

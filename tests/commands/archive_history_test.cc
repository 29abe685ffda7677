// One archive and several histories of its volume: copies, old folders, promotions, upgrades.
#include <gmock/gmock.h>
#include <sqlite3.h>

#include <cstdlib>
#include <filesystem>
#include <set>

#include "absl/time/clock.h"
#include "tests/support/await.h"
#include "tests/support/command_testing.h"
#include "tests/support/releases.h"

namespace sextant::cli {
namespace {

namespace fs = std::filesystem;
using sextant::testing::Await;
using ::testing::HasSubstr;

class ArchiveHistoryTest : public ClusterCommandTest {
 protected:
  ~ArchiveHistoryTest() override {
    for (const char* name : {"prod", "staging", "moved", "data/eu", "data/us"}) {
      if (fs::exists(Path(name))) At(name, "cluster kill all");
    }
  }

  std::string Path(const std::string& name) const { return root_ + "/" + name; }
  Ran At(const std::string& name, const std::string& command) {
    return Sextant(Text(command, " --dir ", Path(name)));
  }
  void Must(const std::string& name, const std::string& command) {
    const Ran ran = At(name, command);
    EXPECT_EQ(ran.exit_code, kExitOk) << command << ": " << ran.text;
  }
  void Shell(const std::string& command) {
    EXPECT_EQ(std::system(Text("cd ", root_, " && { ", command, "; } >/dev/null").c_str()), 0)
        << command;
  }
  void Insert(const std::string& name, const std::string& row) {
    Must(name,
         Text("sql -e \"CREATE TABLE IF NOT EXISTS t(v); INSERT INTO t VALUES ('", row, "')\""));
  }
  void StartProd() {
    Must("prod", "cluster up --readers 0");
    Insert("prod", "first");
    Must("prod", "backup start --to " + archive_);
  }

  nlohmann::json StatusOf(const std::string& name) {
    const Ran ran = At(name, "cluster status --output json 2>/dev/null");
    const auto json = nlohmann::json::parse(ran.text, nullptr, /*allow_exceptions=*/false);
    return json.is_object() ? json.value("archive", nlohmann::json()) : nlohmann::json();
  }
  bool Becomes(const std::string& name, const char* state) {
    return Await([&] { return StatusOf(name)[state] == true; });
  }
  nlohmann::json Listed() {
    const Ran ran = Sextant(Text("backup list --output json --from ", archive_, " 2>/dev/null"));
    return nlohmann::json::parse(ran.text)["archives"][0];
  }
  std::set<fs::path> Objects() const { return {fs::recursive_directory_iterator(archive_), {}}; }

  // The rows of the restored database, or the error.
  std::string Restored(const std::string& flags = "", const std::string& from = "archive") {
    const std::string file = Path("restored.db");
    const Ran ran =
        Sextant(Text("backup restore --overwrite --from ", Path(from), " --to ", file, " ", flags));
    if (ran.exit_code != kExitOk) return ran.text;
    sqlite3* database = nullptr;
    sqlite3_open(file.c_str(), &database);
    std::string rows;
    const auto take = [](void* to, int, char** values, char**) {
      *static_cast<std::string*>(to) += Text(values[0], " ");
      return 0;
    };
    sqlite3_exec(database, "SELECT v FROM t; PRAGMA integrity_check", take, &rows, nullptr);
    sqlite3_close(database);
    return rows;
  }

  const std::string archive_ = Path("archive");
};

TEST_F(ArchiveHistoryTest, ACopyNeverWritesToTheArchiveOfTheOriginal) {
  StartProd();
  Must("prod", "cluster down");
  // Only the storage directories are copied, so cluster.json does not know of it.
  Must("staging", "cluster up --readers 0");
  Must("staging", "cluster down");
  Shell("rm -r staging/az* && cp -a prod/az* staging");
  const std::set<fs::path> before = Objects();
  Must("staging", "cluster up");
  Insert("staging", "test");
  ASSERT_TRUE(Becomes("staging", "is_refused"));
  EXPECT_THAT(At("staging", "cluster status").text, HasSubstr("this cluster is a copy"));
  const Ran again = At("staging", "backup start --to " + archive_);
  EXPECT_EQ(again.exit_code, kExitFailed);
  EXPECT_THAT(again.text, HasSubstr("--take-over"));
  Must("staging", "backup start --to " + Path("own"));
  Must("staging", "cluster down");
  Must("staging", "cluster up");
  EXPECT_TRUE(Becomes("staging", "up_to_date"));
  EXPECT_EQ(Restored("", "own"), "first test ok ");
  EXPECT_EQ(Objects(), before);

  fs::rename(Path("prod"), Path("moved"));
  Must("moved", "cluster up");
  Insert("moved", "real");
  ASSERT_TRUE(Becomes("moved", "up_to_date"));
  EXPECT_EQ(Restored(), "first real ok ");
}

TEST_F(ArchiveHistoryTest, AFolderThatWasPutBackArchivesOnlyAfterATakeOver) {
  StartProd();
  Must("prod", "cluster down");
  Shell("cp -a prod saved");
  Must("prod", "cluster up");
  Insert("prod", "abandoned");
  ASSERT_TRUE(Becomes("prod", "up_to_date"));
  Must("prod", "cluster down");
  // Into the same directories, as a rollback of the file system would: they are no copies.
  Shell("for d in prod/az*; do rm -r $d/*; cp -a saved/${d#prod/}/. $d; done");
  Must("prod", "cluster up");
  Insert("prod", "new");
  ASSERT_TRUE(Becomes("prod", "is_refused"));
  EXPECT_THAT(StatusOf("prod")["trouble"].dump(), HasSubstr("another history"));
  EXPECT_EQ(Restored(), "first abandoned ok ");

  Must("prod", "backup start --take-over --to " + archive_);
  ASSERT_TRUE(Becomes("prod", "up_to_date"));
  EXPECT_EQ(Restored(), "first new ok ");
  const nlohmann::json branches = Listed()["branches"];
  ASSERT_EQ(branches.size(), 1u);
  EXPECT_EQ(Restored("--timeline " + branches[0]["timeline"].get<std::string>()),
            "first abandoned ok ");
}

TEST_F(ArchiveHistoryTest, ARestoreFollowsThePromotedRegion) {
  Must("data", "cluster up --regions eu,us --readers 0");
  Must("data/eu", "backup start --to " + archive_);
  Insert("data/eu", "both");
  ASSERT_TRUE(Await(
      [&] { return At("data/us", "sql --node writer -e 'SELECT v FROM t'").text == "both\n"; }));
  EXPECT_THAT(At("data/us", "backup stop").text, HasSubstr("region us is not the primary"));
  EXPECT_THAT(At("data", "backup stop").text, HasSubstr("holds regions"));
  Must("data/us", "cluster kill writer");
  Insert("data/eu", "lost");
  ASSERT_TRUE(Becomes("data/eu", "up_to_date"));
  Must("data/eu", "cluster kill all");
  const std::string before_promotion =
      absl::FormatTime("%Y-%m-%dT%H:%M:%E6SZ", absl::Now(), absl::UTCTimeZone());
  Must("data/us", "cluster start writer");
  Must("data", "region promote us --force");
  Insert("data/us", "promoted");
  ASSERT_TRUE(Becomes("data/us", "up_to_date"));

  EXPECT_EQ(Restored(), "both promoted ok ");
  EXPECT_EQ(Restored("--as-of " + before_promotion), "both ok ");
  const std::string restore =
      Text("backup restore --overwrite --to ", Path("by-time.db"), " --from ", archive_);
  EXPECT_THAT(Sextant(restore + " --as-of " + before_promotion).text, HasSubstr("another branch"));
  EXPECT_THAT(Sextant(restore).text, ::testing::Not(HasSubstr("another branch")));
  const nlohmann::json listed = Listed();
  EXPECT_EQ(listed["holes"].size(), 0u) << listed;
  ASSERT_EQ(listed["branches"].size(), 1u) << listed;
  EXPECT_EQ(Restored("--timeline " + listed["branches"][0]["timeline"].get<std::string>()),
            "both lost ok ");
}

TEST_F(ArchiveHistoryTest, StartAndStopReportTheTargetThatTheyName) {
  Must("prod", "cluster up --readers 0");
  Insert("prod", "first");
  const std::string start = "backup start --to " + Path("disk/archive");
  fs::create_symlink("/dev/null", Path("disk"));  // no folder can be made in it
  EXPECT_EQ(At("prod", start).exit_code, kExitUnavailable);
  fs::remove(Path("disk"));
  Must("prod", start);
  const Ran above = Sextant("backup list --from " + Path("disk"));
  EXPECT_EQ(above.exit_code, kExitFailed);
  EXPECT_THAT(above.text, HasSubstr(Path("disk/archive")));
  EXPECT_THAT(Sextant("backup list --from " + Path("disk/archive")).text,
              HasSubstr("database main"));
  EXPECT_EQ(Restored("", "disk/archive"), "first ok ");
  Insert("prod", "last");
  Must("prod", "backup stop");
  EXPECT_EQ(Restored("", "disk/archive"), "first last ok ");
  Insert("prod", "between");
  Must("prod", start);
  EXPECT_EQ(Restored("", "disk/archive"), "first last between ok ");
}

class ReleasedArchiveTest : public ArchiveHistoryTest,
                            public ::testing::WithParamInterface<std::string> {};

TEST_P(ReleasedArchiveTest, GoesOnAcrossAnUpgradeAndBack) {
  SKIP_WITHOUT_RELEASE(GetParam());
  const std::string release = sextant::testing::ReleaseFolder(GetParam()) + "/bin.tar.zst";
  Shell(Text("tar -xf ", release, " && bin/sextant cluster up --readers 0 --dir prod",
             " && bin/sextant backup start --dir prod --to archive"));
  Insert("prod", "old");
  ASSERT_TRUE(Await([&] { return Restored() == "old ok "; }));
  Shell("bin/sextant cluster down --dir prod && cp -a prod staging");
  const std::set<fs::path> before = Objects();
  Must("staging", "cluster up");
  EXPECT_TRUE(Becomes("staging", "is_refused"));
  Must("staging", "cluster kill all");
  EXPECT_EQ(Objects(), before);

  Must("prod", "cluster up");
  Insert("prod", "new");
  ASSERT_TRUE(Becomes("prod", "up_to_date"));
  EXPECT_EQ(Restored(), "old new ok ");
  Must("prod", "cluster down");
  Shell("bin/sextant cluster up --dir prod");
  Insert("prod", "back");
  EXPECT_TRUE(Await([&] { return Restored() == "old new back ok "; })) << Restored();
  Shell("bin/sextant backup restore --from archive --to by-release.db");
  EXPECT_EQ(Listed()["reaches"].size(), 1u) << Listed();
}

INSTANTIATE_TEST_SUITE_P(Releases, ReleasedArchiveTest,
                         ::testing::ValuesIn(sextant::testing::Releases()),
                         sextant::testing::NameOfRelease);

}  // namespace
}  // namespace sextant::cli

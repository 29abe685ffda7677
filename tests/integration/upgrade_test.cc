// Released clusters are upgraded under load to these programs, and back: no acknowledged row is
// lost, and commits go on. A downgrade that would drop a protection is refused. Without the
// releases these tests skip, and say so.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <future>
#include <iterator>
#include <utility>

#include "client/admin/status_client.h"
#include "common/base/text.h"
#include "local-cluster/cluster_state.h"
#include "tests/integration/command.h"
#include "tests/integration/ledger.h"
#include "tests/support/await.h"
#include "tests/support/releases.h"
#include "tests/support/status_matchers.h"
#include "tests/support/temporary_folder.h"

namespace sextant::testing {
namespace {

class UpgradeTest : public ::testing::TestWithParam<std::string> {
 protected:
  void SetUp() override {
    SKIP_WITHOUT_RELEASE(GetParam());
    ASSERT_TRUE(Succeeds(RunCommand(
        Text("tar -C ", folder_.path(), " -xf ", ReleaseFolder(GetParam()), "/bin.tar.zst"))));
  }
  void TearDown() override {
    Sextant("cluster down --grace-ms 0");
    if (HasFailure()) folder_.Keep();
  }
  // By this release's command. `environment`: "NAME=VALUE ".
  CommandResult Sextant(const std::string& command, const std::string& environment = "") {
    return RunCommand(
        Text(environment, BinaryPath("sextant"), " ", command, " --dir ", directory_));
  }
  CommandResult OldSextant(const std::string& command) {
    return RunCommand(Text(old_, "/sextant ", command, " --dir ", directory_));
  }
  static ::testing::AssertionResult Succeeds(const CommandResult& result) {
    return ::testing::AssertionResult(result.exit_code == 0) << result.errors;
  }
  // The command fails, says `reason`, and leaves cluster.json, with its process ids, as it was.
  void ExpectRefused(const std::string& command, const std::string& reason,
                     const std::string& environment = "") {
    const std::string before = ReadFile(cli::StatePath(directory_));
    const CommandResult refused = Sextant(command, environment);
    EXPECT_EQ(refused.exit_code, 1) << command << ": " << refused.errors;
    EXPECT_THAT(refused.errors, ::testing::HasSubstr(reason)) << command;
    EXPECT_EQ(ReadFile(cli::StatePath(directory_)), before) << command;
  }
  static void ExpectAllRun(const std::string& dir, const std::string& programs) {
    const auto state = cli::LoadState(dir);
    ASSERT_OK(state);
    for (const cli::NodeState& node : state->nodes) {
      const std::string name = node.is_compute() ? "compute" : "storage";
      std::error_code error;
      EXPECT_TRUE(std::filesystem::equivalent(Text("/proc/", node.process.pid, "/exe"),
                                              Text(programs, "/sextant-", name, "-node"), error))
          << dir << ": " << node.name << " does not run " << programs;
    }
  }

  // Every writer that opens the volume takes the next epoch.
  static uint64_t HighestEpoch(const std::vector<std::string>& endpoints) {
    uint64_t epoch = 0;
    for (const auto& status : admin::AskComputeNodes(endpoints, absl::Seconds(60))) {
      if (status.ok()) epoch = std::max(epoch, status->epoch());
    }
    return epoch;
  }

  static std::string ReadFile(const std::string& path) {
    std::ifstream file(path);
    return {std::istreambuf_iterator<char>(file), {}};
  }

  const ScopedFailover failover_{Failover::kShipped};
  TemporaryFolder folder_;
  std::string directory_ = folder_.path() + "/cluster";
  const std::string old_ = folder_.path() + "/bin";
  const std::string new_ = std::filesystem::path(BinaryPath("sextant")).parent_path().string();
};

TEST_P(UpgradeTest, FromAReleaseAndBackUnderLoad) {
  // With two groups a new writer has the geometry stored as confirmed.
  ASSERT_TRUE(
      Succeeds(OldSextant("cluster up --segment-size 64MiB --protection-groups 2 --readers 1")));
  const auto state = cli::LoadState(directory_);
  ASSERT_OK(state);
  const std::vector<std::string> endpoints = state->ComputeAddresses();
  ASSERT_OK(Ledger::Create(endpoints[0]));
  Ledger ledger(endpoints, /*threads=*/2, Ledger::BackgroundRest());
  ASSERT_OK(ledger.WaitForProgress(50));
  const uint64_t epoch = HighestEpoch(endpoints);

  ASSERT_TRUE(Succeeds(Sextant(Text("cluster upgrade --to ", new_))));
  ExpectAllRun(directory_, new_);
  ASSERT_OK(ledger.WaitForProgress(50));
  EXPECT_EQ(HighestEpoch(endpoints), epoch + 1) << "one promotion, and no failover";
  for (const char* command : {"sql -e 'SELECT 1'", "cluster status", "segment status"}) {
    EXPECT_TRUE(Succeeds(OldSextant(command))) << "the old command: " << command;
  }
  ASSERT_TRUE(Succeeds(Sextant("cluster upgrade --back")));
  ExpectAllRun(directory_, old_);
  ASSERT_OK(ledger.WaitForProgress(50));
  EXPECT_EQ(HighestEpoch(endpoints), epoch + 2) << "one more promotion, and no failover";
  ledger.Stop();
  EXPECT_OK(ledger.Verify(cli::LoadState(directory_)->writer().listen));
}

INSTANTIATE_TEST_SUITE_P(Releases, UpgradeTest, ::testing::ValuesIn(Releases()), NameOfRelease);

using WithoutJournalTest = UpgradeTest;

// A release that ignored the journal would serve a volume without its newest commits.
TEST_P(WithoutJournalTest, AReleaseOpensAStorageDirectoryOnlyAfterACleanStop) {
  ASSERT_TRUE(Succeeds(OldSextant("cluster up --segment-size 64MiB")));
  ASSERT_TRUE(Succeeds(OldSextant("cluster down")));
  ASSERT_TRUE(Succeeds(Sextant("cluster up")));
  ASSERT_TRUE(Succeeds(Sextant("sql -e 'CREATE TABLE t(a); INSERT INTO t VALUES (42)'")));
  ASSERT_TRUE(Succeeds(Sextant("cluster kill all")));

  const CommandResult refused =
      RunCommand(Text("timeout 60 ", old_, "/sextant-storage-node --node-name az1-a --zone az1 ",
                      "--listen 127.0.0.1:0 --data-dir ", directory_, "/az1-a"));
  EXPECT_EQ(refused.exit_code, 1);
  EXPECT_THAT(refused.errors + refused.output, ::testing::HasSubstr("has format 7"));

  ASSERT_TRUE(Succeeds(Sextant("cluster up")));
  ASSERT_TRUE(Succeeds(Sextant("cluster down")));
  ASSERT_TRUE(Succeeds(OldSextant("cluster up")));
  ExpectAllRun(directory_, old_);
  EXPECT_THAT(OldSextant("sql -e 'SELECT a FROM t'").output, ::testing::HasSubstr("42"));
}

INSTANTIATE_TEST_SUITE_P(Releases, WithoutJournalTest,
                         ::testing::Values("2d756be", "bc3070b", "a761f1c"), NameOfRelease);

using WithJournalTest = UpgradeTest;

TEST_P(WithJournalTest, EachReleaseReadsTheJournalOfTheOtherAfterACrash) {
  ASSERT_TRUE(Succeeds(OldSextant("cluster up --readers 0 --segment-size 64MiB")));
  ASSERT_TRUE(Succeeds(OldSextant("sql -e 'CREATE TABLE t(a); INSERT INTO t VALUES (40)'")));
  ASSERT_TRUE(Succeeds(OldSextant("cluster kill all")));
  ASSERT_TRUE(Succeeds(Sextant("cluster up")));
  ExpectAllRun(directory_, new_);
  ASSERT_TRUE(Succeeds(Sextant("sql -e 'INSERT INTO t VALUES (2)'")));
  ASSERT_TRUE(Succeeds(Sextant("cluster kill all")));
  ASSERT_TRUE(Succeeds(OldSextant("cluster up")));
  ExpectAllRun(directory_, old_);
  EXPECT_EQ(OldSextant("sql -e 'SELECT sum(a) FROM t'").output, "42\n");
}

// The journal came in the same release as record logs.
INSTANTIATE_TEST_SUITE_P(Releases, WithJournalTest,
                         ::testing::ValuesIn(Releases("sextant log append")), NameOfRelease);

using JournalDowngradeTest = UpgradeTest;

TEST_P(JournalDowngradeTest, ANodeThatKeepsItsJournalRunsItsPreviousProgramsAgain) {
  ASSERT_TRUE(Succeeds(Sextant("cluster up --segment-size 64MiB")));
  // The node then cannot write the format without a journal into its marker.
  const std::string obstacle = directory_ + "/az1-b/SEXTANT.partial";
  std::filesystem::create_directory(obstacle);
  const CommandResult stopped = Sextant(Text("cluster upgrade --to ", old_));
  EXPECT_EQ(stopped.exit_code, 1);
  EXPECT_THAT(stopped.errors, ::testing::HasSubstr("did not empty its journal"));
  std::filesystem::remove(obstacle);
  ASSERT_TRUE(Succeeds(Sextant(Text("cluster upgrade --to ", old_))));
  ExpectAllRun(directory_, old_);
}

INSTANTIATE_TEST_SUITE_P(Releases, JournalDowngradeTest, ::testing::Values("a761f1c"),
                         NameOfRelease);

using RegionUpgradeTest = UpgradeTest;

TEST_P(RegionUpgradeTest, AllRegionsAndBackUnderLoad) {
  const std::string eu = directory_ + "/eu", us = directory_ + "/us";
  ASSERT_TRUE(Succeeds(OldSextant("cluster up --regions eu,us --readers 1 --segment-size 64MiB")));
  const std::vector<std::string> endpoints = cli::LoadState(eu)->ComputeAddresses();
  ASSERT_OK(Ledger::Create(endpoints[0]));
  Ledger ledger(endpoints, /*threads=*/2, Ledger::BackgroundRest());
  ASSERT_OK(ledger.WaitForProgress(50));

  const CommandResult upgraded = Sextant(Text("cluster upgrade --to ", new_));
  ASSERT_TRUE(Succeeds(upgraded));
  EXPECT_LT(upgraded.errors.rfind("us: starting"), upgraded.errors.find("eu: stopping"))
      << "the following region comes first";
  ExpectAllRun(eu, new_);
  ExpectAllRun(us, new_);
  ASSERT_OK(ledger.WaitForProgress(50));

  // One region at a time, the writing one first: a new mirror follows an old writer.
  for (const std::string& region : {eu, us}) {
    ASSERT_TRUE(Succeeds(
        RunCommand(Text(BinaryPath("sextant"), " cluster upgrade --back --dir ", region))));
    ExpectAllRun(region, old_);
    ASSERT_OK(ledger.WaitForProgress(50));
  }
  ledger.Stop();
  EXPECT_OK(ledger.Verify(endpoints[0]));
  const std::string copy = cli::LoadState(us)->writer().listen;
  EXPECT_TRUE(Await([&] { return ledger.Verify(copy).ok(); })) << ledger.Verify(copy);
}

INSTANTIATE_TEST_SUITE_P(Releases, RegionUpgradeTest, ::testing::ValuesIn(Releases("--regions")),
                         NameOfRelease);

// The remaining tests are about features that one release lacks.
using RegionDowngradeTest = UpgradeTest;

// The release keeps an archive, but without timelines.
TEST_P(RegionDowngradeTest, AnArchiveWithTimelinesKeepsAllRegionsFromGoingBack) {
  ASSERT_TRUE(Succeeds(Sextant("cluster up --regions eu,us --readers 0")));
  const std::string world = std::exchange(directory_, directory_ + "/eu");
  ASSERT_TRUE(Succeeds(Sextant(Text("backup start --to ", folder_.path(), "/archive"))));
  directory_ = world + "/us";
  const std::string check = Text("cluster upgrade --check --to ", old_);
  EXPECT_TRUE(Await([&] { return Sextant(check).exit_code == 1; })) << "us has the setting, too";
  ExpectRefused(Text("cluster upgrade --to ", old_), "archive-timelines");
  directory_ = world;
  EXPECT_EQ(Sextant(Text("cluster upgrade --to ", old_)).exit_code, 1);
  ExpectAllRun(world + "/eu", new_);
  ExpectAllRun(world + "/us", new_);
}

INSTANTIATE_TEST_SUITE_P(Releases, RegionDowngradeTest, ::testing::Values("bc3070b"),
                         NameOfRelease);

using DowngradeTest = UpgradeTest;

TEST_P(DowngradeTest, IsRefusedWhileUsersOrAnArchiveWouldBeIgnored) {
  ASSERT_TRUE(Succeeds(Sextant("cluster up --readers 1", "SEXTANT_READ_GUARD=quorum ")));
  const std::string down = Text("cluster upgrade --to ", old_);
  ExpectRefused(down, "SEXTANT_READ_GUARD=quorum");
  const std::string login_file = folder_.path() + "/ada.login";
  std::ofstream(login_file) << Sextant("user add ada --role admin").output;
  const std::string login = Text("SEXTANT_LOGIN_FILE=", login_file, " ");
  ASSERT_TRUE(Succeeds(Sextant(Text("backup start --to ", folder_.path(), "/archive"), login)));
  ExpectRefused(down, "the database has 1 user", login);
  ExpectRefused(down, Text("the volume is archived to ", folder_.path()), login);
  ExpectRefused(down, "cannot determine whether the database has users");
  ExpectRefused(Text(down, " --check --endpoints ", cli::LoadState(directory_)->writer().listen),
                "the database has 1 user", login);
  ExpectRefused("cluster upgrade", "needs an admin's login");

  ASSERT_TRUE(Succeeds(Sextant("cluster upgrade", login)));
  ExpectRefused(down, "SEXTANT_READ_GUARD=quorum", login);  // the restarted nodes have kept it

  const CommandResult forced = Sextant(down + " --force", login);
  ASSERT_TRUE(Succeeds(forced));
  EXPECT_THAT(forced.errors, ::testing::HasSubstr("warning: users"));
  ExpectAllRun(directory_, old_);
  ExpectRefused("user add bob --role reader", "would admit everybody");
}

TEST_P(DowngradeTest, TheCheckWaitsForANodeThatIsOpeningTheDatabase) {
  ASSERT_TRUE(Succeeds(Sextant("cluster up --readers 0")));
  ASSERT_TRUE(Succeeds(Sextant("cluster kill writer")));
  ASSERT_TRUE(Succeeds(Sextant("cluster pause az1 az2")));
  ASSERT_TRUE(Succeeds(Sextant("cluster start writer --no-wait")));
  const cli::ClusterState state = *cli::LoadState(directory_);
  const std::string writer = state.writer().listen;
  ASSERT_TRUE(Await([&] { return admin::AskEach({writer})[0].status.ok(); }));

  const std::string progress = folder_.path() + "/progress";
  std::future<CommandResult> check = std::async(std::launch::async, [&] {
    return RunCommand(Text("{ ", BinaryPath("sextant"), " cluster upgrade --check --to ", old_,
                           " --dir ", directory_, " 2>", progress, "; }"));
  });
  EXPECT_TRUE(Await([&] { return ReadFile(progress).starts_with("waiting for"); }));
  // The check has the folder's lock, which `cluster resume` would need.
  for (const cli::NodeState& node : state.nodes) kill(node.process.pid, SIGCONT);
  EXPECT_EQ(check.get().exit_code, 0) << ReadFile(progress);
}

TEST_P(DowngradeTest, IsRefusedForAStoppedOrSecureCluster) {
  ASSERT_TRUE(Succeeds(Sextant("cluster up --readers 0")));
  ASSERT_TRUE(Succeeds(Sextant("cluster down")));
  const std::string down = Text("cluster upgrade --to ", old_);
  ExpectRefused(down, "the cluster is stopped");
  for (const char* start : {"cluster up", "cluster start all"}) {
    ExpectRefused(start, "older than those that ran", Text("SEXTANT_BIN_DIR=", old_, " "));
  }
  ASSERT_TRUE(Succeeds(Sextant("cluster up --secure")));
  ExpectRefused(down + " --force", "the programs have no TLS");
}

INSTANTIATE_TEST_SUITE_P(Releases, DowngradeTest, ::testing::Values("2d756be"), NameOfRelease);

}  // namespace
}  // namespace sextant::testing

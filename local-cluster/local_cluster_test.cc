// LocalCluster with stand-ins for the servers: small scripts that write a ready file and wait.
#include "local-cluster/local_cluster.h"
#include "common/base/release.h"
#include "common/base/text.h"
#include "local-cluster/launch_command.h"
#include "local-cluster/programs.h"
#include "tests/support/temporary_folder.h"

#include <gtest/gtest.h>
#include <sched.h>
#include <sys/mount.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

namespace sextant::cli {
namespace {

namespace fs = std::filesystem;
constexpr absl::Duration kGenerous = absl::Seconds(60);

// Writes the file that --ready-file names, then waits for signals. `extra` runs first.
std::string Script(const std::string& extra) {
  return "#!/bin/sh\n" + extra +
         "while [ $# -gt 0 ]; do [ \"$1\" = --ready-file ] && ready=$2; shift; done\n"
         "echo \"{\\\"pid\\\": $$}\" > $ready.new && mv $ready.new $ready\n"
         "exec sleep 600\n";
}

class LocalClusterTest : public ::testing::Test {
 protected:
  LocalClusterTest() {
    fs::create_directories(root_ + "/bin");
    Install("sextant-storage-node", Script(""));
    Install("sextant-compute-node", Script(""));
    setenv("SEXTANT_BIN_DIR", (root_ + "/bin").c_str(), 1);
  }
  ~LocalClusterTest() override {
    if (const auto state = LoadState(dir()); state.ok()) KillNodes(*state, AllNames(*state));
    umount2(dir().c_str(), MNT_DETACH);  // if it was mounted
  }
  void Install(const std::string& name, const std::string& text) {
    const std::string path = root_ + "/bin/" + name;
    std::ofstream(path) << text;
    fs::permissions(path, fs::perms::owner_all);
  }
  std::string dir() const { return root_ + "/data"; }
  static std::vector<std::string> AllNames(const ClusterState& state) {
    return *ResolveTargets(state, {"all"});
  }
  static absl::StatusOr<LocalCluster> OpenOrCreate(const std::string& dir,
                                                   RequestedSettings settings = {}) {
    return LocalCluster::OpenOrCreate(dir, settings, [](const std::string&) {});
  }
  static int CountIn(const ClusterState& state, ProcessState wanted) {
    int count = 0;
    for (const NodeState& node : state.nodes) count += StateOf(node.process) == wanted;
    return count;
  }
  sextant::testing::TemporaryFolder folder_;
  const std::string root_ = folder_.path();
};

// A disk of its own for this folder, seen by this process alone; false: that takes root.
bool MountSmallDisk(const std::string& dir) {
  fs::create_directories(dir);
  return geteuid() == 0 && unshare(CLONE_NEWNS) == 0 &&
         mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0 &&
         mount("none", dir.c_str(), "tmpfs", 0, "size=256k") == 0;
}

TEST_F(LocalClusterTest, ANewClusterIsRefusedWhereThereIsNoRoom) {
  if (!MountSmallDisk(dir())) GTEST_SKIP() << "a disk of its own needs root";
  const absl::Status refused = OpenOrCreate(dir()).status();
  EXPECT_EQ(refused.code(), absl::StatusCode::kResourceExhausted) << refused;
  EXPECT_NE(refused.message().find("0.2 MiB free, each node keeps 64MiB in reserve"),
            std::string::npos)
      << refused;
  EXPECT_FALSE(fs::exists(StatePath(dir())));
}

TEST_F(LocalClusterTest, ItsStateIsWrittenOnAFullDisk) {
  if (!MountSmallDisk(dir())) GTEST_SKIP() << "a disk of its own needs root";
  ClusterState state = NewClusterState({});
  ASSERT_TRUE(SaveState(dir(), &state).ok());
  std::ofstream(dir() + "/filler") << std::string(1 << 20, 'x');
  state.is_volume_created = true;
  const absl::Status saved = SaveState(dir(), &state);
  ASSERT_TRUE(saved.ok()) << saved;
  const auto found = LoadState(dir());
  ASSERT_TRUE(found.ok()) << found.status();
  EXPECT_TRUE(found->is_volume_created);
}

TEST_F(LocalClusterTest, AStateThatOpensAndCannotBeReadIsAnError) {
  fs::create_directories(StatePath(dir()));
  EXPECT_EQ(LoadState(dir()).status().code(), absl::StatusCode::kInvalidArgument);
}

TEST_F(LocalClusterTest, StartsSevenProcessesAndStopsThem) {
  auto cluster = OpenOrCreate(dir());
  ASSERT_TRUE(cluster.ok()) << cluster.status();
  ASSERT_TRUE(cluster->Start(AllNames(cluster->state()), "", kGenerous).ok());
  EXPECT_EQ(CountIn(*LoadState(dir()), ProcessState::kRunning), 7);
  const auto outcomes = cluster->Stop(AllNames(cluster->state()), kGenerous);
  ASSERT_EQ(outcomes.size(), 7u);
  EXPECT_EQ(outcomes[0].node,
            "writer");  // first, so that no commit is under way without its quorum
  for (const NodeOutcome& outcome : outcomes) EXPECT_EQ(outcome.did, "stopped") << outcome.node;
  EXPECT_EQ(CountIn(*LoadState(dir()), ProcessState::kStopped), 7);
}

TEST_F(LocalClusterTest, RestartsOnlyWhatWasKilledOnTheSamePorts) {
  std::vector<NodeState> before;
  {
    auto cluster = OpenOrCreate(dir());
    ASSERT_TRUE(cluster.ok()) << cluster.status();
    ASSERT_TRUE(cluster->Start(AllNames(cluster->state()), "", kGenerous).ok());
    before = cluster->state().nodes;
    KillNodes(cluster->state(), *ResolveTargets(cluster->state(), {"az2", "writer"}));
    EXPECT_EQ(CountIn(cluster->state(), ProcessState::kStopped), 3);
  }
  auto cluster = OpenOrCreate(dir());
  ASSERT_TRUE(cluster.ok()) << cluster.status();
  ASSERT_TRUE(cluster->Start(AllNames(cluster->state()), "", kGenerous).ok());
  for (size_t i = 0; i < before.size(); ++i) {
    const NodeState& now = cluster->state().nodes[i];
    EXPECT_EQ(now.listen, before[i].listen);
    const bool was_killed = now.zone == "az2" || now.is_writer();
    EXPECT_EQ(now.process == before[i].process, !was_killed) << now.name;
  }
}

TEST_F(LocalClusterTest, PausesAZoneAndResumesIt) {
  auto cluster = OpenOrCreate(dir());
  ASSERT_TRUE(cluster.ok()) << cluster.status();
  ASSERT_TRUE(cluster->Start(AllNames(cluster->state()), "", kGenerous).ok());
  const auto zone = *ResolveTargets(cluster->state(), {"az3"});
  for (const auto& outcome : SignalNodes(cluster->state(), zone, ProcessState::kPaused))
    EXPECT_EQ(outcome.did, "paused");
  EXPECT_EQ(CountIn(cluster->state(), ProcessState::kPaused), 2);
  for (const auto& outcome : SignalNodes(cluster->state(), zone, ProcessState::kRunning))
    EXPECT_EQ(outcome.did, "resumed");
  EXPECT_EQ(CountIn(cluster->state(), ProcessState::kPaused), 0);
}

TEST_F(LocalClusterTest, ANodeThatEndsAtStartIsShownWithItsLog) {
  Install("sextant-compute-node", Script("echo no such quorum; exit 1\n"));
  auto cluster = OpenOrCreate(dir());
  ASSERT_TRUE(cluster.ok()) << cluster.status();
  const auto started = cluster->Start({"writer"}, "", kGenerous);
  ASSERT_FALSE(started.ok());
  EXPECT_NE(started.status().ToString().find("no such quorum"), std::string::npos);
}

TEST_F(LocalClusterTest, RefusesOtherSettings) {
  ASSERT_TRUE(OpenOrCreate(dir(), {.segment_bytes = 64 << 20}).ok());
  EXPECT_TRUE(OpenOrCreate(dir()).ok());
  EXPECT_TRUE(OpenOrCreate(dir(), {.segment_bytes = 64 << 20}).ok());
  const auto other = OpenOrCreate(dir(), {.segment_bytes = 32 << 20});
  EXPECT_TRUE(absl::IsInvalidArgument(other.status())) << other.status();
}

TEST_F(LocalClusterTest, RefusesAFolderOfSomethingElse) {
  fs::create_directories(dir());
  std::ofstream(dir() + "/letter.txt") << "dear";
  EXPECT_TRUE(absl::IsInvalidArgument(OpenOrCreate(dir()).status()));
  EXPECT_FALSE(fs::exists(dir() + "/cluster.json"));
}

TEST_F(LocalClusterTest, AFreshDiskIsAnEmptyFolder) {
  fs::create_directories(dir() + "/lost+found");
  EXPECT_TRUE(OpenOrCreate(dir()).ok());
}

TEST_F(LocalClusterTest, SaysThatAFolderIsSomebodyElses) {
  fs::permissions(root_, fs::perms::owner_all | fs::perms::others_exec);
  fs::create_directory(dir());
  fs::permissions(dir(), fs::perms::none);
  const bool is_root = geteuid() == 0;  // whom nobody refuses anything
  ASSERT_TRUE(!is_root || seteuid(65534) == 0);
  const absl::Status opened = OpenOrCreate(dir()).status(), loaded = LoadState(dir()).status();
  ASSERT_TRUE(!is_root || seteuid(0) == 0);
  fs::permissions(dir(), fs::perms::owner_all);
  for (const absl::Status& status : {opened, loaded}) {
    EXPECT_TRUE(absl::IsPermissionDenied(status)) << status;
    EXPECT_NE(status.ToString().find("folder of your own"), std::string::npos) << status;
  }
}

TEST_F(LocalClusterTest, ADamagedFileIsNamedWithItsLine) {
  ASSERT_TRUE(OpenOrCreate(dir()).ok());
  std::ofstream(StatePath(dir())) << "{\n  \"sextant_cluster\": 1,\n  \"se";
  const absl::Status status = LoadState(dir()).status();
  EXPECT_NE(status.ToString().find("damaged (line 3)"), std::string::npos) << status;
}

TEST_F(LocalClusterTest, RefusesASecondCommandMeanwhile) {
  const auto first = OpenOrCreate(dir());
  ASSERT_TRUE(first.ok());
  EXPECT_TRUE(absl::IsAborted(OpenOrCreate(dir()).status()));
}

TEST_F(LocalClusterTest, WithoutBinariesNothingIsTouched) {
  fs::remove(root_ + "/bin/sextant-storage-node");
  EXPECT_TRUE(absl::IsNotFound(OpenOrCreate(dir()).status()));
  EXPECT_FALSE(fs::exists(dir()));
}

// A process id means nothing after the machine has started anew, and another folder's nothing here.
TEST_F(LocalClusterTest, WithABadSettingNothingIsTouched) {
  const absl::Status status = OpenOrCreate(dir(), {.protection_groups = 100'000'000}).status();
  EXPECT_TRUE(absl::IsInvalidArgument(status)) << status;
  EXPECT_FALSE(fs::exists(dir()));
}

TEST_F(LocalClusterTest, OnlyProcessesOfThisFolderAndThisBootAreNamed) {
  auto cluster = OpenOrCreate(dir());
  ASSERT_TRUE(cluster.ok()) << cluster.status();
  ASSERT_TRUE(cluster->Start({"az1-a"}, "", kGenerous).ok());
  const ClusterState state = cluster->state();
  EXPECT_EQ(CountIn(*LoadState(dir()), ProcessState::kRunning), 1);

  fs::copy(dir(), root_ + "/copy", fs::copy_options::recursive);
  EXPECT_TRUE(LoadState(root_ + "/copy")->is_stopped());
  fs::create_directory_symlink(dir(), root_ + "/link");
  EXPECT_FALSE(LoadState(root_ + "/link")->is_stopped());

  ClusterState earlier = state;
  earlier.home.boot = "another";
  std::ofstream(StatePath(dir())) << StateToJson(earlier);
  EXPECT_TRUE(LoadState(dir())->is_stopped());
  std::ofstream(StatePath(dir())) << StateToJson(state);
}

TEST_F(LocalClusterTest, AFileWithoutAHomeOpensOnlyWhenItsNodesHaveStopped) {
  auto cluster = OpenOrCreate(dir());
  ASSERT_TRUE(cluster.ok()) << cluster.status();
  ASSERT_TRUE(cluster->Start({"az1-a"}, "", kGenerous).ok());
  ClusterState old = cluster->state();
  old.home = {};
  std::ofstream(StatePath(dir())) << StateToJson(old);
  EXPECT_THAT(LoadState(dir()).status().ToString(), ::testing::HasSubstr("has a release before"));
  KillNodes(old, {"az1-a"});
  const absl::StatusOr<ClusterState> stopped = LoadState(dir());
  ASSERT_TRUE(stopped.ok()) << stopped.status();
  EXPECT_TRUE(stopped->is_stopped());
}

TEST_F(LocalClusterTest, ProgramsThatAreTooOldAreRefused) {
  const auto check = [this](std::string_view of_storage) {
    Install("sextant-compute-node", Text("#!/bin/sh\necho sextant-compute-node ", kThisRelease));
    Install("sextant-storage-node", Text("#!/bin/sh\necho sextant-storage-node ", of_storage));
    return CheckReleaseOf(*FindBinaries()).ToString();
  };
  EXPECT_EQ(check(kOldestPeer), "OK");
  EXPECT_THAT(check("0.7.0"), ::testing::HasSubstr("sextant-storage-node has a release before"));
  EXPECT_THAT(check(""), ::testing::HasSubstr("is not a Sextant server"));
}

TEST_F(LocalClusterTest, ACopyGetsAddressesOfItsOwn) {
  ASSERT_TRUE(OpenOrCreate(dir()).ok());
  fs::copy(dir(), root_ + "/copy", fs::copy_options::recursive);
  auto copy = OpenOrCreate(root_ + "/copy");
  ASSERT_TRUE(copy.ok()) << copy.status();
  ASSERT_TRUE(copy->Start({"az1-a"}, "", kGenerous).ok());
  KillNodes(copy->state(), {"az1-a"});
  EXPECT_NE(copy->state().nodes[0].listen, LoadState(dir())->nodes[0].listen);
  EXPECT_EQ(copy->state().nodes[0].listen, LoadState(root_ + "/copy")->nodes[0].listen);
}

TEST(ClusterStateTest, SurvivesJson) {
  ClusterState state = NewClusterState({1 << 20, 8192, 3});
  state.nodes[2].process = {1234, 567890123456};
  state.nodes[6].listen = "127.83.12.7:20012";
  state.home = {"a folder", "a boot"};
  const auto read = StateFromJson(StateToJson(state));
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(read->settings, state.settings);
  EXPECT_EQ(read->nodes[2].process, state.nodes[2].process);
  EXPECT_EQ(read->nodes[6].listen, "127.83.12.7:20012");
  EXPECT_EQ(read->home, state.home);
  EXPECT_FALSE(StateFromJson("{}").ok());
  EXPECT_FALSE(StateFromJson("{\"sextant_cluster\": 2}").ok());
}

TEST(ClusterStateTest, ReadersKnowEachOtherAndAreNoZone) {
  ClusterState state = NewClusterState({.readers = 2});
  ASSERT_EQ(state.nodes.size(), 9u);
  for (NodeState& node : state.nodes) node.listen = "127.0.0.1:1";
  EXPECT_EQ(state.writer().name, "writer");
  EXPECT_EQ(state.ComputeAddresses().size(), 3u);
  EXPECT_EQ(state.StorageAddresses().size(), 6u);
  EXPECT_EQ(StateFromJson(StateToJson(state))->nodes[8].is_reader, true);
  EXPECT_EQ(ResolveTargets(state, {"reader-2", "writer"})->size(), 2u);
  EXPECT_FALSE(ResolveTargets(state, {""}).ok()) << "compute nodes are of no zone";
  const auto command =
      NodeLaunch({"storage", "compute"}, "dir", state, state.nodes[7], "", {}).command;
  const auto has = [&](const std::string& text) {
    return std::find(command.begin(), command.end(), text) != command.end();
  };
  EXPECT_EQ(command[0], "compute");
  EXPECT_TRUE(has("reader") && has("writer=127.0.0.1:1") && has("reader-1=127.0.0.1:1"));
  EXPECT_FALSE(has("--create-volume"));
}

TEST(ResolveTargetsTest, NodesZonesAndAll) {
  const ClusterState state = NewClusterState({});
  using Names = std::vector<std::string>;
  EXPECT_EQ(*ResolveTargets(state, {"writer", "az2", "az2-a"}),
            (Names{"az2-a", "az2-b", "writer"}));
  EXPECT_EQ(ResolveTargets(state, {"all"})->size(), 7u);
  EXPECT_TRUE(absl::IsInvalidArgument(ResolveTargets(state, {"az4"}).status()));
  const absl::Status no_zone =
      ResolveTargets(NewClusterState({.mode = "binlog"}), {"az2"}).status();
  EXPECT_EQ(no_zone.message(),
            "no node or zone called 'az2': there are source replica-1 replica-2 and all");
}

}  // namespace
}  // namespace sextant::cli

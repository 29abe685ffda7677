// A cluster is its folder: what happens when that is copied, moved or deleted, and to its ports.
#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <filesystem>
#include <vector>

#include "local-cluster/cluster_state.h"
#include "tests/support/command_testing.h"
#include "tests/support/live_folder.h"

namespace sextant::cli {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;

class FolderTest : public ClusterCommandTest {
 protected:
  ~FolderTest() override { In("copy", "cluster kill", "all"); }
  // The command on another folder beside the cluster's.
  Ran In(const std::string& folder, const std::string& verb, const std::string& arguments = "") {
    return Sextant(Text(verb, " --dir ", root_, "/", folder, " ", arguments));
  }
  void Copy() { testing::CopyLiveFolder(dir(), root_ + "/copy"); }
  static std::vector<ProcessId> ProcessesOf(const std::string& dir) {
    const absl::StatusOr<ClusterState> state = LoadState(dir);
    std::vector<ProcessId> processes;
    for (const NodeState& node : state->nodes) processes.push_back(node.process);
    return processes;
  }
};

TEST_F(FolderTest, ACopyLeavesTheOriginalAlone) {
  Json("cluster up", "--segment-size 16MiB");
  EXPECT_EQ(Run("sql", "-e 'create table t(a); insert into t values(1)'").exit_code, kExitOk);
  Copy();
  EXPECT_THAT(In("copy", "sql", "-e 'insert into t values(2)'").text, HasSubstr("is stopped"));
  EXPECT_THAT(In("copy", "cluster status").text, HasSubstr("is stopped"));
  EXPECT_NE(In("copy", "cluster pause", "all").exit_code, kExitOk);
  EXPECT_EQ(In("copy", "cluster down").exit_code, kExitOk);
  EXPECT_EQ(Run("sql", "-e 'select sum(a) from t'").text, "1\n");
}

TEST_F(FolderTest, ACopyComesUpAsAClusterOfItsOwn) {
  Json("cluster up", "--segment-size 16MiB");
  EXPECT_EQ(Run("sql", "-e 'create table t(a); insert into t values(1)'").exit_code, kExitOk);
  EXPECT_EQ(Run("cluster down").exit_code, kExitOk);
  Copy();
  const Ran up = In("copy", "cluster up");  // before the original: it must not take its ports
  EXPECT_EQ(up.exit_code, kExitOk) << up.text;
  Json("cluster up");
  EXPECT_EQ(In("copy", "sql", "-e 'insert into t values(10)'").exit_code, kExitOk);
  EXPECT_EQ(Run("sql", "-e 'insert into t values(100)'").exit_code, kExitOk);
  EXPECT_EQ(In("copy", "sql", "-e 'select sum(a) from t'").text, "11\n");
  EXPECT_EQ(Run("sql", "-e 'select sum(a) from t'").text, "101\n");
}

TEST_F(FolderTest, AMovedClusterGoesOnAndWritesNowhereElse) {
  const std::string endpoint = Json("cluster up", "--segment-size 16MiB")["endpoint"];
  EXPECT_EQ(Run("sql", "-e 'create table t(a)'").exit_code, kExitOk);
  fs::rename(dir(), root_ + "/copy");
  EXPECT_EQ(In("copy", "sql", "-e 'insert into t values(randomblob(1000000))'").exit_code, kExitOk);
  EXPECT_EQ(In("copy", "cluster kill", "az1-a").exit_code, kExitOk);
  EXPECT_EQ(In("copy", "cluster start", "az1-a").exit_code, kExitOk);
  EXPECT_EQ(In("copy", "cluster down").exit_code, kExitOk);
  EXPECT_FALSE(fs::exists(dir()));
  EXPECT_THAT(In("copy", "cluster up").text, HasSubstr(endpoint));
  EXPECT_EQ(In("copy", "sql", "-e 'select length(a) from t'").text, "1000000\n");
}

TEST_F(FolderTest, NodesEndWhenTheirFolderIsDeleted) {
  const ScopedFailover failover(Failover::kShipped);
  for (const char* settings : {"--segment-size 16MiB --readers 1", "--mode binlog --replicas 1"}) {
    Json("cluster up", settings);
    const std::vector<ProcessId> processes = ProcessesOf(dir());
    std::error_code ignored;  // a node may make a file meanwhile
    while (fs::exists(dir())) fs::remove_all(dir(), ignored);
    for (const ProcessId& process : processes) {
      EXPECT_TRUE(WaitForExit(process, absl::Seconds(60))) << process.pid;
    }
  }
}

TEST_F(FolderTest, AClusterThatCannotComeUpLeavesNoServers) {
  // A flag of the writer alone.
  const Ran up = Sextant(Text("cluster up --segment-size 16MiB --dir ", dir()),
                         "SEXTANT_PAGE_CACHE=nonsense ");
  EXPECT_EQ(up.exit_code, kExitUnavailable) << up.text;
  EXPECT_TRUE(LoadState(dir())->is_stopped());
}

// Holds a port of 127.0.0.1, as an outgoing connection may, or a program that looks for a free one.
class Rival {
 public:
  explicit Rival(const std::string& address) : fd_(socket(AF_INET, SOCK_STREAM, 0)) {
    sockaddr_in name{};
    name.sin_family = AF_INET;
    name.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    name.sin_port = htons(static_cast<uint16_t>(std::stoi(address.substr(address.rfind(':') + 1))));
    EXPECT_EQ(bind(fd_, reinterpret_cast<sockaddr*>(&name), sizeof name), 0) << address;
    EXPECT_EQ(listen(fd_, 1), 0) << address;
  }
  ~Rival() { close(fd_); }

 private:
  const int fd_;
};

TEST_F(FolderTest, ANodesPortsStayItsOwnWhileItIsDown) {
  Json("cluster up", "--segment-size 16MiB");
  EXPECT_EQ(Run("cluster kill", "az1-a writer").exit_code, kExitOk);
  const absl::StatusOr<ClusterState> state = LoadState(dir());
  const Rival storage(state->nodes[0].listen), metrics(state->nodes[0].metrics);
  const Rival writer(state->writer().listen);
  const Ran started = Run("cluster start", "az1-a writer");
  EXPECT_EQ(started.exit_code, kExitOk) << started.text;
  EXPECT_EQ(Run("sql", "-e 'select 1'").text, "1\n");
}

}  // namespace
}  // namespace sextant::cli

// SecureCluster: a writer, a reader and an edge with TLS and users. All checks share one.
#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/process/process.h"
#include "local-cluster/cluster_state.h"
#include "tests/integration/command.h"
#include "tests/integration/entrances/entrances.h"
#include "tests/support/temporary_folder.h"

namespace sextant::testing {

// The users.
inline constexpr char kAdmin[] = "ada", kWriter[] = "wes", kOtherWriter[] = "will",
                      kReader[] = "rita";
// A writer for each entrance, whom a check removes.
std::string DisposableUser(const Entrance& entrance);

// The limits that the nodes are started with.
inline constexpr int64_t kMiB = 1 << 20;
inline constexpr int64_t kSqlMemory = 384 * kMiB, kTempSpace = 16 * kMiB, kMaxSessions = 48;

class SecureCluster final : public ::testing::Environment {
 public:
  static SecureCluster& Get();

  void SetUp() override;
  void TearDown() override;
  // Restarts the compute nodes and the edge, which ends all sessions.
  void Restart();
  // Starts the nodes that are down, and waits until all serve.
  void Up();
  // The edge waits `patience_ms` for a node that takes a statement.
  void RestartEdge(int patience_ms = 10000);

  // Runs `sextant COMMAND` as `user`; empty: with the operator's certificate.
  CommandResult Sextant(const std::string& command, const std::string& user = "") const;
  Endpoint EndpointOf(const Entrance& entrance, const std::string& user) const;
  std::unique_ptr<Connection> Connect(const Entrance& entrance, const std::string& user) const {
    return entrance.protocol->connect(EndpointOf(entrance, user));
  }
  // Runs one statement as the admin at the writer.
  Answer Sql(const std::string& sql) const;
  // A gauge of the writer or the reader; -1: the node does not report it.
  int64_t Metric(Node node, const std::string& name) const;

 private:
  const cli::NodeState& StateOf(Node node) const;
  void AddUser(const std::string& name, const std::string& role);
  void StopEdge();
  void AwaitServing(Node node) const;

  TemporaryFolder folder_;
  const std::string dir_ = folder_.path() + "/cluster";
  cli::ClusterState state_;
  std::map<std::string, std::string> passwords_;
  std::vector<std::string> edge_addresses_;  // HTTP, MySQL
  cli::ProcessId edge_;
};

}  // namespace sextant::testing

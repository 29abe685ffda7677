// Restarts the servers or the machines of a cluster of agents one at a time, while it serves. The
// order is that of rolling_restart.h.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "agent/client/remote_cluster.h"

namespace sextant::cli {

class RemoteRestart {
 public:
  using Filter = std::function<bool(const fleet::ServerReport&)>;

  // `timeout`: for each node to catch up. `grace`: for a process to end before it is killed.
  RemoteRestart(fleet::RemoteCluster* cluster, absl::Duration timeout, absl::Duration grace)
      : cluster_(*cluster), timeout_(timeout), grace_(grace) {}

  // Waits until every machine lives, and every database has a writer and complete segments.
  absl::Status AwaitAllHealthy();
  // All of them, or those that `is_meant`.
  absl::Status RestartServers(const Filter& is_meant = nullptr);
  absl::Status RestartAgents();
  // `command` is run by the shell for each machine, whose name stands for {}.
  absl::Status RestartMachines(const std::string& command);

  // At once, whatever its role and the state of the others. Waits until it serves again.
  absl::Status RestartServer(const std::string& machine, const fleet::ServerReport& server,
                             bool discards_main = false);

 private:
  struct Server {
    std::string machine;
    fleet::ServerReport report;
  };

  static std::vector<Server> Copies(const std::vector<fleet::PlacedServer>& servers,
                                    const Filter& is_meant);
  std::vector<std::string> Databases() const;
  absl::Status RestartComputeNodes(const std::string& database, const Filter& is_meant);
  // Promotes a reader elsewhere for each writer on the machine, where there is one.
  absl::Status MoveWritersFrom(const std::string& machine);
  absl::Status AwaitNextStart(const fleet::MachineReport& before);

  fleet::RemoteCluster& cluster_;
  const absl::Duration timeout_, grace_;
};

}  // namespace sextant::cli

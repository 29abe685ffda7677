// AgentDeployment: a Deployment of local machines with agents.
//
// Its nodes come and go, so a thread keeps asking the agents where they are.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "agent/client/remote_cluster.h"
#include "common/run/periodic_task.h"
#include "fault/operations/deployment.h"

namespace sextant::fault {

class AgentDeployment final : public Deployment {
 public:
  using Deployment::Deployment;

  Words AllVolumesOf(const std::string& region) const override;
  Words On(const std::string& volume, Words command) const override;
  absl::Status FindNodes() override;
  bool IsDown(const std::string& region, const std::string& node) const override;
  absl::StatusOr<cli::ProcessId> ProcessOf(const std::string& region,
                                           const std::string& node) const override;
  // A server counts as ended if its agent has had to start it again.
  absl::Status CheckProcesses() const override;

  // What the agents have said last.
  fleet::FleetState fleet() const;
  std::string catalog_volume() const;
  // The machines that run, by zone.
  std::map<std::string, Words> MachinesByZone() const;
  Words StorageNodesOf(const std::string& machine) const;
  // Empty if no machine reports the node.
  std::string MachineOf(const std::string& node) const;

  // Returns when the new machine has joined. No machine may be down, unless it is removed.
  absl::Status AddMachine();
  // Returns when its agent has ended. It may be down.
  absl::Status RemoveMachine(const std::string& machine);
  // Kills one server, which its agent starts again.
  absl::Status Crash(const std::string& node);

 private:
  std::vector<Server> Servers() const override;
  bool IsMachineDown(const std::string& name) const { return IsEndExpected(NameIn(root(), name)); }
  std::string DataFolderOf(const std::string& region, const std::string& node) const override;
  std::string FolderOf(const std::string& machine) const { return Path(root() + "/" + machine); }
  std::string VolumeNamed(const std::string& database) const;
  // From any thread.
  absl::Status AskAgents();

  // By node and start of its agent, as agents count them.
  std::map<std::pair<std::string, uint64_t>, uint32_t> crashes_;
  std::mutex asking_mutex_;  // of agents_
  std::unique_ptr<fleet::RemoteCluster> agents_;
  mutable std::mutex fleet_mutex_;  // of fleet_
  fleet::FleetState fleet_;
  run::PeriodicTask watch_;
};

}  // namespace sextant::fault

// See agent_deployment.h.
#include "fault/operations/agent_deployment.h"

#include <algorithm>
#include <csignal>
#include <vector>

#include "agent/local/machine_processes.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/channel.h"
#include "sql/shard/shard_name.h"

namespace sextant::fault {
namespace {

constexpr absl::Duration kAskAgentsEvery = absl::Milliseconds(250);

cli::ClusterState NodesOfDatabase(const fleet::DatabaseRecord& database,
                                  const fleet::FleetState& known) {
  cli::ClusterState state;
  for (const fleet::PlacedServer& node : fleet::StorageNodesOf(known.catalog(), known.machines())) {
    state.nodes.push_back(
        {node.server->name(), node.machine->zone(), node.server->listen(), node.server->metrics()});
  }
  std::ranges::stable_sort(state.nodes, {}, &cli::NodeState::zone);
  for (const fleet::PlacedServer& node : fleet::ComputeNodesOf(database, known.machines())) {
    state.nodes.push_back({.name = node.server->name(),
                           .listen = node.server->listen(),
                           .metrics = node.server->metrics()});
  }
  if (database.name() != kMainDatabase) {
    state.database = cli::NamedDatabase{database.name(), VolumeId(database.volume())};
  }
  return state;
}

const fleet::MachineReport* MachineWithNode(const fleet::FleetState& known,
                                            const std::string& node) {
  const auto found = std::ranges::find_if(known.machines(), [&node](const auto& machine) {
    return std::ranges::count(machine.servers(), node, &fleet::ServerReport::name) > 0;
  });
  return found == known.machines().end() ? nullptr : &*found;
}

}  // namespace

std::string AgentDeployment::VolumeNamed(const std::string& database) const {
  return database == kMainDatabase ? root() : cli::DatabasePath(root(), database);
}

std::string AgentDeployment::catalog_volume() const { return VolumeNamed(kCatalogDatabase); }

Words AgentDeployment::AllVolumesOf(const std::string& region) const {
  return Joined(VolumesOf(region), {catalog_volume()});
}

Words AgentDeployment::On(const std::string& volume, Words command) const {
  return Joined(std::move(command), {"--dir", root(), "--database",
                                     volume == root() ? kMainDatabase : RegionName(volume)});
}

absl::Status AgentDeployment::AskAgents() {
  const std::lock_guard asking(asking_mutex_);
  RETURN_IF_ERROR(agents_->Refresh());
  const fleet::FleetState& known = agents_->state();
  for (const fleet::DatabaseRecord& database : known.catalog().databases()) {
    cli::ClusterState nodes = NodesOfDatabase(database, known);
    if (database.name() == kCatalogDatabase) {  // it has no users
      for (const std::string& address : nodes.ComputeAddresses()) rpc::UseLoginAt(address, "");
    }
    SetState(VolumeNamed(database.name()), std::move(nodes));
  }
  const std::lock_guard lock(fleet_mutex_);
  fleet_ = known;
  return absl::OkStatus();
}

absl::Status AgentDeployment::FindNodes() {
  if (agents_ == nullptr) {
    ASSIGN_OR_RETURN(v1::KnownCluster known, fleet::ReadKnownCluster(Path(root())));
    agents_ = std::make_unique<fleet::RemoteCluster>(std::move(known), /*dir=*/"");
    watch_.Start("ask-agents", [this] {
      AskAgents().IgnoreError();  // all may be down
      return kAskAgentsEvery;
    });
  }
  RETURN_IF_ERROR(Await([this]() -> absl::Status {
    RETURN_IF_ERROR(AskAgents());
    const bool is_known =
        std::ranges::count(fleet().catalog().databases(), std::string(kRawDatabase),
                           &fleet::DatabaseRecord::name) > 0;
    return is_known || !plan().has_records ? absl::OkStatus()
                                           : absl::UnavailableError("there is no raw database");
  }));
  const fleet::FleetState known = fleet();
  Words shards;
  for (const fleet::DatabaseRecord& database : known.catalog().databases()) {
    if (shard::IsShardName(database.name())) shards.push_back(VolumeNamed(database.name()));
  }
  SetShards(std::move(shards));
  return absl::OkStatus();
}

fleet::FleetState AgentDeployment::fleet() const {
  const std::lock_guard lock(fleet_mutex_);
  return fleet_;
}

std::map<std::string, Words> AgentDeployment::MachinesByZone() const {
  const fleet::FleetState known = fleet();
  std::map<std::string, Words> zones;
  for (const fleet::MachineRecord& machine : known.catalog().machines()) {
    if (!IsMachineDown(machine.name())) zones[machine.zone()].push_back(machine.name());
  }
  return zones;
}

Words AgentDeployment::StorageNodesOf(const std::string& machine) const {
  return Nodes(root(), [&](const cli::NodeState& node) {
    return !node.is_compute() && MachineOf(node.name) == machine;
  });
}

std::string AgentDeployment::MachineOf(const std::string& node) const {
  const std::lock_guard lock(fleet_mutex_);
  const fleet::MachineReport* const machine = MachineWithNode(fleet_, node);
  return machine == nullptr ? "" : machine->name();
}

bool AgentDeployment::IsDown(const std::string& /*region*/, const std::string& node) const {
  return IsMachineDown(MachineOf(node));
}

absl::StatusOr<cli::ProcessId> AgentDeployment::ProcessOf(const std::string& /*region*/,
                                                          const std::string& node) const {
  const cli::ProcessId process =
      cli::FindProcess(cli::ProcessesOfMachines(Path(root())), MachineOf(node), node);
  if (process.pid == 0) return absl::NotFoundError(Text(node, " does not run"));
  return process;
}

std::string AgentDeployment::DataFolderOf(const std::string& /*region*/,
                                          const std::string& node) const {
  const std::string machine = MachineOf(node);
  return machine.empty() ? FolderOf(node) : cli::DataPath(FolderOf(machine), node);
}

std::vector<Harness::Server> AgentDeployment::Servers() const {
  std::vector<cli::MachineProcess> processes = cli::ProcessesOfMachines(Path(root()));
  const fleet::FleetState known = fleet();
  for (const fleet::MachineReport& machine : known.machines()) {
    if (cli::FindProcess(processes, machine.name(), cli::kAgentName).pid != 0) continue;
    processes.push_back({{}, machine.name(), cli::kAgentName});
  }
  std::vector<Server> servers;
  for (const auto& [process, machine, node] : processes) {
    // An agent starts and stops the other servers as it sees fit.
    servers.push_back({NameIn(root(), machine),
                       cli::ValueOfFlag(cli::CommandOf(process.pid), "--listen"), FolderOf(machine),
                       node, process, /*must_run=*/node == cli::kAgentName});
  }
  return servers;
}

absl::Status AgentDeployment::CheckProcesses() const {
  for (const cli::MachineProcess& process : cli::ProcessesOfMachines(Path(root()))) {
    if (!IsMachineDown(process.machine)) continue;
    return absl::InternalError(Text(process.machine, " is down, but its ", process.node, " runs"));
  }
  const fleet::FleetState known = fleet();
  for (const fleet::MachineReport& machine : known.machines()) {
    if (IsMachineDown(machine.name())) continue;
    for (const fleet::ServerReport& server : machine.servers()) {
      const auto killed = crashes_.find({server.name(), machine.start()});
      if (server.crashes() <= (killed == crashes_.end() ? 0 : killed->second)) continue;
      return absl::InternalError(Text(machine.name(), "/", server.name(), " has ended:\n",
                                      cli::LogTail(FolderOf(machine.name()), server.name())));
    }
  }
  return Harness::CheckProcesses();
}

absl::Status AgentDeployment::AddMachine() {
  ASSIGN_OR_RETURN(const cli::MachineList list, cli::LoadMachineList(Path(root())));
  RETURN_IF_ERROR(sextant().Run(
      {"cluster", "up", "--machines", Text(list.machines.size() + 1), "--dir", root()}));
  const std::string added = Text("m", list.machines.size() + 1);
  return Await([&] {
    return StorageNodesOf(added).empty() ? absl::UnavailableError(Text(added, " has not joined"))
                                         : absl::OkStatus();
  });
}

absl::Status AgentDeployment::RemoveMachine(const std::string& machine) {
  RETURN_IF_ERROR(sextant().Run({"node", "remove", machine, "--dir", root()}));
  for (const cli::MachineProcess& process : cli::ProcessesOfMachines(Path(root()))) {
    if (process.machine != machine || cli::WaitForExit(process.id, timeout())) continue;
    return absl::InternalError(Text(machine, " was removed, but its ", process.node, " runs"));
  }
  ExpectEnd(NameIn(root(), machine));
  return absl::OkStatus();
}

absl::Status AgentDeployment::Crash(const std::string& node) {
  RETURN_IF_ERROR(AskAgents());
  const fleet::FleetState known = fleet();
  const fleet::MachineReport* const machine = MachineWithNode(known, node);
  if (machine == nullptr) return absl::NotFoundError(Text("no machine reports ", node));
  const cli::ProcessId process =
      cli::FindProcess(cli::ProcessesOfMachines(Path(root())), machine->name(), node);
  RETURN_IF_ERROR(cli::Signal(process, SIGKILL));
  ++crashes_[{node, machine->start()}];
  cli::WaitForExit(process, timeout());
  return absl::OkStatus();
}

}  // namespace sextant::fault

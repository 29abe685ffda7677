// See machine_operations.h.
#include "fault/operations/machine_operations.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/str_join.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/status_wire.h"
#include "fault/load/clock.h"
#include "fault/scenario/draw.h"

namespace sextant::fault {
namespace {

Words ZonesWith(const std::map<std::string, Words>& machines, size_t least) {
  Words zones;
  for (const auto& [zone, in_zone] : machines) {
    if (in_zone.size() >= least) zones.push_back(zone);
  }
  return zones;
}

// By the word of the writer, not of the controller.
absl::Status CheckHoldNothing(const Words& nodes, const std::string& volume,
                              const v1::ComputeStatus& leader) {
  for (const v1::PgProgress& pg : leader.pgs()) {
    for (const v1::MemberProgress& member : pg.members()) {
      if (std::ranges::count(nodes, member.node()) == 0) continue;
      return absl::InternalError(
          Text(member.node(), " is still a member of pg ", pg.pg(), " of ", volume));
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status MachineOperations::Run(const Words& command) {
  return deployment_.sextant().Run(Joined(command, {"--dir", deployment_.root()}));
}

absl::Status MachineOperations::KillLeader(const std::string& volume, Prng* prng) {
  ASSIGN_OR_RETURN(const v1::ComputeStatus leader, deployment_.AwaitLeader(volume));
  RETURN_IF_ERROR(backups_.MarkPoint());
  if (!zone_machines_.empty() || prng->OneIn(2)) return deployment_.Crash(leader.node());
  const Words machine = {deployment_.MachineOf(leader.node())};
  RETURN_IF_ERROR(deployment_.Kill(deployment_.root(), machine));
  RETURN_IF_ERROR(deployment_.AwaitLeader(volume).status());
  RETURN_IF_ERROR(nodes_.AwaitCommits());
  RETURN_IF_ERROR(deployment_.Start(deployment_.root(), machine));
  return RebuildLostSegments();
}

absl::Status MachineOperations::KillReader(const std::string& volume) {
  return deployment_.Await([&]() -> absl::Status {
    ASSIGN_OR_RETURN(const v1::ComputeStatus leader, deployment_.Leader(volume));
    const Words readers = deployment_.Nodes(volume, [&](const cli::NodeState& node) {
      return node.is_compute() && node.name != leader.node() &&
             !deployment_.IsDown(volume, node.name);
    });
    return readers.empty() ? absl::UnavailableError(Text(volume, " has no reader that runs"))
                           : deployment_.Crash(readers.front());
  });
}

absl::Status MachineOperations::KillZone(Prng* prng) {
  const std::map<std::string, Words> machines = deployment_.MachinesByZone();
  zone_machines_ = machines.at(PickOf(ZonesWith(machines, 1), prng));
  return deployment_.Kill(deployment_.root(), zone_machines_);
}

absl::Status MachineOperations::StartZone() {
  RETURN_IF_ERROR(deployment_.Start(deployment_.root(), std::exchange(zone_machines_, {})));
  return RebuildLostSegments();
}

absl::Status MachineOperations::CutOffZone(Prng* prng) {
  const std::map<std::string, Words> machines = deployment_.MachinesByZone();
  std::string zone = PickOf(ZonesWith(machines, 1), prng);
  if (!prng->OneIn(3)) {
    ASSIGN_OR_RETURN(const v1::ComputeStatus leader, deployment_.AwaitLeader(deployment_.root()));
    for (const auto& [name, in_zone] : machines) {
      if (std::ranges::count(in_zone, deployment_.MachineOf(leader.node())) > 0) zone = name;
    }
  }
  RETURN_IF_ERROR(nodes_.CutOff(zone, machines.at(zone)));
  return RebuildLostSegments();
}

// The controller may move a segment meanwhile, so a refusal counts only if the segment stays lost.
absl::Status MachineOperations::RebuildLostSegments() {
  return deployment_.Await([this]() -> absl::Status {
    absl::Status lacking;
    for (const std::string& volume : deployment_.AllVolumesOf(deployment_.root())) {
      ASSIGN_OR_RETURN(const v1::ComputeStatus leader, deployment_.Leader(volume));
      for (const v1::PgProgress& pg : leader.pgs()) {
        for (const v1::MemberProgress& member : pg.members()) {
          const std::string& node = member.node();
          if (rpc::StateOf(member) == MemberState::kStreaming) continue;
          if (rpc::StateOf(member) == MemberState::kLost) {
            lacking.Update(deployment_.sextant().Run(deployment_.On(
                volume,
                {"segment", "replace", "--pg", Text(pg.pg()), "--from", node, "--to", node})));
          }
          lacking.Update(absl::UnavailableError(
              Text(volume, ": pg ", pg.pg(), " on ", node, " is ", member.state())));
        }
      }
    }
    return lacking;
  });
}

absl::Status MachineOperations::LoseDisk(Prng* prng) {
  const std::string root = deployment_.root();
  const std::map<std::string, Words> machines = deployment_.MachinesByZone();
  const std::string machine = PickOf(machines.at(PickOf(ZonesWith(machines, 1), prng)), prng);
  const std::string node = PickOf(deployment_.StorageNodesOf(machine), prng);
  RETURN_IF_ERROR(deployment_.Kill(root, {machine}));
  RETURN_IF_ERROR(deployment_.Wipe(root, {prng->OneIn(2) ? machine : node}));
  RETURN_IF_ERROR(nodes_.AwaitCommits());
  RETURN_IF_ERROR(deployment_.Start(root, {machine}));
  return RebuildLostSegments();
}

absl::Status MachineOperations::Repair(Prng* prng) {
  const std::string root = deployment_.root();
  RETURN_IF_ERROR(AwaitSettled());  // a group that is changing may count on more nodes
  ASSIGN_OR_RETURN(const v1::ComputeStatus leader, deployment_.AwaitLeader(root));
  const std::map<std::string, Words> machines = deployment_.MachinesByZone();
  const Words zones = PickSome(ZonesWith(machines, 1), 2, prng);
  Words others;
  for (const v1::MemberProgress& member : leader.pgs(0).members()) {
    if (member.zone() == zones[1]) others.push_back(member.node());
  }
  Words lost = {PickOf(others, prng)};
  const Words beside = {deployment_.MachineOf(lost.front())};
  const Words& zone = machines.at(zones[0]);
  for (const std::string& machine : zone) lost = Joined(lost, deployment_.StorageNodesOf(machine));
  const Nanos before = MonotonicNow();
  RETURN_IF_ERROR(deployment_.Kill(root, Joined(zone, beside)));
  RETURN_IF_ERROR(deployment_.Wipe(root, lost));
  RETURN_IF_ERROR(deployment_.Start(root, Joined(zone, beside)));
  RETURN_IF_ERROR(AwaitProcesses());
  // An export of shards needs their writers.
  const std::string file = deployment_.plan().has_shards() ? "" : copies_.NewFile();
  if (!file.empty()) RETURN_IF_ERROR(Run({"volume", "export", file}));
  for (const std::string& volume : deployment_.AllVolumesOf(root)) {
    RETURN_IF_ERROR(deployment_.sextant().Run(
        deployment_.On(volume, {"volume", "repair", "--lost", absl::StrJoin(lost, ",")})));
  }
  if (file.empty()) return absl::OkStatus();
  return copies_.Add(file, {.name = "an export from three copies", .complete_at = before});
}

absl::Status MachineOperations::AwaitProcesses() {
  return deployment_.Await([this]() -> absl::Status {
    for (const std::string& volume : deployment_.AllVolumesOf(deployment_.root())) {
      const cli::ClusterState state = deployment_.state(volume);
      for (const auto& node : admin::AskStorageNodes(state.StorageAddresses())) {
        RETURN_IF_ERROR(node.status());
      }
      for (const auto& node : admin::AskRoles(state.ComputeAddresses())) {
        RETURN_IF_ERROR(node.status());
      }
    }
    return absl::OkStatus();
  });
}

absl::StatusOr<std::string> MachineOperations::PickDispensable(Prng* prng) {
  if (ZonesWith(deployment_.MachinesByZone(), 2).empty()) RETURN_IF_ERROR(Join());
  const std::map<std::string, Words> machines = deployment_.MachinesByZone();
  return PickOf(machines.at(PickOf(ZonesWith(machines, 2), prng)), prng);
}

absl::Status MachineOperations::BeginDrain(const std::string& name, Prng* prng) {
  RETURN_IF_ERROR(backups_.MarkPoint());
  RETURN_IF_ERROR(Run({"node", "drain", name}));
  RETURN_IF_ERROR(nodes_.AwaitCommits());
  if (prng->OneIn(3)) return absl::OkStatus();
  // The controller is the agent beside the catalog's writer.
  const std::string volume = PickOf(deployment_.AllVolumesOf(deployment_.root()), prng);
  return deployment_.Await([&]() -> absl::Status {
    ASSIGN_OR_RETURN(const v1::ComputeStatus leader, deployment_.Leader(volume));
    return deployment_.Crash(leader.node());
  });
}

absl::Status MachineOperations::FinishDrain(const std::string& name, const Words& nodes) {
  RETURN_IF_ERROR(Run({"node", "drain", name, "--wait"}));
  for (const std::string& volume : deployment_.AllVolumesOf(deployment_.root())) {
    ASSIGN_OR_RETURN(const v1::ComputeStatus leader, deployment_.AwaitLeader(volume));
    RETURN_IF_ERROR(CheckHoldNothing(nodes, volume, leader));
  }
  return absl::OkStatus();
}

absl::Status MachineOperations::DrainAndUndo(Prng* prng) {
  ASSIGN_OR_RETURN(std::string name, PickDispensable(prng));
  Words nodes = deployment_.StorageNodesOf(name);
  if (prng->OneIn(3)) {
    name = PickOf(nodes, prng);
    nodes = {name};
  }
  RETURN_IF_ERROR(BeginDrain(name, prng));
  if (prng->OneIn(3)) RETURN_IF_ERROR(FinishDrain(name, nodes));
  return Run({"node", "drain", name, "--undo"});
}

absl::Status MachineOperations::DrainAndRemove(Prng* prng) {
  ASSIGN_OR_RETURN(const std::string machine, PickDispensable(prng));
  RETURN_IF_ERROR(BeginDrain(machine, prng));
  RETURN_IF_ERROR(FinishDrain(machine, deployment_.StorageNodesOf(machine)));
  return deployment_.RemoveMachine(machine);
}

absl::Status MachineOperations::LoseAndReplace(Prng* prng) {
  const std::string root = deployment_.root();
  ASSIGN_OR_RETURN(const std::string machine, PickDispensable(prng));
  RETURN_IF_ERROR(AwaitSettled());  // so that a new machine has its share
  const Words nodes = deployment_.StorageNodesOf(machine);
  RETURN_IF_ERROR(backups_.MarkPoint());
  RETURN_IF_ERROR(Run({"fleet", "set", "--replace-after-s", "2"}));
  RETURN_IF_ERROR(deployment_.Kill(root, {machine}));
  for (const std::string& volume : deployment_.AllVolumesOf(root)) {
    RETURN_IF_ERROR(deployment_.Await([&]() -> absl::Status {
      ASSIGN_OR_RETURN(const v1::ComputeStatus leader, deployment_.Leader(volume));
      return CheckHoldNothing(nodes, volume, leader);
    }));
  }
  RETURN_IF_ERROR(Run({"fleet", "set", "--replace-after-s", "600"}));
  return prng->OneIn(2) ? deployment_.RemoveMachine(machine) : deployment_.Start(root, {machine});
}

absl::Status MachineOperations::AwaitSettled() {
  return deployment_.Await([this]() -> absl::Status {
    const fleet::FleetState known = deployment_.fleet();
    const v1::PlacementReport* const report = fleet::PlacementOf(known);
    if (report == nullptr || fleet::IsNewer(known.stamp(), report->stamp())) {
      return absl::UnavailableError("no controller has reported on the newest catalog");
    }
    if (report->moves_left() == 0 && report->at_risk().empty() && report->unobserved().empty()) {
      return absl::OkStatus();
    }
    return absl::UnavailableError(Text("placement does not settle: ", report->ShortDebugString()));
  });
}

}  // namespace sextant::fault

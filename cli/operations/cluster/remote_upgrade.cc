// ProgramChange for a cluster of agents.
#include <algorithm>
#include <cctype>
#include <iostream>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/str_replace.h"
#include "absl/time/clock.h"
#include "agent/client/agent_calls.h"
#include "agent/client/held_lock.h"
#include "agent/core/records.h"
#include "agent/core/reports.h"
#include "cli/operations/cluster/remote.h"
#include "cli/operations/cluster/rolling_restart.h"
#include "cli/operations/cluster/upgrade.h"
#include "common/base/message_parts.h"
#include "common/base/release.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/process/system_command.h"
#include "common/rpc/status_wire.h"

namespace sextant::cli {
namespace {

// A dead machine is left out, so that the others can finish its replacement. The upgrade then stops
// until that machine is removed.
fleet::Reports LiveMachines(const fleet::RemoteCluster& cluster) {
  fleet::Reports machines = cluster.Members();
  fleet::EraseIf(&machines, [](const auto& machine) { return !fleet::IsLive(machine); });
  return machines;
}

// Each agent checks its own copy of the programs. Returns what the first one has.
absl::StatusOr<v1::Programs> CheckProgramsOfMachines(const fleet::RemoteCluster& cluster,
                                                     v1::UseProgramsRequest request) {
  request.set_only_checks(true);
  std::optional<v1::Programs> first;
  const fleet::Reports machines = LiveMachines(cluster);
  for (const fleet::MachineReport& machine : machines) {
    const absl::StatusOr<v1::Programs> programs = fleet::UsePrograms(machine.address(), request);
    RETURN_IF_ERROR(ErrorAbout(machine.name(), programs.status()));
    if (!first.has_value()) first = *programs;
    if (programs->version() == first->version()) continue;
    return absl::FailedPreconditionError(Text(machine.name(), " has version ", programs->version(),
                                              " in ", programs->folder(), ", and ",
                                              machines[0].name(), " has ", first->version(),
                                              ": install the same release on all machines first"));
  }
  if (!first.has_value()) return absl::UnavailableError("no machine is known");
  RETURN_IF_ERROR(CheckRelease(first->folder(), first->version()));
  return *std::move(first);
}

// A machine's name becomes part of a shell's command, and a report may hold anything.
bool IsPlainName(const std::string& name) {
  return std::ranges::all_of(name,
                             [](unsigned char c) { return std::isalnum(c) != 0 || c == '-'; });
}

absl::Status AwaitNextStart(fleet::RemoteCluster* cluster, const fleet::MachineReport& before,
                            absl::Duration timeout) {
  const auto has_started = [&]() -> absl::Status {
    const fleet::MachineReport* const now = fleet::FindNamed(cluster->machines(), before.name());
    const auto serves = [](const fleet::ServerReport& server) {
      return server.state() == fleet::ServerReport::SERVING;
    };
    if (now != nullptr && now->start() > before.start() && fleet::IsLive(*now) &&
        std::ranges::all_of(now->servers(), serves)) {
      return absl::OkStatus();
    }
    return absl::UnavailableError(Text(before.name(), " has not come back with all its nodes yet"));
  };
  return cluster->Await(absl::Now() + timeout, has_started, ReportWaits());
}

absl::Status RestartAgents(fleet::RemoteCluster* cluster, absl::Duration timeout) {
  for (const fleet::MachineReport& machine : cluster->Members()) {
    std::cerr << "restarting the agent of " << machine.name() << "\n";
    // The agent may end before its answer has left.
    const absl::Status asked = fleet::Restart(machine.address(), {});
    if (!absl::IsUnavailable(asked)) RETURN_IF_ERROR(asked);
    RETURN_IF_ERROR(AwaitNextStart(cluster, machine, timeout));
  }
  return absl::OkStatus();
}

// Promotes a reader elsewhere for each writer on the machine, where there is one.
absl::Status MoveWritersFrom(const fleet::RemoteCluster& cluster, const std::string& machine,
                             absl::Duration timeout) {
  for (const fleet::DatabaseRecord& database : cluster.catalog().databases()) {
    std::vector<fleet::PlacedServer> nodes = fleet::ComputeNodesOf(database, cluster.machines());
    if (!fleet::HasVolume(database) || nodes.empty()) continue;
    ASSIGN_OR_RETURN(const WriterAnswer leader, AwaitLeader(fleet::AddressesOf(nodes), timeout));
    std::erase_if(nodes, [&](const auto& node) { return node.machine->name() == machine; });
    const std::vector<std::string> others = fleet::AddressesOf(nodes);
    if (rpc::RoleOf(leader.status) != RoleKind::kWriter ||
        std::ranges::count(others, leader.address) > 0) {
      continue;
    }
    RETURN_IF_ERROR(ErrorAbout(database.name(), PromoteReader(others, RoleKind::kWriter, timeout)));
  }
  return absl::OkStatus();
}

std::vector<RestartUnit> UnitsOf(const fleet::Reports& machines) {
  std::vector<RestartUnit> units;
  for (const fleet::MachineReport& machine : machines) {
    RestartUnit& unit = units.emplace_back();
    for (const fleet::ServerReport& server : machine.servers()) unit.insert(server.name());
  }
  return units;
}

// The shell runs `command` for each machine, whose name stands for {}.
absl::Status RestartMachines(fleet::RemoteCluster* cluster, Cluster& servers,
                             const std::string& command, absl::Duration timeout) {
  fleet::Reports machines = cluster->Members();
  while (true) {
    ASSIGN_OR_RETURN(const size_t next, AwaitTurn(servers, UnitsOf(machines), timeout));
    if (machines.empty()) return absl::OkStatus();
    const fleet::MachineReport machine = machines[static_cast<int>(next)];
    machines.erase(machines.begin() + static_cast<int>(next));
    if (!IsPlainName(machine.name())) {
      return absl::FailedPreconditionError(Text("'", machine.name(), "' is not a machine's name"));
    }
    RETURN_IF_ERROR(MoveWritersFrom(*cluster, machine.name(), timeout));
    const std::string line = absl::StrReplaceAll(command, {{"{}", machine.name()}});
    std::cerr << "running: " << line << "\n";
    ASSIGN_OR_RETURN(const auto shell, SystemCommand::Start(line, SystemCommand::Pipe::kNone));
    if (const int exit_code = shell->Wait(); exit_code != 0) {
      return absl::FailedPreconditionError(Text("`", line, "` has failed with ", exit_code));
    }
    RETURN_IF_ERROR(AwaitNextStart(cluster, machine, timeout));
  }
}

class ChangeOfAgents final : public ProgramChange {
 public:
  // `cluster` lives as long as `servers`.
  ChangeOfAgents(fleet::RemoteCluster* cluster, std::unique_ptr<Cluster> servers,
                 std::unique_ptr<fleet::HeldLock> lock, UpgradeFlags flags)
      : cluster_(*cluster),
        servers_(std::move(servers)),
        lock_(std::move(lock)),
        flags_(std::move(flags)) {
    request_.set_folder(flags_.folder());
    request_.set_is_back(flags_.is_back);
  }

  absl::StatusOr<std::vector<ProgramComparison>> Compare() override {
    // The programs in a new container cannot be asked before it runs.
    if (!flags_.restart_with.empty()) return std::vector<ProgramComparison>();
    ASSIGN_OR_RETURN(const v1::Programs programs, CheckProgramsOfMachines(cluster_, request_));
    version_ = programs.version();
    return std::vector{ProgramComparison{
        .folder = programs.folder(),
        .has = FeatureSet(programs.features().begin(), programs.features().end())}};
  }

  std::string NameOfTarget() const override { return "version " + version_; }

  absl::StatusOr<Upgraded> Apply() override {
    if (!flags_.restart_with.empty()) {
      RETURN_IF_ERROR(
          WithHint(RestartMachines(&cluster_, *servers_, flags_.restart_with, flags_.timeout()),
                   "run it again to restart all machines again"));
      return Upgraded{
          .summary = "every machine was restarted: `sextant node list` shows their versions\n"};
    }
    const std::string hint = flags_.is_back
                                 ? "run it with --to and the folder of the programs to continue"
                                 : "run it again to continue";
    RETURN_IF_ERROR(WithHint(ChangePrograms(), hint));
    return Upgraded{.summary = Text("every node runs version ", version_, "\n")};
  }

 private:
  absl::Status ChangePrograms() {
    for (const fleet::MachineReport& machine : LiveMachines(cluster_)) {
      RETURN_IF_ERROR(fleet::UsePrograms(machine.address(), request_).status());
    }
    RETURN_IF_ERROR(RestartServersInTurn(*servers_, flags_.restart()));
    return RestartAgents(&cluster_, flags_.timeout());
  }

  fleet::RemoteCluster& cluster_;
  const std::unique_ptr<Cluster> servers_;
  const std::unique_ptr<fleet::HeldLock> lock_;
  const UpgradeFlags flags_;
  v1::UseProgramsRequest request_;
  std::string version_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<ProgramChange>> LockUpgradeOfAgents(const GlobalOptions& options,
                                                                   const UpgradeFlags& flags) {
  ASSIGN_OR_RETURN(fleet::RemoteCluster* const cluster, NeedAgents(options));
  for (const fleet::MachineReport& machine : LiveMachines(*cluster)) {
    RETURN_IF_ERROR(CheckRelease(machine.name(), machine.version()));
  }
  ASSIGN_OR_RETURN(auto lock, fleet::HeldLock::Take(*cluster, "cluster upgrade"));
  std::unique_ptr<Cluster> servers = ClusterOfAgents(options);
  const std::vector<ClusterServer> nodes = servers->Servers(fleet::ServerReport::STORAGE, "");
  RETURN_IF_ERROR(AwaitTurn(*servers, EachAlone(nodes), flags.timeout()).status());
  return std::make_unique<ChangeOfAgents>(cluster, std::move(servers), std::move(lock), flags);
}

}  // namespace sextant::cli

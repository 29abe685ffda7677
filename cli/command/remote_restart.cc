// See remote_restart.h.
#include "cli/command/remote_restart.h"

#include <algorithm>
#include <iostream>

#include "absl/strings/str_replace.h"
#include "absl/time/clock.h"
#include "agent/client/agent_calls.h"
#include "agent/core/records.h"
#include "cli/command/remote.h"
#include "cli/command/rolling_restart.h"
#include "client/admin/status_client.h"
#include "common/base/message_parts.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/process/system_command.h"
#include "common/rpc/status_wire.h"

namespace sextant::cli {
namespace {

// Its name becomes part of a shell's command, and a report may hold anything.
bool IsPlainName(const std::string& name) {
  return std::ranges::all_of(name,
                             [](unsigned char c) { return std::isalnum(c) != 0 || c == '-'; });
}

}  // namespace

std::vector<RemoteRestart::Server> RemoteRestart::Copies(
    const std::vector<fleet::PlacedServer>& servers, const Filter& is_meant) {
  std::vector<Server> copies;
  for (const fleet::PlacedServer& each : servers) {
    if (is_meant == nullptr || is_meant(*each.server)) {
      copies.push_back({each.machine->name(), *each.server});
    }
  }
  return copies;
}

std::vector<std::string> RemoteRestart::Databases() const {
  std::vector<std::string> names;
  for (const fleet::DatabaseRecord& database : cluster_.catalog().databases()) {
    if (fleet::HasVolume(database)) names.push_back(database.name());
  }
  return names;
}

absl::Status RemoteRestart::AwaitAllHealthy() {
  const auto all_live = [this]() -> absl::Status {
    for (const fleet::MachineReport& machine : cluster_.Members()) {
      const auto held = std::ranges::find_if(machine.servers(), &fleet::ServerReport::is_held);
      if (held != machine.servers().end()) {
        return absl::FailedPreconditionError(Text(held->name(), ": ", held->trouble()));
      }
      if (fleet::IsLive(machine)) continue;
      return absl::UnavailableError(
          Text(machine.name(), " does not answer: start it, or run `sextant node remove`"));
    }
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(cluster_.Await(absl::Now() + timeout_, all_live, ReportWaits()));
  for (const std::string& name : Databases()) {
    RETURN_IF_ERROR(AwaitDatabase(&cluster_, name, absl::Now() + timeout_));
    ASSIGN_OR_RETURN(const std::vector<std::string> nodes, cluster_.EndpointsOf(name));
    const absl::Status refusal = admin::FirstRefusal(admin::AskEach(nodes));
    if (admin::IsLoginRejected(refusal)) {
      return absl::PermissionDeniedError(
          Text("this needs an admin's login for ", name, ", in logins/", name,
               " of the folder that --dir names: ", refusal.message()));
    }
    RETURN_IF_ERROR(ErrorAbout(name, AwaitHealthy(nodes, timeout_).status()));
  }
  return absl::OkStatus();
}

absl::Status RemoteRestart::RestartServer(const std::string& machine,
                                          const fleet::ServerReport& server, bool discards_main) {
  std::cerr << "restarting " << server.name() << " on " << machine << "\n";
  v1::RestartRequest request;
  request.set_server(server.name());
  request.set_volume(server.volume());
  request.set_pid(server.pid());
  request.set_discards_main(discards_main);
  request.set_grace_ms(static_cast<uint32_t>(absl::ToInt64Milliseconds(grace_)));
  const fleet::MachineReport* const agent = fleet::FindNamed(cluster_.machines(), machine);
  if (agent == nullptr) return absl::AbortedError(Text(machine, " was removed meanwhile"));
  RETURN_IF_ERROR(fleet::Restart(agent->address(), request));
  const auto serves_again = [&]() -> absl::Status {
    const fleet::MachineReport* const now = fleet::FindNamed(cluster_.machines(), machine);
    if (now == nullptr) return absl::AbortedError(Text(machine, " was removed meanwhile"));
    for (const fleet::ServerReport& each : now->servers()) {
      if (each.name() != server.name() || each.database() != server.database()) continue;
      if (each.pid() != server.pid() && fleet::PlacedServer{now, &each}.is_serving()) break;
      return absl::UnavailableError(Text(server.name(), " does not serve yet",
                                         each.trouble().empty() ? "" : ": ", each.trouble()));
    }
    return absl::OkStatus();
  };
  return cluster_.Await(absl::Now() + grace_ + timeout_, serves_again, ReportWaits());
}

absl::Status RemoteRestart::RestartComputeNodes(const std::string& database,
                                                const Filter& is_meant) {
  ASSIGN_OR_RETURN(std::vector<std::string> addresses, cluster_.EndpointsOf(database));
  ASSIGN_OR_RETURN(const WriterAnswer leader, AwaitLeader(addresses, timeout_));
  std::vector<Server> nodes =
      Copies(fleet::ComputeNodesOf(*fleet::FindDatabase(cluster_.catalog(), database),
                                   cluster_.machines()),
             is_meant);
  const auto is_reader = [&leader](const Server& node) {
    return node.report.listen() != leader.address;
  };
  std::stable_partition(nodes.begin(), nodes.end(), is_reader);
  for (const Server& node : nodes) {
    // A new mirror does not fence the old one, so its readers take over when it has stopped.
    if (!is_reader(node) && rpc::RoleOf(leader.status) == RoleKind::kWriter) {
      RETURN_IF_ERROR(PromoteReader(addresses, RoleKind::kWriter, timeout_));
    }
    RETURN_IF_ERROR(RestartServer(node.machine, node.report));
    ASSIGN_OR_RETURN(addresses, cluster_.EndpointsOf(database));  // it may have other ports now
    RETURN_IF_ERROR(AwaitHealthy(addresses, timeout_).status());
  }
  return absl::OkStatus();
}

absl::Status RemoteRestart::RestartServers(const Filter& is_meant) {
  for (const Server& node :
       Copies(fleet::StorageNodesOf(cluster_.catalog(), cluster_.machines()), is_meant)) {
    RETURN_IF_ERROR(RestartServer(node.machine, node.report));
    RETURN_IF_ERROR(AwaitAllHealthy());
  }
  for (const std::string& database : Databases()) {
    RETURN_IF_ERROR(ErrorAbout(database, RestartComputeNodes(database, is_meant)));
  }
  for (const Server& edge :
       Copies(fleet::EdgesOf(cluster_.catalog(), cluster_.machines()), is_meant)) {
    RETURN_IF_ERROR(RestartServer(edge.machine, edge.report));
  }
  return absl::OkStatus();
}

absl::Status RemoteRestart::AwaitNextStart(const fleet::MachineReport& before) {
  const auto has_started = [&]() -> absl::Status {
    const fleet::MachineReport* const now = fleet::FindNamed(cluster_.machines(), before.name());
    const auto serves = [](const fleet::ServerReport& server) {
      return server.state() == fleet::ServerReport::SERVING;
    };
    if (now != nullptr && now->start() > before.start() && fleet::IsLive(*now) &&
        std::ranges::all_of(now->servers(), serves)) {
      return absl::OkStatus();
    }
    return absl::UnavailableError(Text(before.name(), " has not come back with all its nodes yet"));
  };
  return cluster_.Await(absl::Now() + timeout_, has_started, ReportWaits());
}

absl::Status RemoteRestart::RestartAgents() {
  for (const fleet::MachineReport& machine : cluster_.Members()) {
    std::cerr << "restarting the agent of " << machine.name() << "\n";
    // The agent may end before its answer has left.
    const absl::Status asked = fleet::Restart(machine.address(), {});
    if (!absl::IsUnavailable(asked) && !absl::IsCancelled(asked)) RETURN_IF_ERROR(asked);
    RETURN_IF_ERROR(AwaitNextStart(machine));
  }
  return absl::OkStatus();
}

absl::Status RemoteRestart::MoveWritersFrom(const std::string& machine) {
  for (const std::string& name : Databases()) {
    std::vector<fleet::PlacedServer> nodes =
        fleet::ComputeNodesOf(*fleet::FindDatabase(cluster_.catalog(), name), cluster_.machines());
    if (nodes.empty()) continue;
    ASSIGN_OR_RETURN(const WriterAnswer leader, AwaitLeader(fleet::AddressesOf(nodes), timeout_));
    std::erase_if(nodes, [&](const auto& node) { return node.machine->name() == machine; });
    const std::vector<std::string> others = fleet::AddressesOf(nodes);
    if (rpc::RoleOf(leader.status) != RoleKind::kWriter ||
        std::ranges::count(others, leader.address) > 0) {
      continue;
    }
    RETURN_IF_ERROR(ErrorAbout(name, PromoteReader(others, RoleKind::kWriter, timeout_)));
  }
  return absl::OkStatus();
}

absl::Status RemoteRestart::RestartMachines(const std::string& command) {
  for (const fleet::MachineReport& machine : cluster_.Members()) {
    if (!IsPlainName(machine.name())) {
      return absl::FailedPreconditionError(Text("'", machine.name(), "' is not a machine's name"));
    }
    RETURN_IF_ERROR(MoveWritersFrom(machine.name()));
    const std::string line = absl::StrReplaceAll(command, {{"{}", machine.name()}});
    std::cerr << "running: " << line << "\n";
    ASSIGN_OR_RETURN(const auto shell, SystemCommand::Start(line, SystemCommand::Pipe::kNone));
    if (const int exit_code = shell->Wait(); exit_code != 0) {
      return absl::FailedPreconditionError(Text("`", line, "` has failed with ", exit_code));
    }
    RETURN_IF_ERROR(AwaitNextStart(machine));
    RETURN_IF_ERROR(AwaitAllHealthy());
  }
  return absl::OkStatus();
}

}  // namespace sextant::cli

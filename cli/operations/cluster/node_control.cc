// See node_control.h.
#include "cli/operations/cluster/node_control.h"

#include <vector>

#include "absl/time/clock.h"
#include "agent/client/agent_calls.h"
#include "cli/operations/cluster/remote.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::cli {
namespace {

// The result is valid until the next refresh.
absl::StatusOr<fleet::PlacedServer> FindServer(const fleet::RemoteCluster& cluster,
                                               const std::string& name) {
  std::vector<fleet::PlacedServer> found;
  for (const fleet::MachineReport& machine : cluster.machines()) {
    for (const fleet::ServerReport& server : machine.servers()) {
      if (server.name() == name || Text(server.database(), "/", server.name()) == name) {
        found.push_back({&machine, &server});
      }
    }
  }
  if (found.size() == 1) return found.front();
  return absl::InvalidArgumentError(
      found.empty() ? Text("no node is called '", name, "': `sextant node list` shows the nodes")
                    : Text("several databases have a node ", name, ": write DATABASE/", name));
}

}  // namespace

absl::Status RestartNamedNode(fleet::RemoteCluster* cluster, const std::string& name,
                              absl::Duration timeout) {
  ASSIGN_OR_RETURN(const fleet::PlacedServer node, FindServer(*cluster, name));
  if (node.server->is_held()) {
    return absl::FailedPreconditionError(Text(name, ": ", node.server->trouble()));
  }
  return RestartAtAgent(cluster, {node.machine->name(), *node.server}, {.timeout = timeout});
}

absl::Status StartOrStopNode(fleet::RemoteCluster* cluster, const std::string& name, bool runs,
                             bool is_without_disk, absl::Duration timeout) {
  ASSIGN_OR_RETURN(const fleet::PlacedServer node, FindServer(*cluster, name));
  v1::SetRunningRequest request;
  request.set_server(node.server->name());
  request.set_database(node.server->database());
  request.set_runs(runs);
  request.set_accepts_folder(is_without_disk);
  RETURN_IF_ERROR(fleet::SetRunning(node.machine->address(), request));
  const auto is_done = [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const fleet::PlacedServer now, FindServer(*cluster, name));
    const fleet::ServerReport& server = *now.server;
    if (runs ? now.is_serving() && !server.is_held() : server.is_held() && server.pid() == 0) {
      return absl::OkStatus();
    }
    if (!runs) return absl::UnavailableError(Text(name, " has not stopped yet"));
    return NotServingYet(name, server);
  };
  return cluster->Await(absl::Now() + timeout, is_done, ReportLastingWaits());
}

}  // namespace sextant::cli

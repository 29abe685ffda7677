// See compute_nodes.h.
#include "cli/command/compute_nodes.h"

#include <algorithm>
#include <utility>

#include "client/admin/discovery.h"
#include "common/base/node_address.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/status_wire.h"

namespace sextant::cli {

absl::StatusOr<std::vector<ComputeNodeAnswer>> AskAllComputeNodes(const GlobalOptions& options) {
  ASSIGN_OR_RETURN(const std::vector<std::string> endpoints, ComputeEndpoints(options));
  std::vector<ComputeNodeAnswer> answers = admin::AskWholeCluster(endpoints);
  const auto is_known = [](const ComputeNodeAnswer& answer) { return answer.status.ok(); };
  if (std::ranges::none_of(answers, is_known)) RETURN_IF_ERROR(admin::FirstRefusal(answers));
  return answers;
}

absl::StatusOr<WriterAnswer> AskWriter(const GlobalOptions& options) {
  ASSIGN_OR_RETURN(std::vector<ComputeNodeAnswer> answers, AskAllComputeNodes(options));
  ComputeNodeAnswer& chosen = answers[admin::FindWriter(answers)];
  RETURN_IF_ERROR(chosen.status.status());
  if (!rpc::IsOpen(*chosen.status)) RETURN_IF_ERROR(admin::FirstRefusal(answers));
  return WriterAnswer{std::move(chosen.address), *std::move(chosen.status)};
}

absl::StatusOr<WriterAnswer> AskWriterOfVolume(const GlobalOptions& options) {
  RETURN_IF_ERROR(CheckMode(options, "log"));
  ASSIGN_OR_RETURN(WriterAnswer writer, AskWriter(options));
  if (!IsBinlogRole(rpc::RoleOf(writer.status))) return writer;
  return absl::FailedPreconditionError(
      Text(writer.address, " has no volume: it is a ", writer.status.role()));
}

absl::StatusOr<std::string> AddressOfNode(const GlobalOptions& options, const std::string& name) {
  std::string known;
  if (options.endpoints.empty()) {
    ASSIGN_OR_RETURN(const ClusterState state, LoadRunningCluster(options));
    for (const NodeState& node : state.nodes) {
      if (!node.is_compute()) continue;
      if (node.name == name) return AtNode(name, node.listen);
      known += " " + node.name;
    }
  } else {
    ASSIGN_OR_RETURN(const std::vector<ComputeNodeAnswer> answers, AskAllComputeNodes(options));
    for (const ComputeNodeAnswer& answer : answers) {
      if (!answer.status.ok()) continue;
      if (answer.status->node() == name) return AtNode(name, answer.address);
      known += " " + answer.status->node();
    }
  }
  return absl::InvalidArgumentError(
      Text("no compute node called '", name, "': there are", known.empty() ? " none" : known));
}

}  // namespace sextant::cli

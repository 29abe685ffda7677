// See compute_nodes.h.
#include "cli/command/compute_nodes.h"

#include <algorithm>
#include <set>
#include <utility>

#include "client/admin/status_client.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/status_wire.h"

namespace sextant::cli {
namespace {

// Addresses that the answers name, of nodes that have not answered themselves.
std::vector<std::string> Named(const std::vector<ComputeNodeAnswer>& answers) {
  std::set<std::string> nodes;
  std::set<std::string> addresses;
  for (const ComputeNodeAnswer& answer : answers) {
    addresses.insert(answer.address);
    if (answer.status.ok()) nodes.insert(answer.status->node());
  }
  std::vector<std::string> named;
  for (const ComputeNodeAnswer& answer : answers) {
    if (!answer.status.ok()) continue;
    for (const v1::ComputeNodeAddress& node : answer.status->compute_nodes()) {
      if (nodes.count(node.node()) > 0 || !addresses.insert(node.address()).second) continue;
      named.push_back(node.address());
    }
  }
  return named;
}

}  // namespace

absl::StatusOr<std::vector<ComputeNodeAnswer>> AskAllComputeNodes(const GlobalOptions& options) {
  ASSIGN_OR_RETURN(const std::vector<std::string> endpoints, ComputeEndpoints(options));
  std::vector<ComputeNodeAnswer> answers = admin::AskEach(endpoints);
  for (ComputeNodeAnswer& answer : admin::AskEach(Named(answers)))
    answers.push_back(std::move(answer));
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
      if (node.name == name) return node.listen;
      known += " " + node.name;
    }
  } else {
    ASSIGN_OR_RETURN(const std::vector<ComputeNodeAnswer> answers, AskAllComputeNodes(options));
    for (const ComputeNodeAnswer& answer : answers) {
      if (!answer.status.ok()) continue;
      if (answer.status->node() == name) return answer.address;
      known += " " + answer.status->node();
    }
  }
  return absl::InvalidArgumentError(
      Text("no compute node called '", name, "': there are", known.empty() ? " none" : known));
}

}  // namespace sextant::cli

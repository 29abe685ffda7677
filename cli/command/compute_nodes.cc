// See compute_nodes.h.
#include "cli/command/compute_nodes.h"

#include <algorithm>
#include <utility>

#include "common/base/node_address.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/status_wire.h"
#include "common/run/poll.h"

namespace sextant::cli {
namespace {

absl::Status NoSuchComputeNode(const std::string& name, const std::string& known) {
  return absl::InvalidArgumentError(
      Text("no compute node called '", name, "': there are", known.empty() ? " none" : known));
}

// The name is wrong only if nodes have answered, and none of them lists it.
absl::StatusOr<std::string> AskForAddress(const GlobalOptions& options, const std::string& name) {
  const auto is_it = [&name](const v1::ComputeStatus& status) { return status.node() == name; };
  ASSIGN_OR_RETURN(const std::vector<ComputeNodeAnswer> answers,
                   AskAllComputeNodes(options, is_it));
  std::string known;
  absl::Status failure;
  bool is_listed = false;
  for (const ComputeNodeAnswer& answer : answers) {
    failure.Update(answer.status.status());
    if (!answer.status.ok()) continue;
    if (is_it(*answer.status)) return AtNode(name, answer.address);
    known += " " + answer.status->node();
    const auto& listed = answer.status->compute_nodes();
    is_listed |= std::ranges::count(listed, name, &v1::ComputeNodeAddress::node) > 0;
  }
  if (failure.ok() || (!known.empty() && !is_listed)) return NoSuchComputeNode(name, known);
  return absl::UnavailableError(
      Text("compute node '", name, "' cannot be reached: ", failure.message()));
}

}  // namespace

absl::StatusOr<std::vector<ComputeNodeAnswer>> AskAllComputeNodes(const GlobalOptions& options,
                                                                  const admin::Suffices& suffices) {
  ASSIGN_OR_RETURN(const std::vector<std::string> endpoints, ComputeEndpoints(options));
  std::vector<ComputeNodeAnswer> answers =
      admin::AskWhileLate([&] { return admin::AskWholeCluster(endpoints); }, suffices);
  const auto is_known = [](const ComputeNodeAnswer& answer) { return answer.status.ok(); };
  if (std::ranges::none_of(answers, is_known)) RETURN_IF_ERROR(admin::FirstRefusal(answers));
  return answers;
}

absl::StatusOr<WriterAnswer> WriterAmong(const std::vector<ComputeNodeAnswer>& answers) {
  const ComputeNodeAnswer& chosen = answers[admin::FindWriter(answers)];
  RETURN_IF_ERROR(chosen.status.status());
  if (!rpc::IsOpen(*chosen.status)) RETURN_IF_ERROR(admin::FirstRefusal(answers));
  return WriterAnswer{chosen.address, *chosen.status};
}

absl::Status CheckHasVolume(const WriterAnswer& node) {
  if (!IsBinlogRole(rpc::RoleOf(node.status))) return absl::OkStatus();
  return absl::FailedPreconditionError(
      Text(node.address, " has no volume: it is a ", node.status.role()));
}

absl::StatusOr<WriterAnswer> AskWriter(const GlobalOptions& options) {
  ASSIGN_OR_RETURN(const std::vector<ComputeNodeAnswer> answers,
                   AskAllComputeNodes(options, rpc::IsOpen));
  return WriterAmong(answers);
}

absl::StatusOr<WriterAnswer> AskWriterOfVolume(const GlobalOptions& options) {
  RETURN_IF_ERROR(CheckMode(options, "log"));
  ASSIGN_OR_RETURN(WriterAnswer writer, AskWriter(options));
  RETURN_IF_ERROR(CheckHasVolume(writer));
  return writer;
}

absl::StatusOr<WriterAnswer> AwaitOpenWriter(const GlobalOptions& options) {
  for (run::Poll poll(absl::Seconds(20), absl::Milliseconds(100)); poll.Next();) {
    ASSIGN_OR_RETURN(WriterAnswer writer, AskWriterOfVolume(options));
    if (rpc::IsOpen(writer.status)) return writer;
  }
  return absl::UnavailableError(Text("no writer has opened the volume: ", kSeeClusterStatus));
}

absl::StatusOr<std::string> AddressOfNode(const GlobalOptions& options, const std::string& name) {
  if (!options.endpoints.empty()) return AskForAddress(options, name);
  std::string known;
  ASSIGN_OR_RETURN(const ClusterState state, LoadRunningCluster(options));
  for (const NodeState& node : state.nodes) {
    if (!node.is_compute()) continue;
    if (node.name == name) return AtNode(name, node.listen);
    known += " " + node.name;
  }
  return NoSuchComputeNode(name, known);
}

}  // namespace sextant::cli

// See node_roles.h.
#include "cli/operations/cluster/node_roles.h"

#include <algorithm>
#include <utility>

#include "cli/command/context.h"
#include "client/admin/status_client.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/status_wire.h"

namespace sextant::cli {
namespace {

constexpr char kCurrentWriter[] = "current-writer";

absl::StatusOr<std::string> NameOfCurrentWriter(const ClusterState& state) {
  const auto answers =
      admin::AskEach(state.ComputeAddresses(), rpc::BriefComputeQuery(rpc::kStatusTimeout));
  const admin::ComputeNodeAnswer& best = answers[admin::FindWriter(answers)];
  if (best.status.ok() && !IsFollowerRole(rpc::RoleOf(*best.status))) return best.status->node();
  return WithHint(absl::UnavailableError("no node that answers is the writer"), kSeeClusterStatus);
}

// It is empty if the name fits, or the node does not tell its role.
std::string NoteOnRole(const NodeState& node) {
  if (StateOf(node.process) != ProcessState::kRunning) return "";
  const absl::StatusOr<v1::ComputeStatus> status = admin::AskRoles({node.listen}).front();
  if (!status.ok() || IsFollowerRole(rpc::RoleOf(*status)) == node.is_reader) return "";
  return Text("note: the node called ", node.name, " had the role ", status->role(),
              ". Names do not change with roles: `", kCurrentWriter,
              "` names the node that writes\n");
}

}  // namespace

absl::StatusOr<TargetsByRole> ResolveRoles(const std::string& dir, const ClusterState& state,
                                           std::vector<std::string> targets) {
  TargetsByRole resolved;
  for (std::string& target : targets) {
    const auto node = std::ranges::find(state.nodes, target, &NodeState::name);
    if (target == kCurrentWriter) {
      RETURN_IF_ERROR(SpeakTo(dir, state));
      ASSIGN_OR_RETURN(target, NameOfCurrentWriter(state));
    } else if (node != state.nodes.end() && node->is_compute() && SpeakTo(dir, state).ok()) {
      resolved.notes += NoteOnRole(*node);
    }
  }
  resolved.targets = std::move(targets);
  return resolved;
}

}  // namespace sextant::cli

// See cluster_start.h.
#include "cli/operations/cluster/cluster_start.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "cli/command/terminal.h"
#include "cli/operations/cluster/cluster_edge.h"
#include "cli/operations/databases/named_databases.h"
#include "client/admin/status_client.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/poll.h"
#include "local-cluster/programs.h"

namespace sextant::cli {
namespace {

using Names = std::vector<std::string>;

// Waits until the compute node's health is SERVING, telling what it waits for meanwhile.
absl::Status WaitUntilServing(const LocalCluster& cluster, const NodeState& node,
                              run::Deadline deadline) {
  ProgressLine progress;
  std::string seen = "it does not answer yet";
  for (run::Poll poll(deadline, absl::Milliseconds(50)); poll.Next();) {
    const absl::StatusOr<bool> serving = admin::IsServing(node.listen);
    if (serving.ok() && *serving) return absl::OkStatus();
    if (StateOf(node.process) == ProcessState::kStopped) {
      return absl::UnavailableError(
          Text(node.name, " ended. ", EndOfLog(cluster.dir(), node.name)));
    }
    if (const auto answer = admin::AskRoles({node.listen})[0]; answer.ok()) {
      if (answer->replaced_by() != 0) {
        return absl::FailedPreconditionError(
            Text("region ", answer->region(), ": ", answer->detail()));
      }
      const bool has_detail = !answer->detail().empty() && answer->detail() != answer->phase();
      const std::string now =
          has_detail ? Text(answer->phase(), ": ", answer->detail()) : answer->phase();
      if (std::exchange(seen, now) != now) progress.Show(node.name + ": " + seen);
    }
  }
  return absl::UnavailableError(Text(node.name, " does not serve yet (", seen,
                                     "). The processes keep running. ",
                                     EndOfLog(cluster.dir(), node.name)));
}

}  // namespace

Names NamesOfNodes(const ClusterState& state, bool compute) {
  Names names;
  for (const NodeState& node : state.nodes) {
    if (node.is_compute() == compute) names.push_back(node.name);
  }
  return names;
}

absl::Status WaitForComputeNodes(LocalCluster* cluster, const Names& names,
                                 run::Deadline deadline) {
  for (const NodeState& node : cluster->state().nodes) {
    const bool is_meant = std::find(names.begin(), names.end(), node.name) != names.end();
    if (!node.is_compute() || !is_meant) continue;
    RETURN_IF_ERROR(WaitUntilServing(*cluster, node, deadline));
    if (node.is_writer()) RETURN_IF_ERROR(cluster->MarkVolumeCreated());
  }
  const bool has_edge = std::ranges::count(names, kEdgeName) > 0;
  return has_edge ? WaitForEdge(*cluster, deadline) : absl::OkStatus();
}

absl::Status CheckPrograms(LocalCluster* cluster) {
  const ClusterState& state = cluster->state();
  ASSIGN_OR_RETURN(const Binaries binaries, FindBinaries(state.programs));
  RETURN_IF_ERROR(CheckReleaseOf(binaries));
  RETURN_IF_ERROR(CheckReleaseOf(state));
  ASSIGN_OR_RETURN(const FeatureSet has, FeaturesOf(binaries));
  const FeatureSet missing = MissingFeatures({state.features.begin(), state.features.end()}, has);
  if (missing.empty()) return cluster->RecordFeatures({has.begin(), has.end()});
  return absl::FailedPreconditionError(
      Text("the programs in ", binaries.folder, " are older than those that ran this cluster, and ",
           "lack: ", absl::StrJoin(missing, ", "), ". No node was started. Start the cluster with ",
           "the newer programs, then run `sextant cluster upgrade --dir ", cluster->dir(), " --to ",
           binaries.folder, " --force` if these features are not in use"));
}

absl::Status StartAll(LocalCluster* cluster, const std::string& log_level, bool no_wait,
                      run::Deadline deadline) {
  RETURN_IF_ERROR(CheckPrograms(cluster));
  // Only an edge or shards need it, and they report its absence.
  WriteDatabaseList(cluster->dir()).IgnoreError();
  const absl::Duration timeout = deadline - absl::Now();
  const Names storage = NamesOfNodes(cluster->state(), /*compute=*/false);
  const Names compute = NamesOfNodes(cluster->state(), /*compute=*/true);
  RETURN_IF_ERROR(cluster->Start(storage, log_level, timeout).status());
  RETURN_IF_ERROR(cluster->Start(compute, log_level, timeout).status());
  // Shard 0 may need another one to finish a commit. A failure is reported once main serves.
  std::vector<NodeOutcome> started;
  StartDatabases(cluster->dir(), log_level, /*no_wait=*/true, deadline, &started).IgnoreError();
  if (!no_wait) RETURN_IF_ERROR(WaitForComputeNodes(cluster, compute, deadline));
  if (!cluster->state().edge.has_value()) return absl::OkStatus();
  RETURN_IF_ERROR(cluster->Start({kEdgeName}, log_level, timeout).status());
  return no_wait ? absl::OkStatus() : WaitForEdge(*cluster, deadline);
}

}  // namespace sextant::cli

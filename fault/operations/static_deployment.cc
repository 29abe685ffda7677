// See static_deployment.h.
#include "fault/operations/static_deployment.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/base/status.h"
#include "common/base/text.h"
#include "local-cluster/databases.h"
#include "local-cluster/local_cluster.h"

namespace sextant::fault {

Words StaticDeployment::On(const std::string& volume, Words command) const {
  return Joined(std::move(command), {"--dir", volume});
}

absl::Status StaticDeployment::FindNodes() {
  for (const std::string& region : regions()) {
    ASSIGN_OR_RETURN(cli::ClusterState state, cli::LoadState(Path(region)));
    SetState(region, std::move(state));
  }
  ASSIGN_OR_RETURN(const std::vector<cli::DatabaseFolder> folders,
                   cli::LoadDatabases(Path(primary())));
  Words shards;
  for (const cli::DatabaseFolder& folder : folders) {
    const std::string volume = cli::DatabasePath(primary(), folder.name);
    SetState(volume, folder.state);
    if (volume != raw_volume()) shards.push_back(volume);
  }
  SetShards(std::move(shards));
  return absl::OkStatus();
}

bool StaticDeployment::IsDown(const std::string& region, const std::string& node) const {
  const cli::ClusterState of = state(region);
  const auto named = std::ranges::find(of.nodes, node, &cli::NodeState::name);
  const bool is_shared = named != of.nodes.end() && !of.Owns(*named);
  return IsNotedDown(is_shared ? primary() : region, node);
}

absl::StatusOr<cli::ProcessId> StaticDeployment::ProcessOf(const std::string& region,
                                                           const std::string& node) const {
  ASSIGN_OR_RETURN(const cli::ClusterState state, cli::LoadState(Path(region)));
  const auto named = std::ranges::find(state.nodes, node, &cli::NodeState::name);
  if (named == state.nodes.end()) return absl::NotFoundError(Text(region, " has no node ", node));
  return named->process;
}

absl::Status StaticDeployment::CheckProcesses() const {
  for (const std::string& region : regions()) {
    for (const std::string& volume : VolumesOf(region)) {
      ASSIGN_OR_RETURN(const cli::ClusterState state, cli::LoadState(Path(volume)));
      for (const cli::NodeState& node : state.nodes) {
        if (IsDown(volume, node.name)) continue;
        if (cli::StateOf(node.process) != cli::ProcessState::kStopped) continue;
        return absl::InternalError(
            Text(volume, "/", node.name, " has ended:\n", cli::LogTail(Path(volume), node.name)));
      }
    }
  }
  return absl::OkStatus();
}

void StaticDeployment::KillServers() {
  Words folders = Joined(regions(), {kStaging});
  for (const std::string& cluster : {root(), std::string(kStaging)}) {
    for (const cli::DatabaseFolder& database :
         cli::LoadDatabases(Path(cluster)).value_or(std::vector<cli::DatabaseFolder>())) {
      folders.push_back(cli::DatabasePath(cluster, database.name));
    }
  }
  for (const std::string& region : folders) {
    const absl::StatusOr<cli::ClusterState> state = cli::LoadState(Path(region));
    if (state.ok()) (void)cli::KillNodes(*state, cli::ResolveTargets(*state, {"all"}).value());
  }
}

std::string StaticDeployment::DataFolderOf(const std::string& region,
                                           const std::string& node) const {
  return cli::DataPath(Path(region), node);
}

}  // namespace sextant::fault

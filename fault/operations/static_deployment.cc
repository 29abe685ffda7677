// See static_deployment.h.
#include "fault/operations/static_deployment.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/base/status.h"
#include "common/base/text.h"
#include "local-cluster/databases.h"
#include "sql/shard/shard_name.h"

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
    if (shard::IsShardName(folder.name)) shards.push_back(volume);
  }
  SetShards(std::move(shards));
  return absl::OkStatus();
}

bool StaticDeployment::IsDown(const std::string& region, const std::string& node) const {
  const cli::ClusterState of = state(region);
  const auto named = std::ranges::find(of.nodes, node, &cli::NodeState::name);
  const bool is_shared = named != of.nodes.end() && !of.Owns(*named);
  return IsEndExpected(NameIn(is_shared ? primary() : region, node));
}

absl::StatusOr<cli::ProcessId> StaticDeployment::ProcessOf(const std::string& region,
                                                           const std::string& node) const {
  ASSIGN_OR_RETURN(const cli::ClusterState state, cli::LoadState(Path(region)));
  const auto named = std::ranges::find(state.nodes, node, &cli::NodeState::name);
  if (named == state.nodes.end()) return absl::NotFoundError(Text(region, " has no node ", node));
  return named->process;
}

std::vector<Harness::Server> StaticDeployment::Servers() const {
  std::vector<Server> servers;
  for (const std::string& cluster : Joined(regions(), {kStaging})) {
    // The copy of the folder and restored databases run only for a while.
    const Words lasting = cluster == kStaging ? Words() : VolumesOf(cluster);
    const auto add = [&](const std::string& volume, const cli::ClusterState& state) {
      for (const cli::NodeState* node : state.servers()) {
        servers.push_back({NameIn(volume, node->name), node->listen, Path(volume), node->name,
                           node->process, /*must_run=*/std::ranges::count(lasting, volume) > 0});
      }
    };
    if (const auto state = cli::LoadState(Path(cluster)); state.ok()) add(cluster, *state);
    for (const cli::DatabaseFolder& database :
         cli::LoadDatabases(Path(cluster)).value_or(std::vector<cli::DatabaseFolder>())) {
      add(cli::DatabasePath(cluster, database.name), database.state);
    }
  }
  return servers;
}

absl::Status StaticDeployment::CheckProcesses() const {
  // Servers leaves out a folder that it cannot read.
  for (const std::string& region : regions()) {
    RETURN_IF_ERROR(cli::LoadState(Path(region)).status());
    RETURN_IF_ERROR(cli::LoadDatabases(Path(region)).status());
  }
  return Harness::CheckProcesses();
}

std::string StaticDeployment::DataFolderOf(const std::string& region,
                                           const std::string& node) const {
  return cli::DataPath(Path(region), node);
}

}  // namespace sextant::fault

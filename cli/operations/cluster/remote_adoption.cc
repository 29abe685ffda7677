// See remote_adoption.h.
#include "cli/operations/cluster/remote_adoption.h"

#include <algorithm>
#include <map>
#include <set>

#include "agent/core/adoption.h"
#include "client/admin/status_client.h"
#include "common/base/database.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/status_wire.h"
#include "common/rpc/storage_wire.h"

namespace sextant::cli {
namespace {

using fleet::PlacedServer;
using fleet::ServerReport;
using VolumeNames = std::map<VolumeId, std::string>;

constexpr absl::Duration kSurveyTimeout = absl::Seconds(10);

// Of all agents, whether or not there is a catalog.
std::vector<PlacedServer> ReportedServers(const fleet::RemoteCluster& cluster,
                                          ServerReport::Kind kind) {
  std::vector<PlacedServer> servers;
  for (const fleet::MachineReport& machine : cluster.machines()) {
    for (const ServerReport& server : machine.servers()) {
      if (server.kind() == kind) servers.push_back({&machine, &server});
    }
  }
  return servers;
}

absl::StatusOr<std::vector<protocol::SegmentStatus>> AllSegments(
    const std::vector<std::string>& nodes) {
  std::vector<protocol::SegmentStatus> segments;
  std::set<VolumeId> volumes = {VolumeId()};
  // Main comes first, and its answers name the others.
  for (auto volume = volumes.begin(); volume != volumes.end(); ++volume) {
    for (const auto& answer : admin::AskStorageNodesOf(*volume, nodes, kSurveyTimeout)) {
      if (!answer.ok()) return absl::UnavailableError(answer.status().message());
      for (const uint64_t named : answer->named_volumes()) volumes.emplace(named);
      ASSIGN_OR_RETURN(protocol::NodeStatus node, rpc::FromProto(*answer));
      std::ranges::move(node.segments, std::back_inserter(segments));
    }
  }
  return segments;
}

absl::Status CheckMayBeAdopted(const v1::ComputeStatus& status, const std::string& database,
                               const std::vector<PlacedServer>& adopted) {
  if (IsBinlogRole(rpc::RoleOf(status)) || !status.other_regions().empty()) {
    return absl::FailedPreconditionError(
        Text(status.node(), status.other_regions().empty() ? " is in binlog mode" : " has regions",
             ": such a cluster keeps its static lists, and agents only keep its nodes running"));
  }
  for (const v1::ComputeNodeAddress& other : status.compute_nodes()) {
    const auto is_it = [&](const PlacedServer& node) {
      return node.server->name() == other.node() && node.server->database() == database;
    };
    // A node that is listed and gone does no harm.
    if (std::ranges::any_of(adopted, is_it) || !admin::AskRoles({other.address()})[0].ok())
      continue;
    return absl::FailedPreconditionError(
        Text("the compute node ", other.node(), " of ", database, " runs at ", other.address(),
             " without an agent: stop it, or start one on its host with --adopt"));
  }
  return absl::OkStatus();
}

absl::StatusOr<VolumeNames> NamesOfVolumes(const fleet::RemoteCluster& cluster,
                                           const std::vector<std::string>& given) {
  VolumeNames names;
  for (const std::string& text : given) {
    const size_t equals = text.find('=');
    const std::optional<VolumeId> id = ParseVolumeId(text.substr(equals + 1));
    if (equals == std::string::npos || !id.has_value() || !IsNamedVolume(*id)) {
      return absl::InvalidArgumentError(
          Text("--volume ", text, " is not NAME=ID with the volume id of a named database"));
    }
    names[*id] = text.substr(0, equals);
    RETURN_IF_ERROR(CheckDatabaseName(names[*id]));
  }
  const std::vector<PlacedServer> nodes = ReportedServers(cluster, ServerReport::COMPUTE);
  for (const PlacedServer& node : nodes) {
    if (!node.server->is_static()) continue;
    const auto status = admin::AskRoles({node.server->listen()}, kSurveyTimeout)[0];
    RETURN_IF_ERROR(status.status());
    RETURN_IF_ERROR(CheckMayBeAdopted(*status, node.server->database(), nodes));
    names[VolumeId(status->volume())] = node.server->database();
  }
  return names;
}

}  // namespace

absl::StatusOr<std::vector<fleet::DatabaseRecord>> FindUnrecordedVolumes(
    const fleet::RemoteCluster& cluster, const std::vector<std::string>& volumes) {
  ASSIGN_OR_RETURN(const VolumeNames names, NamesOfVolumes(cluster, volumes));
  ASSIGN_OR_RETURN(
      const std::vector<protocol::SegmentStatus> segments,
      AllSegments(fleet::AddressesOf(ReportedServers(cluster, ServerReport::STORAGE))));
  return fleet::RecordsOfVolumes(segments, names, cluster.catalog(), cluster.machines());
}

absl::Status CheckNothingToAdopt(const fleet::RemoteCluster& cluster) {
  std::vector<PlacedServer> nodes = ReportedServers(cluster, ServerReport::STORAGE);
  std::erase_if(nodes, [](const PlacedServer& node) { return !fleet::IsLive(*node.machine); });
  const auto answers = admin::AskStorageNodes(fleet::AddressesOf(nodes), kSurveyTimeout);
  for (size_t i = 0; i < nodes.size(); ++i) {
    if (!answers[i].ok()) {
      return absl::UnavailableError(Text("waiting for ", nodes[i].server->name(), " to serve",
                                         nodes[i].server->trouble().empty() ? "" : ": ",
                                         nodes[i].server->trouble()));
    }
    if (answers[i]->segments().empty()) continue;
    return absl::FailedPreconditionError(
        Text(nodes[i].server->name(),
             " already holds a database: keep it with `sextant cluster "
             "adopt`, or start the machines with empty folders"));
  }
  return absl::OkStatus();
}

std::string StaticListsOf(const fleet::FleetState& state) {
  const std::vector<PlacedServer> storage =
      fleet::StorageNodesOf(state.catalog(), state.machines());
  std::string text = "# every storage node\npeer:\n";
  for (const PlacedServer& node : storage) {
    text += Text("  - ", node.server->name(), "=", node.server->listen(), "\n");
  }
  for (const fleet::DatabaseRecord& database : state.catalog().databases()) {
    if (database.name() == kCatalogDatabase || !fleet::HasVolume(database)) continue;
    text += Text("\n# the compute nodes of ", database.name(), "\n");
    if (database.name() != kMainDatabase) {
      text += Text("database: ", database.name(), "\nvolume: \"",
                   FormatVolumeId(VolumeId(database.volume())), "\"\n");
    }
    // Two nodes of each zone, founders first. The others are found as spares.
    std::vector<PlacedServer> nodes = storage;
    std::stable_partition(nodes.begin(), nodes.end(), [&database](const PlacedServer& node) {
      return std::ranges::count(database.founders(), node.server->name(), &v1::Founder::node) > 0;
    });
    std::map<std::string, int> in_zone;
    std::string six, spares;
    for (const PlacedServer& node : nodes) {
      (++in_zone[node.machine->zone()] <= 2 ? six : spares) += Text(
          "  - ", node.server->name(), "@", node.machine->zone(), "=", node.server->listen(), "\n");
    }
    text += Text("storage-node:\n", six, "spare-node:\n", spares, "compute-node:\n");
    for (const PlacedServer& node : fleet::ComputeNodesOf(database, state.machines())) {
      text += Text("  - ", node.server->name(), "=", node.server->listen(), "\n");
    }
  }
  return text;
}

}  // namespace sextant::cli

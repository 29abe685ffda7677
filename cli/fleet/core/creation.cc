// See creation.h.
#include "cli/fleet/core/creation.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "absl/strings/str_join.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/quorum/quorum.h"
#include "common/volume/new_volume.h"

namespace sextant::fleet {
namespace {

constexpr int kFoundersPerZone = quorum::kMembers / quorum::kZones;

bool IsNearlyFull(const MachineReport& machine) {
  return machine.disk_free_bytes() < machine.disk_bytes() / 100 * 15;
}

absl::Status ChooseInZone(const std::string& zone, std::vector<PlacedServer> nodes,
                          DatabaseRecord* database) {
  std::erase_if(nodes, [&zone](const PlacedServer& node) {
    return node.machine->zone() != zone || !node.is_serving();
  });
  if (nodes.size() < kFoundersPerZone) {
    return absl::UnavailableError(Text("a new volume needs two storage nodes in each zone, and in ",
                                       zone, nodes.empty() ? " none serves" : " only one serves",
                                       ": `sextant node list` shows them"));
  }
  std::set<std::string> hosts;
  for (int i = 0; i < kFoundersPerZone; ++i) {
    const auto best = std::ranges::min_element(nodes, {}, [&hosts](const PlacedServer& node) {
      return std::tuple(IsNearlyFull(*node.machine), hosts.contains(node.machine->host_id()),
                        node.server->volumes_size());
    });
    v1::Founder& founder = *database->add_founders();
    founder.set_node(best->server->name());
    founder.set_zone(zone);
    founder.set_directory(best->server->directory());
    hosts.insert(best->machine->host_id());
    nodes.erase(best);
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<DatabaseRecord> PlaceDatabase(const NewDatabase& wanted, const Catalog& catalog,
                                             const Reports& reports) {
  RETURN_IF_ERROR(
      volume::ValidateNewVolume(wanted.page_bytes, wanted.segment_bytes, wanted.protection_groups));
  DatabaseRecord database;
  database.set_name(wanted.name);
  database.set_volume(wanted.volume.value());
  database.set_state(DatabaseRecord::CREATING);
  database.set_readers(wanted.readers);
  database.set_page_bytes(wanted.page_bytes);
  database.set_segment_bytes(wanted.segment_bytes);
  database.set_protection_groups(wanted.protection_groups);
  database.set_is_hidden(wanted.is_hidden);
  const std::set<std::string> zones = ZonesOf(catalog);
  if (zones.size() != quorum::kZones) {
    return absl::UnavailableError(
        Text("a cluster needs machines with storage nodes in three zones, and has them in ",
             zones.empty() ? "none" : absl::StrJoin(zones, " and ")));
  }
  const std::vector<PlacedServer> nodes = StorageNodesOf(catalog, reports);
  for (const std::string& zone : zones) RETURN_IF_ERROR(ChooseInZone(zone, nodes, &database));
  return database;
}

absl::StatusOr<std::vector<compute::NodeCreateRequest>> SegmentsToCreate(
    const DatabaseRecord& database, const compute::NodeAnswers& answers) {
  const VolumeId id(database.volume());
  std::vector<volume::Member> members;
  for (const v1::Founder& founder : database.founders()) {
    members.push_back({founder.node(), founder.zone()});
  }
  ASSIGN_OR_RETURN(const volume::Membership membership, compute::MembershipOf(std::move(members)));
  const volume::Descriptor descriptor{
      id,
      {.page_bytes = database.page_bytes(),
       .pages_per_pg = database.segment_bytes() / database.page_bytes(),
       .pg_count = database.protection_groups()}};
  compute::FoundingVerdict verdict = compute::DecideFounding(membership, answers, descriptor);
  using Kind = compute::FoundingVerdict::Kind;
  if (verdict.kind == Kind::kRefuse) return verdict.error;
  if (verdict.kind == Kind::kWait) return absl::UnavailableError(verdict.why);
  if (verdict.volume != id) {
    return absl::FailedPreconditionError(
        Text("the storage nodes already hold the volume ", FormatVolumeId(verdict.volume),
             " of a database main: keep it with `sextant cluster adopt`, or empty their folders"));
  }
  if (verdict.kind == Kind::kRecover) return std::move(verdict.requests);
  // An empty disk looks like a new one. Only the directories that were recorded before anything
  // was created are sure never to have held a commit of this volume.
  for (const v1::Founder& founder : database.founders()) {
    if (answers.at(founder.node()).directory == DirectoryId(founder.directory())) continue;
    return absl::FailedPreconditionError(Text("the data directory of ", founder.node(),
                                              " was replaced while ", database.name(),
                                              " was being created"));
  }
  return std::move(verdict.requests);
}

}  // namespace sextant::fleet

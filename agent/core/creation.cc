// See creation.h.
#include "agent/core/creation.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/str_join.h"
#include "agent/core/fleet_view.h"
#include "agent/core/records.h"
#include "agent/placement/choice.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/quorum/quorum.h"
#include "common/volume/new_volume.h"

namespace sextant::fleet {
namespace {

absl::Status TooFewNodes(const FleetView& view) {
  for (int zone = 0; zone < quorum::kZones; ++zone) {
    const auto takers = std::ranges::count_if(
        view.fleet.nodes,
        [zone](const placement::Node& node) { return node.zone == zone && node.takes_segments(); });
    if (takers >= 2) continue;
    return absl::UnavailableError(Text(
        "a new volume needs two storage nodes in each zone, and in ", view.zones[zone],
        takers == 0 ? " none serves" : " only one serves", ": `sextant node list` shows them"));
  }
  return absl::InternalError("no copyset was found for the new volume");
}

absl::Status ChooseFounders(const Catalog& catalog, const Reports& reports,
                            DatabaseRecord* database) {
  const FleetView view = ViewOf(catalog, reports);
  const std::optional<placement::Copyset> chosen =
      placement::ChooseForNewVolume(view.fleet, PolicyOf(catalog), VolumeId(database->volume()));
  if (!chosen.has_value()) return TooFewNodes(view);
  for (const placement::NodeId id : chosen->nodes()) {
    const placement::Node& node = view.fleet.node(id);
    v1::Founder& founder = *database->add_founders();
    founder.set_node(node.name);
    founder.set_zone(view.zones[node.zone]);
    founder.set_directory(
        FindNamed(FindInOrder(reports, node.machine)->servers(), node.name)->directory());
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
  database.set_read_only_readers(wanted.read_only_readers);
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
  RETURN_IF_ERROR(ChooseFounders(catalog, reports, &database));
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

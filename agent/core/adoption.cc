// See adoption.h.
#include "agent/core/adoption.h"

#include <algorithm>
#include <set>
#include <utility>

#include "agent/core/creation.h"
#include "common/base/database.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::fleet {
namespace {

using NewestSegments = std::map<PgId, const protocol::SegmentStatus*>;

absl::Status CheckMembersHaveAgents(const std::string& database, const NewestSegments& groups,
                                    const Reports& reports) {
  std::set<std::string> nodes;
  for (const MachineReport& machine : reports) {
    for (const ServerReport& server : machine.servers()) {
      if (server.kind() == ServerReport::STORAGE) nodes.insert(server.name());
    }
  }
  for (const auto& [pg, segment] : groups) {
    for (const quorum::Slot slot : segment->membership.ActiveSlots()) {
      const std::string& node = segment->membership.members[slot].node;
      if (nodes.contains(node)) continue;
      return absl::FailedPreconditionError(
          Text("the storage node ", node, " holds a segment of ", database,
               ", but no agent runs it: start one on its host with --adopt"));
    }
  }
  return absl::OkStatus();
}

DatabaseRecord RecordOfVolume(const std::string& name, const protocol::SegmentStatus& first,
                              const Reports& reports) {
  const volume::Geometry& geometry = first.descriptor.geometry;
  DatabaseRecord database;
  database.set_name(name);
  database.set_volume(first.segment.volume.value());
  database.set_state(DatabaseRecord::READY);
  database.set_page_bytes(geometry.page_bytes);
  database.set_segment_bytes(geometry.pages_per_pg * geometry.page_bytes);
  database.set_protection_groups(geometry.pg_count);
  for (const quorum::Slot slot : first.membership.ActiveSlots()) {
    if (!first.membership.base.Contains(slot)) continue;
    v1::Founder& founder = *database.add_founders();
    founder.set_node(first.membership.members[slot].node);
    founder.set_zone(first.membership.members[slot].zone);
  }
  for (const MachineReport& machine : reports) {
    for (const ServerReport& server : machine.servers()) {
      if (!server.is_static() || server.database() != name) continue;
      Assignment& node = *database.add_compute_nodes();
      node.set_node(server.name());
      node.set_machine(machine.name());
    }
  }
  const auto adopted = static_cast<uint32_t>(database.compute_nodes_size());
  database.set_readers(adopted > 0 ? adopted - 1 : NewDatabase().readers);
  return database;
}

}  // namespace

absl::StatusOr<std::vector<DatabaseRecord>> RecordsOfVolumes(
    const std::vector<protocol::SegmentStatus>& segments,
    const std::map<VolumeId, std::string>& names, const Catalog& catalog, const Reports& reports) {
  std::map<VolumeId, NewestSegments> volumes;
  for (const protocol::SegmentStatus& segment : segments) {
    const protocol::SegmentStatus*& newest = volumes[segment.segment.volume][segment.segment.pg];
    if (newest == nullptr || newest->membership.epoch < segment.membership.epoch) newest = &segment;
  }
  std::set<VolumeId> recorded;
  for (const DatabaseRecord& database : catalog.databases()) recorded.emplace(database.volume());
  for (const auto& [id, name] : names) {
    // A compute node that has not found its volume reports none.
    if (id == VolumeId() || recorded.contains(id) || volumes.contains(id)) continue;
    return absl::FailedPreconditionError(Text("no storage node of an agent holds the volume ",
                                              FormatVolumeId(id), " of ", name,
                                              ": start agents on its hosts with --adopt"));
  }
  std::vector<DatabaseRecord> records;
  for (const auto& [id, groups] : volumes) {
    if (recorded.contains(id)) continue;
    if (IsNamedVolume(id) && !names.contains(id)) {
      return absl::FailedPreconditionError(
          Text("no adopted compute node serves the volume ", FormatVolumeId(id),
               ": start its nodes, or name it with --volume NAME=", FormatVolumeId(id)));
    }
    const std::string name = IsNamedVolume(id) ? names.at(id) : kMainDatabase;
    if (FindDatabase(catalog, name) != nullptr ||
        std::ranges::count(records, name, &DatabaseRecord::name) > 0) {
      return absl::FailedPreconditionError(
          Text("two volumes claim the name ", name, ", one of which is ", FormatVolumeId(id),
               ": check that all storage nodes have the data directories of one cluster"));
    }
    RETURN_IF_ERROR(CheckMembersHaveAgents(name, groups, reports));
    records.push_back(RecordOfVolume(name, *groups.begin()->second, reports));
  }
  return records;
}

}  // namespace sextant::fleet

// See targets.h.
#include "agent/core/targets.h"

#include <algorithm>
#include <map>
#include <utility>

namespace sextant::fleet {

void RecordTargets(const FleetView& view, Catalog* catalog) {
  catalog->clear_copysets();
  std::map<placement::Copyset, uint32_t> indexes;
  const auto index_of = [&](const placement::Copyset& copyset) {
    const auto [known, is_new] = indexes.try_emplace(copyset, indexes.size());
    if (!is_new) return known->second;
    v1::Copyset& record = *catalog->add_copysets();
    for (const placement::NodeId node : copyset.nodes()) {
      v1::Copyset::Member& member = *record.add_members();
      member.set_node(view.NameOf(node));
      member.set_zone(view.zones[view.fleet.node(node).zone]);
    }
    return known->second;
  };
  for (size_t i = 0; i < view.databases.size(); ++i) {
    const placement::Volume& volume = view.fleet.volumes[i];
    DatabaseRecord& database = *FindDatabase(catalog, view.databases[i]);
    // The founders only stand in for members that have never been seen.
    if (!volume.is_observed() && database.copysets().empty()) continue;
    database.clear_copysets();
    for (const placement::Group& group : volume.groups) {
      if (!group.target.has_value()) break;
      database.add_copysets(index_of(*group.target));
    }
  }
  catalog->clear_leaving_nodes();
  for (const placement::Node& node : view.fleet.nodes) {
    if (node.is_leaving && !node.machine.empty()) catalog->add_leaving_nodes(node.name);
  }
}

absl::Status RecordMove(const std::string& database, uint32_t pg, const std::string& from,
                        const std::string& to, Catalog* catalog) {
  DatabaseRecord* const record = FindDatabase(catalog, database);
  if (record == nullptr) return NoSuchDatabase(database);
  const auto group = static_cast<int>(pg);
  if (std::cmp_greater_equal(pg, record->copysets_size()) ||
      std::cmp_greater_equal(record->copysets(group), catalog->copysets_size())) {
    return absl::OkStatus();  // the controller takes a new group as it finds it
  }
  v1::Copyset target = catalog->copysets(static_cast<int>(record->copysets(group)));
  auto& members = *target.mutable_members();
  const auto replaced = std::ranges::find(members, from, &v1::Copyset::Member::node);
  if (replaced == members.end() ||
      std::ranges::count(members, to, &v1::Copyset::Member::node) > 0) {
    return absl::OkStatus();
  }
  replaced->set_node(to);
  record->set_copysets(group, static_cast<uint32_t>(catalog->copysets_size()));
  *catalog->add_copysets() = std::move(target);
  return absl::OkStatus();
}

}  // namespace sextant::fleet

// See fleet_view.h.
#include "agent/core/fleet_view.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "agent/core/records.h"
#include "agent/placement/member_state.h"
#include "common/protocol/node_state.h"

namespace sextant::fleet {
namespace {

using placement::NodeId;

// Nodes that share a file system have equal parts of it.
void NoteDiskOf(const MachineReport& machine, const ServerReport& server, placement::Node* node) {
  const auto sharers = static_cast<uint64_t>(
      std::ranges::count_if(machine.servers(), [&server](const ServerReport& other) {
        return other.kind() == ServerReport::STORAGE && other.disk() == server.disk();
      }));
  node->disk = server.disk();
  node->capacity = std::max<uint64_t>(server.disk_bytes() / sharers, 1);
  node->free = server.disk_free_bytes() / sharers;
}

// A node that replaces itself is listed twice, and its old slot is the member.
bool IsCandidateOf(const v1::PgProgress& pg, const v1::MemberProgress& member) {
  return std::ranges::any_of(pg.changes(), [&member](const v1::ChangeProgress& change) {
    return change.to() == member.node() && change.from_slot() != member.slot();
  });
}

class ViewBuilder {
 public:
  ViewBuilder(const Catalog& catalog, const Reports& reports, const Observations* observations)
      : catalog_(catalog), reports_(reports), observations_(observations) {}

  FleetView Build() && {
    for (const std::string& zone : ZonesOf(catalog_)) ZoneNamed(zone);
    for (const MachineRecord& machine : catalog_.machines()) {
      for (const std::string& name : machine.storage_nodes()) AddNode(machine, name);
    }
    NoteSizes();
    NoteStalls();
    for (const v1::Copyset& copyset : catalog_.copysets()) {
      copysets_.push_back(CopysetOf(copyset.members()));
    }
    for (const DatabaseRecord& database : catalog_.databases()) {
      if (database.state() != DatabaseRecord::DROPPING) AddVolume(database);
    }
    view_.zones.resize(quorum::kZones);
    return std::move(view_);
  }

 private:
  using Sizes = std::vector<std::pair<NodeId, const v1::Usage::Segment*>>;

  // Nothing: it would be a fourth.
  std::optional<int> ZoneNamed(const std::string& name) {
    const auto index = static_cast<int>(std::ranges::find(view_.zones, name) - view_.zones.begin());
    if (index >= quorum::kZones) return std::nullopt;
    if (index == std::ssize(view_.zones)) view_.zones.push_back(name);
    return index;
  }

  NodeId Add(placement::Node node) {
    const NodeId id(static_cast<uint32_t>(view_.fleet.nodes.size()));
    node.is_leaving = std::ranges::count(catalog_.leaving_nodes(), node.name) > 0;
    ids_[node.name] = id;
    view_.fleet.nodes.push_back(std::move(node));
    return id;
  }

  void AddNode(const MachineRecord& record, const std::string& name) {
    const std::optional<int> zone = ZoneNamed(record.zone());
    if (!zone.has_value()) return;
    placement::Node node{
        .name = name, .zone = *zone, .machine = record.name(), .host = record.name()};
    node.is_draining = IsDraining(catalog_, record.name()) ||
                       std::ranges::count(catalog_.draining_nodes(), name) > 0;
    const MachineReport* const machine = ReportOf(catalog_, reports_, record.name());
    const ServerReport* const server = machine ? FindNamed(machine->servers(), name) : nullptr;
    if (server != nullptr && server->kind() == ServerReport::STORAGE) {
      node.host = machine->host_id();
      node.is_up = observations_ ? observations_->usage.contains(name) && server->disk_bytes() > 0
                                 : PlacedServer{machine, server}.is_serving();
      NoteDiskOf(*machine, *server, &node);
    }
    Add(std::move(node));
  }

  // A node with a hung disk still answers the controller, so the writers' measure decides.
  void NoteStalls() {
    if (observations_ == nullptr) return;
    for (const auto& [volume, leader] : observations_->leaders) {
      for (const v1::PgProgress& pg : leader.status.pgs()) {
        for (const v1::MemberProgress& member : pg.members()) {
          if (ParseMemberState(member.state()) != MemberState::kStalled) continue;
          if (ids_.contains(member.node())) view_.fleet.node(ids_.at(member.node())).is_up = false;
        }
      }
    }
  }

  void NoteSizes() {
    if (observations_ == nullptr) {
      const v1::PlacementReport* const report = PlacementOf(reports_);
      if (report == nullptr) return;
      for (const v1::PlacementReport::Node& node : report->nodes()) {
        if (!ids_.contains(node.name())) continue;
        view_.fleet.node(ids_.at(node.name())).stored = node.planned_bytes();
      }
      return;
    }
    for (const auto& [name, usage] : observations_->usage) {
      if (!ids_.contains(name)) continue;
      const NodeId id = ids_.at(name);
      for (const v1::Usage::Volume& volume : usage.volumes()) {
        for (const v1::Usage::Segment& segment : volume.segments()) {
          view_.fleet.node(id).stored += segment.bytes();
          sizes_[{VolumeId(volume.id()), PgId(segment.pg())}].emplace_back(id, &segment);
        }
      }
    }
  }

  // Nothing: the cluster has no such zone, or has the node in another one.
  std::optional<NodeId> IdOf(const std::string& name, const std::string& zone_name) {
    const std::optional<int> zone = ZoneNamed(zone_name);
    if (!zone.has_value()) return std::nullopt;
    const auto known = ids_.find(name);
    if (known == ids_.end()) return Add({.name = name, .zone = *zone, .is_draining = true});
    if (view_.fleet.node(known->second).zone != *zone) return std::nullopt;
    return known->second;
  }

  template <typename Members>
  std::optional<placement::Copyset> CopysetOf(const Members& members) {
    std::vector<NodeId> six;
    for (const auto& member : members) {
      if (const std::optional<NodeId> id = IdOf(member.node(), member.zone())) six.push_back(*id);
    }
    return view_.fleet.CopysetOf(six);
  }

  std::optional<placement::Members> MembersOf(const v1::PgProgress& pg) {
    placement::Members members{MembershipEpoch(pg.membership_epoch()), pg.is_in_effect()};
    std::vector<NodeId> six;
    for (const v1::MemberProgress& member : pg.members()) {
      const std::optional<NodeId> id = IdOf(member.node(), member.zone());
      if (!id.has_value()) return std::nullopt;
      if (IsCandidateOf(pg, member)) continue;
      six.push_back(*id);
      placement::NoteMemberState(*id, ParseMemberState(member.state()), &members);
    }
    const std::optional<placement::Copyset> nodes = view_.fleet.CopysetOf(six);
    if (!nodes.has_value()) return std::nullopt;
    members.nodes = *nodes;
    for (const v1::ChangeProgress& change : pg.changes()) {
      if (!ids_.contains(change.from()) || !ids_.contains(change.to())) return std::nullopt;
      const NodeId from = ids_.at(change.from()), to = ids_.at(change.to());
      // Placement requires that each change replaces a member, and leaves a valid copyset.
      const auto replaced = std::ranges::find(six, from);
      if (replaced == six.end()) return std::nullopt;
      *replaced = to;
      if (!view_.fleet.CopysetOf(six).has_value()) return std::nullopt;
      members.changes.push_back({from, to, change.is_held()});
    }
    return members;
  }

  const Sizes& SizesOf(VolumeId volume, size_t pg) const {
    static const Sizes kNone;
    const auto found = sizes_.find({volume, PgId(static_cast<uint32_t>(pg))});
    return found == sizes_.end() ? kNone : found->second;
  }

  // The median, because copies differ in how much log they have not collected yet.
  static uint64_t BytesOf(const placement::Group& group, const Sizes& sizes) {
    std::vector<uint64_t> bytes;
    for (const auto& [node, size] : sizes) {
      if (!group.members.has_value() || group.IsOn(node)) bytes.push_back(size->bytes());
    }
    std::ranges::sort(bytes);
    return bytes.empty() ? 0 : bytes[bytes.size() / 2];
  }

  // A copy's own size is only a rough measure, because a flush or a compaction shrinks it.
  static void NoteCopied(const Sizes& sizes, placement::Group* group) {
    if (!group->members.has_value()) return;
    for (placement::Change& change : group->members->changes) {
      const auto copy = std::ranges::find(sizes, change.to, &Sizes::value_type::first);
      if (copy == sizes.end()) continue;
      const double share = copy->second->copied_share();
      change.copied = copy->second->has_copied_share() && share >= 0 && share <= 1
                          ? static_cast<uint64_t>(share * static_cast<double>(group->bytes))
                          : copy->second->bytes();
    }
  }

  // None unless all of them can be understood.
  std::vector<placement::Group> ObservedGroups(VolumeId volume) {
    std::vector<placement::Group> groups;
    if (observations_ == nullptr || !observations_->leaders.contains(volume.value())) return groups;
    for (const v1::PgProgress& pg : observations_->leaders.at(volume.value()).status.pgs()) {
      std::optional<placement::Members> members = MembersOf(pg);
      if (!members.has_value()) return {};
      groups.push_back({.members = std::move(members)});
    }
    return groups;
  }

  void AddVolume(const DatabaseRecord& database) {
    const VolumeId id(database.volume());
    std::vector<placement::Group> groups = ObservedGroups(id);
    if (groups.empty()) groups.resize(static_cast<size_t>(database.copysets_size()));
    for (size_t pg = 0; pg < groups.size(); ++pg) {
      groups[pg].bytes = BytesOf(groups[pg], SizesOf(id, pg));
      NoteCopied(SizesOf(id, pg), &groups[pg]);
      if (std::cmp_greater_equal(pg, database.copysets_size())) continue;
      const uint32_t index = database.copysets(static_cast<int>(pg));
      if (index < copysets_.size()) groups[pg].target = copysets_[index];
    }
    if (groups.empty()) groups.push_back({.target = CopysetOf(database.founders())});
    view_.fleet.volumes.push_back({id, std::move(groups)});
    view_.databases.push_back(database.name());
  }

  const Catalog& catalog_;
  const Reports& reports_;
  const Observations* const observations_;  // may be null
  FleetView view_;
  std::map<std::string, NodeId> ids_;
  std::map<SegmentId, Sizes> sizes_;
  std::vector<std::optional<placement::Copyset>> copysets_;  // of the catalog
};

}  // namespace

const std::string& FleetView::NameOf(VolumeId volume) const {
  const auto found = std::ranges::find(fleet.volumes, volume, &placement::Volume::id);
  return databases.at(static_cast<size_t>(found - fleet.volumes.begin()));
}

FleetView ViewOf(const Catalog& catalog, const Reports& reports, const Observations& observations) {
  return ViewBuilder(catalog, reports, &observations).Build();
}

FleetView ViewOf(const Catalog& catalog, const Reports& reports) {
  return ViewBuilder(catalog, reports, nullptr).Build();
}

placement::Policy PolicyOf(const Catalog& catalog) {
  const v1::PlacementSettings& set = catalog.placement();
  placement::Policy policy;
  if (set.has_replace_after_s()) policy.replace_after = absl::Seconds(set.replace_after_s());
  if (set.has_copies_per_node()) policy.copies_per_node = set.copies_per_node();
  if (set.has_balances()) policy.balances = set.balances();
  return policy;
}

}  // namespace sextant::fleet

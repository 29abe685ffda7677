// See fleet_view.h.
#include "tests/simulation/placement/fleet_view.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "agent/placement/member_state.h"
#include "common/base/check.h"

namespace sextant::simulation {
namespace {

template <typename Value>
Value Checked(std::optional<Value> value) {
  SEXTANT_CHECK(value.has_value());
  return value.value_or(Value());
}

placement::Members ReportedMembers(const placement::Fleet& fleet, const compute::PgProgress& group,
                                   uint64_t bytes) {
  const volume::Membership& membership = group.membership;
  const auto node_at = [&](quorum::Slot slot) {
    return Checked(fleet.Find(membership.members[slot].node));
  };
  placement::Members members{.epoch = membership.epoch, .is_in_effect = group.is_in_effect};
  std::vector<placement::NodeId> six;
  for (const quorum::Slot slot : membership.ActiveSlots()) {
    if (!membership.base.Contains(slot)) continue;
    six.push_back(node_at(slot));
    placement::NoteMemberState(six.back(), group.members[slot].state, &members);
  }
  members.nodes = Checked(fleet.CopysetOf(six));
  for (const compute::ChangeProgress& change : group.changes) {
    members.changes.push_back({.from = node_at(change.from),
                               .to = node_at(change.to),
                               .is_held = change.is_held,
                               .copied = change.scl < change.target ? 0 : bytes});
  }
  return members;
}

void CountStored(const placement::Group& group, placement::Fleet* fleet) {
  if (!group.members.has_value()) return;
  const auto add = [fleet](placement::NodeId id, uint64_t bytes) {
    fleet->node(id).stored += bytes;
    fleet->node(id).free -= bytes;
  };
  for (const placement::NodeId node : group.members->nodes.nodes()) add(node, group.bytes);
  for (const placement::Change& change : group.members->changes) {
    if (change.to != change.from) add(change.to, change.copied);
  }
}

}  // namespace

placement::Fleet FleetViewOf(const FleetPlan& plan, const CatalogRow& catalog,
                             const std::set<NodeNo>& heard, const compute::WriterProgress* writer) {
  placement::Fleet fleet;
  for (const PlannedNode& planned : plan.nodes) {
    const auto node = static_cast<NodeNo>(fleet.nodes.size());
    const bool is_absent = !catalog.nodes.contains(node);
    fleet.nodes.push_back({.name = planned.member.node,
                           .zone = planned.zone,
                           .machine = planned.machine,
                           .host = planned.host,
                           .capacity = planned.capacity,
                           .free = planned.capacity,
                           .is_up = !is_absent && heard.contains(node),
                           .is_draining = is_absent || catalog.draining.contains(node),
                           .is_leaving = is_absent || catalog.leaving.contains(node)});
  }
  const size_t reported = writer != nullptr ? writer->pgs.size() : 0;
  std::vector<placement::Group>& groups = fleet.volumes.emplace_back().groups;
  groups.resize(std::max(reported, catalog.targets.size()));
  for (size_t pg = 0; pg < groups.size(); ++pg) {
    placement::Group& group = groups[pg];
    if (pg < catalog.targets.size()) group.target = catalog.targets[pg];
    const bool is_empty = pg < reported && writer->pgs[pg].last_lsn == Lsn();
    group.bytes = is_empty ? 0 : FleetPlan::kGroupBytes;
    if (pg < reported) group.members = ReportedMembers(fleet, writer->pgs[pg], group.bytes);
    CountStored(group, &fleet);
  }
  return fleet;
}

CatalogRow WithDecisions(CatalogRow catalog, const placement::Fleet& planned) {
  catalog.leaving = catalog.nodes;
  std::erase_if(catalog.leaving, [&](NodeNo node) { return !planned.node(IdOf(node)).is_leaving; });
  catalog.targets.clear();
  for (const placement::Group& group : planned.volumes.front().groups) {
    catalog.targets.push_back(Checked(group.target));
  }
  return catalog;
}

}  // namespace sextant::simulation

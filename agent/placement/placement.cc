// See placement.h.
#include "agent/placement/placement.h"

#include <algorithm>
#include <utility>

#include "agent/placement/balance.h"
#include "agent/placement/choice.h"
#include "agent/placement/layout.h"
#include "agent/placement/vacate.h"

namespace sextant::placement {
namespace {

// Returns the nodes that were leaving, and now stay.
std::vector<NodeId> DecideWhoLeaves(const Policy& policy, Fleet* fleet) {
  std::vector<NodeId> staying;
  for (NodeId id; id.value() < fleet->nodes.size(); id = id.Next()) {
    Node& node = fleet->node(id);
    const bool is_overdue =
        policy.replace_after > absl::ZeroDuration() && node.silence >= policy.replace_after;
    const bool leaves = node.is_draining || (!node.is_up && (node.is_leaving || is_overdue));
    if (std::exchange(node.is_leaving, leaves) && !leaves) staying.push_back(id);
  }
  return staying;
}

// Repairs come first, because space may be short.
void VacateAll(const Fleet& fleet, Layout* layout) {
  for (const bool is_up : {false, true}) {
    for (NodeId id; id.value() < fleet.nodes.size(); id = id.Next()) {
      const Node& node = fleet.node(id);
      if (node.is_up != is_up) continue;
      if (node.is_leaving) {
        Vacate(id, layout);
      } else if (node.silence >= kCandidateTimeout) {
        Divert(id, layout);
      }
    }
  }
}

}  // namespace

// A zone's outage is not counted, or those of its nodes that return last would be replaced at once.
// For the same reason a new controller counts from its own start.
void Placement::NoteSilences(Instant now, Fleet* fleet) {
  std::array<bool, quorum::kZones> is_out{};
  for (int zone = 0; zone < quorum::kZones; ++zone) is_out[zone] = fleet->IsZoneOut(zone);
  const std::map<std::string, Instant> before = std::exchange(silent_since_, {});
  for (Node& node : fleet->nodes) {
    node.silence = absl::ZeroDuration();
    if (node.is_up || is_out[node.zone]) continue;
    const Instant since = before.contains(node.name) ? before.at(node.name) : now;
    silent_since_[node.name] = since;
    node.silence = now - since;
  }
}

void Placement::Plan(const Policy& policy, Instant now, Fleet* fleet) {
  NoteSilences(now, fleet);
  const std::vector<NodeId> staying = DecideWhoLeaves(policy, fleet);
  Layout layout(fleet, policy);
  spaces_.Observe(layout, now, fleet);
  for (Volume& volume : fleet->volumes) PlaceNewGroups(&volume, &layout);
  for (const NodeId node : staying) Reclaim(node, &layout);
  if (policy.replace_after > absl::ZeroDuration()) ReplaceLostSegments(&layout);
  VacateAll(*fleet, &layout);
  for (int zone = 0; zone < quorum::kZones; ++zone) {
    if (fleet->IsZoneOut(zone)) continue;
    RelieveFullNodes(zone, &layout);
    if (!policy.balances) continue;
    SeparateCopies(zone, &layout);
    EvenOut(zone, &layout);
  }
  if (policy.balances) MergeCopysets(&layout);
}

int64_t BytesWithoutSpace(Fleet fleet, const Policy& policy, const std::vector<NodeId>& nodes) {
  for (const NodeId node : nodes) fleet.node(node).is_draining = true;
  Placement().Plan(policy, Instant(), &fleet);
  const Layout layout(&fleet, policy);
  int64_t bytes = 0;
  for (const NodeId node : nodes) bytes += layout.Planned(node);
  return bytes;
}

}  // namespace sextant::placement

// See space_watch.h.
#include "agent/placement/space_watch.h"

#include <algorithm>
#include <vector>

#include "common/base/check.h"

namespace sextant::placement {

// The nodes of a disk are measured together, because what one of them stores is not free for the
// others. The segments count with their planned sizes, so a copy that is no member any more, or
// that has more log than the others, is reclaimable too.
void SpaceWatch::Observe(const Layout& layout, Instant now, Fleet* fleet) {
  SEXTANT_CHECK(&layout.fleet() == fleet);
  std::map<Disk, std::vector<NodeId>> sharers;
  for (NodeId id; id.value() < fleet->nodes.size(); id = id.Next()) {
    sharers[{fleet->node(id).machine, fleet->node(id).disk}].push_back(id);
  }
  std::erase_if(disks_, [&sharers](const auto& each) { return !sharers.contains(each.first); });
  for (const auto& [disk, nodes] : sharers) {
    uint64_t capacity = 0, space = 0;
    for (const NodeId id : nodes) {
      capacity += fleet->node(id).capacity;
      space += fleet->node(id).free + static_cast<uint64_t>(layout.Held(id));
    }
    space = std::min(space, capacity);
    Samples& samples = disks_[disk];
    while (!samples.empty() && samples.back().space <= space) samples.pop_back();
    samples.push_back({now, space});
    while (now - samples.front().at > kReclaimTime) samples.pop_front();
    const uint64_t most = std::min(samples.front().space, capacity);
    SEXTANT_CHECK(most >= space) << most << " of " << space;
    for (const NodeId id : nodes) fleet->node(id).reclaimable = (most - space) / nodes.size();
  }
}

}  // namespace sextant::placement

// See region_distances.h.
#include "compute-node/server/region_distances.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>

#include "client/admin/status_client.h"

namespace sextant::server {
namespace {

constexpr absl::Duration kBetweenRounds = absl::Seconds(1);
constexpr int kFirstRounds = 3;  // at once: the first one also connects
// The shortest of so many is the distance, whatever else the machines were doing.
constexpr size_t kKept = 8;
// So many in a row without an answer make a node unreachable.
constexpr ptrdiff_t kMisses = 2;

// Infinite: the node is not reached.
absl::Duration DistanceOf(const std::deque<absl::Duration>& ways) {
  const auto shortest = [&](ptrdiff_t last) {
    const auto begin = ways.end() - std::min<ptrdiff_t>(last, std::ssize(ways));
    return begin == ways.end() ? absl::InfiniteDuration() : *std::min_element(begin, ways.end());
  };
  return shortest(kMisses) == absl::InfiniteDuration() ? absl::InfiniteDuration() : shortest(kKept);
}

}  // namespace

RegionDistances::RegionDistances(const NodeDirectory* nodes) : nodes_(*nodes) {
  task_.Start("region-rtt", [this] { return Measure(); });
}

// The health check is constant in size. A status grows with the volume, and so would its time.
absl::Duration RegionDistances::Measure() {
  const auto answers = poller_.PollAll(AddressesOf(nodes_.Get()->other_regions),
                                       admin::HealthQuery{admin::kHealthMethod});
  std::lock_guard lock(mutex_);
  auto before = std::exchange(ways_, {});
  for (const auto& answer : answers) {
    std::deque<absl::Duration>& ways = ways_[answer.address] = before[answer.address];
    ways.push_back(answer.status.ok() ? answer.round_trip : absl::InfiniteDuration());
    if (ways.size() > kKept) ways.pop_front();
  }
  rounds_ = std::min(rounds_ + 1, kFirstRounds);
  return rounds_ < kFirstRounds ? absl::ZeroDuration() : kBetweenRounds;
}

void RegionDistances::Fill(v1::ComputeStatus* status) const {
  const NodeDirectory::Snapshot nodes = nodes_.Get();
  std::lock_guard lock(mutex_);
  for (const ComputeNodeAddress& node : nodes->other_regions) {
    v1::RegionNode* const other = status->add_other_regions();
    other->set_region(node.node);
    other->set_address(node.address);
    const auto ways = ways_.find(node.address);
    if (ways == ways_.end()) continue;
    const absl::Duration distance = DistanceOf(ways->second);
    if (distance < absl::InfiniteDuration()) {
      other->set_distance_ms(absl::ToDoubleMilliseconds(distance));
    }
  }
}

}  // namespace sextant::server

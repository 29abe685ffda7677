// See world.h.
#include "tests/simulation/worlds/world.h"

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "common/base/text.h"

namespace sextant::simulation {
namespace {

using BothWays = std::pair<World::Link, World::Link>;

BothWays DrawBadLink(bool may_be_slow, Prng* rng) {
  if (may_be_slow && rng->OneIn(2)) {
    const World::Link slow{.delay =
                               absl::Milliseconds(rng->Between(20, rng->OneIn(2) ? 250 : 1000))};
    return {slow, slow};
  }
  const uint64_t way = rng->Below(4);
  return {{.is_cut = way != 0}, {.is_cut = way != 1}};
}

}  // namespace

World World::Healthy(size_t storage_nodes, size_t machines) {
  return {std::vector(storage_nodes, Member::kGood),
          std::vector(machines, std::vector<Link>(machines))};
}

World World::Draw(size_t storage_nodes, const std::vector<int>& zones, Prng* rng) {
  World world = Healthy(storage_nodes, zones.size());
  for (uint64_t faults = rng->Below(rng->OneIn(8) ? 7 : 3); faults > 0; --faults) {
    const bool may_be_empty = std::ranges::count(world.members, Member::kEmpty) < 2;
    const auto last = static_cast<uint64_t>(may_be_empty ? Member::kEmpty : Member::kBehind);
    const auto state = static_cast<Member>(rng->Between(1, last));
    world.members[rng->Below(storage_nodes)] = state;
  }
  // Links fail one by one, or all together between two zones.
  const bool is_by_zone = rng->OneIn(2);
  const bool may_be_slow = rng->OneIn(2);
  const uint64_t bad_one_in = is_by_zone ? 2 : rng->Between(3, 6);
  std::map<std::pair<int, int>, BothWays> drawn;
  for (int from = 0; from < std::ssize(zones); ++from) {
    for (int to = 0; to < std::ssize(zones); ++to) {
      const auto ends = is_by_zone ? std::pair(zones[from], zones[to]) : std::pair(from, to);
      if (ends.first >= ends.second) continue;
      const auto [link, is_new] = drawn.try_emplace(ends);
      if (is_new && rng->OneIn(bad_one_in)) link->second = DrawBadLink(may_be_slow, rng);
      world.links[from][to] = link->second.first;
      world.links[to][from] = link->second.second;
    }
  }
  return world;
}

void World::LimitBandwidth(Prng* rng) {
  const uint64_t least = rng->Between(600, 2000);
  for (size_t compute = members.size(); compute < links.size(); ++compute) {
    for (size_t node = 0; node < members.size(); ++node) {
      links[compute][node].bytes_per_second = rng->Between(least, 3 * least);
    }
  }
}

absl::Duration World::LongestRoundTrip() const {
  absl::Duration longest;
  for (size_t compute = members.size(); compute < links.size(); ++compute) {
    for (const Link& link : links[compute]) longest = std::max(longest, 2 * link.delay);
  }
  return longest;
}

std::string World::Describe() const {
  constexpr std::array kNames = {"good", "full", "hung", "down", "behind", "empty"};
  std::string text = "members";
  for (const Member member : members) text += Text(" ", kNames[static_cast<size_t>(member)]);
  for (size_t from = members.size(); from < links.size(); ++from) {
    text += Text("; links of compute node ", from - members.size(), ":");
    for (size_t to = 0; to < links.size(); ++to) {
      const bool sends = !links[from][to].is_cut, receives = !links[to][from].is_cut;
      text += sends && receives ? Text(" ", absl::ToInt64Milliseconds(2 * links[from][to].delay))
              : sends           ? " out"
              : receives        ? " in"
                                : " cut";
      if (const uint64_t rate = links[from][to].bytes_per_second) text += Text("@", rate);
    }
  }
  return text;
}

}  // namespace sextant::simulation

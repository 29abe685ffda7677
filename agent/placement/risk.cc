// See risk.h.
#include "agent/placement/risk.h"

#include <algorithm>
#include <bit>
#include <vector>

#include "common/base/check.h"

namespace sextant::placement {
namespace {

double Binomial(double n, int k) { return k == 0 ? 1 : Binomial(n - 1, k - 1) * n / k; }

// Counts the different sets of `size` nodes that lie within a copyset. `allowed` has one bit for
// each position in a copyset that such a set may use.
double CountFatalSets(const std::set<Copyset>& copysets, int size, unsigned allowed) {
  SEXTANT_CHECK(size <= quorum::kWriteQuorum) << size;
  std::vector<std::array<uint32_t, quorum::kWriteQuorum>> fatal;
  for (const Copyset& copyset : copysets) {
    for (unsigned chosen = 0; chosen < 1U << quorum::kMembers; ++chosen) {
      if (std::popcount(chosen) != size || (chosen & ~allowed) != 0) continue;
      auto next = fatal.emplace_back().begin();
      for (int i = 0; i < quorum::kMembers; ++i) {
        if ((chosen >> i & 1) != 0) *next++ = copyset.nodes()[i].value();
      }
    }
  }
  std::ranges::sort(fatal);
  return static_cast<double>(std::unique(fatal.begin(), fatal.end()) - fatal.begin());
}

}  // namespace

Risk RiskOf(const Fleet& fleet, const std::set<Copyset>& copysets) {
  constexpr unsigned kAll = (1U << quorum::kMembers) - 1;
  std::set<Copyset> staying = copysets;
  std::erase_if(staying, [&fleet](const Copyset& each) {
    return std::ranges::any_of(each.nodes(), [&](NodeId id) { return fleet.node(id).is_leaving; });
  });
  const auto nodes = static_cast<double>(std::ranges::count(fleet.nodes, false, &Node::is_leaving));
  Risk risk{.write_by_three = CountFatalSets(staying, 3, kAll) / Binomial(nodes, 3),
            .read_by_four = CountFatalSets(staying, 4, kAll) / Binomial(nodes, 4)};
  for (int zone = 0; zone < quorum::kZones; ++zone) {
    const auto others = std::ranges::count_if(
        fleet.nodes, [zone](const Node& node) { return !node.is_leaving && node.zone != zone; });
    risk.read_by_zone_and_two += CountFatalSets(staying, 2, kAll & ~(3U << 2 * zone)) /
                                 Binomial(static_cast<double>(others), 2) / quorum::kZones;
  }
  return risk;
}

}  // namespace sextant::placement

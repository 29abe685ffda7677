// See clock_skew.h.
#include "client/admin/clock_skew.h"

#include <algorithm>
#include <vector>

#include "common/base/text.h"

namespace sextant::admin {
namespace {

constexpr absl::Duration kLargeSkew = absl::Seconds(1);

}  // namespace

std::optional<ClockSkew> MeasureSkew(const std::map<std::string, ClockBounds>& clocks) {
  if (clocks.size() < 2) return std::nullopt;
  ClockSkew found;
  absl::Duration fastest = -absl::InfiniteDuration(), slowest = absl::InfiniteDuration();
  // The caller's own clock counts for the median, so that one of two nodes can be named.
  std::vector<absl::Duration> middles = {absl::ZeroDuration()};
  for (const auto& [node, bounds] : clocks) {
    fastest = std::max(fastest, bounds.least);
    slowest = std::min(slowest, bounds.most);
    found.precision = std::max(found.precision, bounds.most - bounds.least);
    middles.push_back((bounds.least + bounds.most) / 2);
  }
  found.skew = std::max(fastest - slowest, absl::ZeroDuration());
  std::ranges::sort(middles);
  const absl::Duration median = middles[middles.size() / 2];
  for (const auto& [node, bounds] : clocks) {
    found.offsets[node] = std::clamp(median, bounds.least, bounds.most) - median;
  }
  if (found.skew <= kLargeSkew) return found;
  const auto& [node, offset] = *std::ranges::max_element(
      found.offsets, {}, [](const auto& each) { return absl::AbsDuration(each.second); });
  // Rounding hides the part of the round trip that the bounds have taken off.
  const absl::Duration size =
      absl::Trunc(absl::AbsDuration(offset) + absl::Milliseconds(50), absl::Milliseconds(100));
  found.warning = Text("the clock of ", node, " is ", absl::FormatDuration(size),
                       offset > absl::ZeroDuration() ? " ahead" : " behind",
                       ": commit times and lags can be wrong. Synchronise all clocks, as with NTP");
  return found;
}

}  // namespace sextant::admin

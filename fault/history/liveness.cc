// See liveness.h.
#include "fault/history/liveness.h"

#include <algorithm>

#include "common/base/check.h"
#include "common/base/text.h"

namespace sextant::fault {

bool LivenessCheck::NeedsViews(Instant now, Progress progress) const {
  constexpr absl::Duration kStall = absl::Seconds(1);
  return (progress.commits == progress_.commits && now - committed_ >= kStall) ||
         (progress.reads == progress_.reads && now - read_ >= kStall);
}

void LivenessCheck::Observe(Instant now, Progress progress,
                            const std::vector<OperatorView>& views) {
  SEXTANT_CHECK(progress.commits >= progress_.commits && progress.reads >= progress_.reads);
  if (progress.commits > progress_.commits) committed_ = now;
  if (progress.reads > progress_.reads) read_ = now;
  progress_ = progress;
  EvaluateAlerts(now, views);
  const bool is_broken = now - std::max(std::min(committed_, read_), named_) > kLongestSilentOutage;
  if (is_broken && !is_broken_) anomalies_.push_back({"silent-outage", DescribeOutage(now, views)});
  is_broken_ = is_broken;
}

void LivenessCheck::EvaluateAlerts(Instant now, const std::vector<OperatorView>& views) {
  const auto before = std::exchange(pending_, {});
  for (const OperatorView& view : views) {
    for (const OutageAlert& alert : OutageAlerts()) {
      if (!alert.holds(view)) continue;
      const std::pair key(view.job, alert.name);
      const Instant since = pending_[key] = before.contains(key) ? before.at(key) : now;
      if (now - since < alert.pending_for || !alert.IsNamedIn(view.status)) continue;
      named_ = now;
      alerts_.insert(alert.name);
    }
  }
}

std::string LivenessCheck::DescribeOutage(Instant now,
                                          const std::vector<OperatorView>& views) const {
  const auto seconds = [now](Instant since) { return absl::ToInt64Seconds(now - since); };
  std::string text = Text("no commit for ", seconds(committed_), " s and no read for ",
                          seconds(read_), " s, but no alert fires whose cause the status names");
  for (const auto& [key, since] : pending_) {
    text += Text("; ", key.second, " of ", key.first, " has held for ", seconds(since), " s");
  }
  for (const OperatorView& view : views) text += Text("\n", view.job, ":\n", view.status);
  return text;
}

}  // namespace sextant::fault

// LivenessCheck: within 15 s, either commits and reads succeed, or the status and an alert rule
// name the cause. Core.
//
// A cause counts only while it is named, so an alert that ends before its outage breaks the rule.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "common/base/instant.h"
#include "fault/history/history.h"
#include "fault/history/outage_alerts.h"

namespace sextant::fault {

inline constexpr absl::Duration kLongestSilentOutage = absl::Seconds(15);

// How many requests have succeeded so far.
struct Progress {
  int64_t commits = 0, reads = 0;
};

class LivenessCheck {
 public:
  explicit LivenessCheck(Instant began) : committed_(began), read_(began), named_(began) {}

  // Views cost the cluster time, so they are needed only when the clients have stalled.
  bool NeedsViews(Instant now, Progress progress) const;
  // `progress` was counted at `now`, and the views were requested then.
  void Observe(Instant now, Progress progress, const std::vector<OperatorView>& views);

  // The last observation at which a cause was named, or the beginning.
  Instant named() const { return named_; }
  // Every alert that has named a cause.
  const std::set<std::string>& alerts() const { return alerts_; }
  // One for each time that the rule was broken.
  const std::vector<Anomaly>& anomalies() const { return anomalies_; }

 private:
  void EvaluateAlerts(Instant now, const std::vector<OperatorView>& views);
  std::string DescribeOutage(Instant now, const std::vector<OperatorView>& views) const;

  Progress progress_;
  Instant committed_, read_, named_;
  // Since when the expression of an alert has held, by job and alert.
  std::map<std::pair<std::string, std::string>, Instant> pending_;
  bool is_broken_ = false;
  std::set<std::string> alerts_;
  std::vector<Anomaly> anomalies_;
};

}  // namespace sextant::fault

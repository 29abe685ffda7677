// See stuck_detector.h.
#include "common/run/stuck_detector.h"

#include <algorithm>
#include <utility>

namespace sextant::run {
namespace {

using SampleState = ThreadSample::State;

// A thread that has work is starved if it gets less than this fraction of a processor.
constexpr double kStarvedShare = 0.1;
// A sleeping thread may wait for a lock that a starved one holds, so its time counts only in part.
// It still counts, or else a deadlock would last for as long as the overload.
constexpr double kWeightBesideStarved = 0.25;

bool MayHaveWork(const ThreadSample& thread) {
  return thread.state != SampleState::kSleeping && thread.state != SampleState::kStopped;
}

}  // namespace

const StuckDetector::Durations& StuckDetector::Add(Samples samples) {
  const bool is_any_starved = IsAnyStarved(samples);
  Durations stuck_for;
  for (const auto& [id, now] : samples) {
    const auto before = last_.find(id);
    if (before == last_.end()) continue;
    const std::optional<absl::Duration> charge = Charge(before->second, now, is_any_starved);
    if (charge.has_value()) stuck_for[id] = stuck_for_[id] + *charge;
  }
  last_ = std::move(samples);
  stuck_for_ = std::move(stuck_for);
  return stuck_for_;
}

bool StuckDetector::IsAnyStarved(const Samples& samples) const {
  return std::ranges::any_of(samples, [this](const auto& entry) {
    const auto before = last_.find(entry.first);
    return before != last_.end() && MayHaveWork(before->second) && MayHaveWork(entry.second) &&
           entry.second.cpu_time - before->second.cpu_time < interval_ * kStarvedShare;
  });
}

std::optional<absl::Duration> StuckDetector::Charge(const ThreadSample& before,
                                                    const ThreadSample& now,
                                                    bool is_any_starved) const {
  const absl::Duration ran =
      std::clamp(now.cpu_time - before.cpu_time, absl::ZeroDuration(), interval_);
  const bool has_run = ran > absl::ZeroDuration();
  if (now.beats != before.beats) return std::nullopt;
  if (!now.beats.has_value()) {
    // A thread has to run in order to stop, so one that has not run was already stopped.
    const bool was_stopped =
        before.state == SampleState::kStopped || before.state == SampleState::kUnknown;
    const bool stays_stopped = was_stopped && now.state == SampleState::kStopped && !has_run;
    return stays_stopped ? std::optional(interval_) : std::nullopt;
  }
  switch (now.state) {
    case SampleState::kRunnable:
    case SampleState::kUnknown:
      return ran;
    case SampleState::kInDiskWait:  // a thread that also runs is slowed down, for example by paging
      return has_run ? ran : interval_;
    case SampleState::kSleeping:
      return is_any_starved && !now.is_syncing ? interval_ * kWeightBesideStarved : interval_;
    case SampleState::kStopped:
      break;
  }
  return interval_;
}

}  // namespace sextant::run

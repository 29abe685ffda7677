// See upkeep_runner.h.
#include "storage-node/server/upkeep_runner.h"

#include <algorithm>
#include <utility>

#include "common/rpc/clock.h"

namespace sextant::storage {
namespace {

// While the committer is at work a step waits so long, in pauses, and no longer.
constexpr absl::Duration kMaxGiveWay = absl::Milliseconds(4);
constexpr absl::Duration kPause = absl::Microseconds(500);

}  // namespace

UpkeepRunner::UpkeepRunner(const UpkeepOptions& options,
                           std::vector<std::unique_ptr<UpkeepTask>> tasks,
                           std::function<bool()> is_busy)
    : options_(options),
      tasks_(std::move(tasks)),
      is_busy_(std::move(is_busy)),
      budget_(options.bytes_per_second) {
  task_.Start("upkeep", [this] { return Step(); });
}

absl::Duration UpkeepRunner::Step() {
  if (std::exchange(has_begun_, true)) GiveWay();
  return WorkOnce();
}

absl::Duration UpkeepRunner::WorkOnce() {
  absl::Duration wait = options_.interval;
  bool has_worked = false;
  for (const std::unique_ptr<UpkeepTask>& task : tasks_) {
    const UpkeepTask::Step step = task->Work(rpc::SteadyNow());
    wait = std::min(wait, step.wait);
    if (step.is_idle) continue;
    has_worked = true;
    budget_.Spend(step.bytes, rpc::SteadyNow());
  }
  return has_worked ? budget_.ready_at() - rpc::SteadyNow() : wait;
}

void UpkeepRunner::GiveWay() {
  const Instant end = rpc::SteadyNow() + kMaxGiveWay;
  while (is_busy_() && rpc::SteadyNow() < end) {
    if (!task_.Sleep(kPause)) return;
  }
}

}  // namespace sextant::storage

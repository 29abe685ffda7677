// See upkeep_runner.h.
#include "storage-node/server/upkeep_runner.h"

#include <algorithm>
#include <utility>

#include "common/rpc/clock.h"

namespace sextant::storage {

UpkeepRunner::UpkeepRunner(const UpkeepOptions& options,
                           std::vector<std::unique_ptr<UpkeepTask>> tasks,
                           const Scheduler* scheduler)
    : options_(options), tasks_(std::move(tasks)), scheduler_(scheduler) {
  if (options.bytes_per_second > 0) budget_.emplace(options.bytes_per_second);
  task_.Start("upkeep", [this] { return WorkOnce(); });
}

absl::Duration UpkeepRunner::WorkOnce() {
  absl::Duration wait = options_.interval;
  bool has_worked = false;
  for (const std::unique_ptr<UpkeepTask>& task : tasks_) {
    Shift shift(scheduler_, task->patience());
    const UpkeepTask::Step step = task->Work(rpc::SteadyNow(), &shift);
    wait = std::min(wait, step.wait);
    if (step.is_idle) continue;
    has_worked = true;
    shift.Rest();
    if (budget_) budget_->Spend(step.bytes, rpc::SteadyNow());
  }
  if (!has_worked) return wait;
  return budget_ ? budget_->ready_at() - rpc::SteadyNow() : absl::ZeroDuration();
}

}  // namespace sextant::storage

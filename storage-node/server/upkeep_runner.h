// UpkeepRunner: the one background thread of a storage node, which carries out its upkeep.
//
// Tasks plug in: each does a little at a time and says how many bytes that was. In between the
// runner rests as the scheduler says, and as a limit of bytes demands if one is set. What a task
// needs, it keeps itself; tasks run on this thread only, in turn. Internal to server/.
//
// Thread-safety: construct, destroy. The destructor waits for the step that is under way.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "common/base/instant.h"
#include "common/base/rate_budget.h"
#include "common/run/periodic_task.h"
#include "storage-node/server/storage_node.h"

namespace sextant::storage {

class UpkeepTask {
 public:
  virtual ~UpkeepTask() = default;
  struct Step {
    bool is_idle = false;  // there was nothing to do: ask again after a while
    uint64_t bytes = 0;    // read and written
    // An idle task that only waits for its budget is asked again after this time.
    absl::Duration wait = absl::InfiniteDuration();
  };
  // A step of more than some milliseconds lets `shift` yield in between.
  virtual Step Work(Instant now, Shift* shift) = 0;
  virtual Patience patience() const { return Patience::kLow; }
};

class UpkeepRunner {
 public:
  // `scheduler` outlives the runner.
  UpkeepRunner(const UpkeepOptions& options, std::vector<std::unique_ptr<UpkeepTask>> tasks,
               const Scheduler* scheduler);

 private:
  // One step of every task. Returns the time until the next.
  absl::Duration WorkOnce();

  const UpkeepOptions options_;
  const std::vector<std::unique_ptr<UpkeepTask>> tasks_;
  const Scheduler* const scheduler_;
  std::optional<RateBudget> budget_;
  run::PeriodicTask task_;  // last: uses all of the above
};

}  // namespace sextant::storage

// UpkeepRunner: the one background thread of a storage node, which carries out its upkeep.
//
// Tasks plug in: each does a little at a time and says how many bytes that was. In between the
// runner gives way: it waits while the committer is at work, a moment at most (a busy node must be
// kept up too), and until the byte budget allows more. What a task needs, it keeps itself; tasks
// run on this thread only, in turn. Internal to server/.
//
// Thread-safety: construct, destroy. The destructor waits for the step that is under way.
#pragma once

#include <functional>
#include <memory>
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
  // Some milliseconds of work at most, not counting waits for the disk.
  virtual Step Work(Instant now) = 0;
};

class UpkeepRunner {
 public:
  // `is_busy`: whether foreground work is under way at this moment.
  UpkeepRunner(const UpkeepOptions& options, std::vector<std::unique_ptr<UpkeepTask>> tasks,
               std::function<bool()> is_busy);

 private:
  absl::Duration Step();
  // One step of every task. Returns the time until the next.
  absl::Duration WorkOnce();
  void GiveWay();

  const UpkeepOptions options_;
  const std::vector<std::unique_ptr<UpkeepTask>> tasks_;
  const std::function<bool()> is_busy_;
  RateBudget budget_;
  bool has_begun_ = false;
  run::PeriodicTask task_;  // last: uses all of the above
};

}  // namespace sextant::storage

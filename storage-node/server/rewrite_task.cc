// See rewrite_task.h.
#include "storage-node/server/rewrite_task.h"

#include <random>

namespace sextant::storage {

UpkeepTask::Step RewriteTask::Work(Instant now, Shift* /*shift*/) {
  if (has_ended_ || !store_->IsMendedByOpening()) return {.is_idle = true};
  if (!due_) {
    constexpr unsigned kSteps = 1024;
    due_ = now + after_ * (0.5 + static_cast<double>(std::random_device()() % kSteps) / kSteps);
  }
  if (now >= *due_) {
    has_ended_ = true;
    end_(absl::DataLossError("a table is damaged"));
  }
  return {.is_idle = true};
}

}  // namespace sextant::storage

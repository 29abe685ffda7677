// The part of RegionMirror (region_mirror.h) that reopens the volume under a term of its own
// (docs/design/regions.md, "Terms").
#include <spdlog/spdlog.h>

#include "common/rpc/logging.h"
#include "compute-node/region/region_mirror.h"

namespace sextant::server {

// The volume repeats this call until it is closed, so a stream that begins later is ended too.
void RegionMirror::InterruptToReopen() {
  std::lock_guard lock(mutex_);
  must_reopen_ = true;
  stopped_.notify_all();
  if (log_ != nullptr) log_->Cancel();
}

bool RegionMirror::MustReopen() const {
  std::lock_guard lock(mutex_);
  return must_reopen_;
}

bool RegionMirror::ReopenWithTerm() {
  const std::shared_ptr<RegionCopy> copy = Copy();
  const bool is_fenced = copy != nullptr && copy->volume().phase() == compute::VolumePhase::kFenced;
  const absl::Status why = absl::UnavailableError(
      is_fenced ? "another node has taken over as this region's mirror: connect again"
                : "the mirror is reopening its volume to change members: retry in a moment");
  spdlog::info("the volume is closed{}", rpc::Fields("why", why));
  Close(why);
  wants_term_ = true;
  std::unique_lock lock(mutex_);
  must_reopen_ = false;
  if (is_fenced) {
    view_.trouble = std::string(why.message());
    lock.unlock();
    if (ways_.step_down && ways_.step_down(why)) return false;
    lock.lock();
    if (stopped_.wait_for(lock, options_.pause, [this] { return is_stopping_; })) return false;
  }
  lock.unlock();
  if (const absl::Status opened = Open({}); !opened.ok()) Close(opened);
  return true;
}

}  // namespace sextant::server

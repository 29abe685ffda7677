// See held_lock.h.
#include "agent/client/held_lock.h"

#include <unistd.h>

#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "common/run/poll.h"

namespace sextant::fleet {
namespace {

constexpr absl::Duration kBeatInterval = absl::Seconds(1);
constexpr absl::Duration kAbandonedAfter = absl::Seconds(8);  // outlasts a failover of the catalog

}  // namespace

bool LockWatch::IsHeld(const CommandLock& lock, Instant now) {
  if (std::exchange(last_, lock) != lock) changed_at_ = now;
  return lock.id != 0 && now < changed_at_ + kAbandonedAfter;
}

CommandLock NewCommandLock(std::string holder) {
  return {.id = static_cast<int64_t>(run::Random64() >> 1 | 1), .holder = std::move(holder)};
}

absl::StatusOr<std::unique_ptr<HeldLock>> HeldLock::Take(const RemoteCluster& cluster,
                                                         const std::string& command,
                                                         absl::Duration timeout) {
  ASSIGN_OR_RETURN(std::unique_ptr<CatalogStore> store, cluster.OpenStore());
  const CommandLock own = NewCommandLock(Text("`sextant ", command, "`, pid ", getpid()));
  LockWatch watch;
  CommandLock seen;
  for (run::Poll poll(timeout, absl::Milliseconds(200)); poll.Next();) {
    ASSIGN_OR_RETURN(seen, store->ReadLock());
    if (watch.IsHeld(seen, run::Now())) continue;
    ASSIGN_OR_RETURN(const bool is_taken, store->SwapLock(seen, own));
    if (is_taken) return std::unique_ptr<HeldLock>(new HeldLock(std::move(store), own.id));
    ASSIGN_OR_RETURN(seen, store->ReadLock());
  }
  return absl::AbortedError(
      Text("another command (", seen.holder,
           ") is changing the cluster: wait until it finishes, then try again"));
}

HeldLock::HeldLock(std::unique_ptr<CatalogStore> store, int64_t id)
    : store_(std::move(store)), id_(id) {
  const auto beat = [this] {
    Replace(/*releases=*/false);
    return kBeatInterval;
  };
  beats_.Start("cluster-lock", beat, kBeatInterval);
}

HeldLock::~HeldLock() {
  beats_.Stop();
  Replace(/*releases=*/true);
}

void HeldLock::Replace(bool releases) {
  const std::lock_guard lock(mutex_);
  const absl::StatusOr<CommandLock> now = store_->ReadLock();
  if (!now.ok() || now->id != id_) return;
  store_->SwapLock(*now, releases ? CommandLock() : CommandLock{id_, now->holder, now->beats + 1})
      .IgnoreError();
}

absl::Status HeldLock::Check() {
  const std::lock_guard lock(mutex_);
  return store_->CheckLock(id_);
}

}  // namespace sextant::fleet

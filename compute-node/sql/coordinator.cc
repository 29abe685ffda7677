// See coordinator.h.
#include "compute-node/sql/coordinator.h"

#include <utility>
#include <vector>

#include "common/run/clock.h"

namespace sextant::sql {

TransactionCoordinator::Access::~Access() {
  Machines& machines = coordinator_.machines_;
  std::vector<std::function<void()>> wakes;
  for (const TransactionId id : machines.locks.TakeGranted()) {
    auto waiter = coordinator_.waiting_.extract(id);
    if (!waiter.empty()) wakes.push_back(std::move(waiter.mapped()));
  }
  coordinator_.locks_statements_.store(machines.policy.locks_statements(),
                                       std::memory_order_relaxed);
  lock_.unlock();
  for (const std::function<void()>& wake : wakes) wake();
}

TransactionId TransactionCoordinator::Join(bool is_concurrent) {
  const std::lock_guard lock(mutex_);
  last_id_ = last_id_.Next();
  ++members_;
  if (is_concurrent) {
    concurrent_.insert(last_id_);
    has_concurrent_ = true;
  }
  return last_id_;
}

void TransactionCoordinator::Leave(TransactionId id) {
  const Access machines = access();
  waiting_.erase(id);
  machines->locks.Release(id, run::Now());
  machines->ids.Release(id);
  if (concurrent_.erase(id) > 0) has_concurrent_ = !concurrent_.empty();
  if (--members_ == 0) machines->ids.Clear();
}

void TransactionCoordinator::WhenGranted(TransactionId id, std::function<void()> granted) {
  {
    const std::lock_guard lock(mutex_);
    if (machines_.locks.IsWaiting(id)) {
      waiting_[id] = std::move(granted);
      return;
    }
  }
  granted();
}

bool TransactionCoordinator::is_idle() const {
  const std::lock_guard lock(mutex_);
  return members_ == 0 && waiting_.empty() && machines_.locks.empty() && machines_.ids.empty();
}

}  // namespace sextant::sql

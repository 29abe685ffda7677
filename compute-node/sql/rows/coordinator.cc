// See coordinator.h.
#include "compute-node/sql/rows/coordinator.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace sextant::sql {

TransactionCoordinator::Access::~Access() {
  std::vector<std::function<void()>> wakes;
  for (const LockOwner owner : machines_.locks.TakeWoken()) {
    auto waiter = machines_.wakes.extract(owner);
    if (!waiter.empty()) wakes.push_back(std::move(waiter.mapped()));
  }
  lock_.unlock();
  for (const std::function<void()>& wake : wakes) wake();
}

void TransactionCoordinator::EndTransaction(LockOwner owner, std::optional<Lsn> commit) {
  const Access machines = access();
  machines->locks.EndTransaction(owner, commit);
  machines->ids.Release(owner);
  if (--machines->transactions == 0) machines->ids.Clear();
}

void TransactionCoordinator::EndDefinition(Lsn end) {
  const std::lock_guard lock(mutex_);
  defined_through_ = std::max(defined_through_.load(), end.value());
  --open_definitions_;
}

bool TransactionCoordinator::is_idle() {
  const Access machines = access();
  return !has_concurrent() && open_definitions_ == 0 && machines->transactions == 0 &&
         machines->wakes.empty() && machines->locks.empty() && machines->ids.empty();
}

}  // namespace sextant::sql

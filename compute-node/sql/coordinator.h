// TransactionCoordinator: what the transactions of one executor share. It guards the machines of
// compute-node/transactions with one lock, and wakes the sessions that wait for row locks.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <mutex>
#include <set>

#include "compute-node/transactions/conflict_policy.h"
#include "compute-node/transactions/id_reservations.h"
#include "compute-node/transactions/row_lock_table.h"

namespace sextant::sql {

class TransactionCoordinator {
 public:
  struct Machines {
    RowLockTable locks;
    IdReservations ids;
    ConflictPolicy policy;
  };

  // Holds the coordinator's lock while it lives. Its end wakes those who were granted a row lock.
  class Access {
   public:
    explicit Access(TransactionCoordinator* coordinator)
        : coordinator_(*coordinator), lock_(coordinator->mutex_) {}
    ~Access();
    Access(const Access&) = delete;
    Access& operator=(const Access&) = delete;
    Machines* operator->() const { return &coordinator_.machines_; }

   private:
    TransactionCoordinator& coordinator_;
    std::unique_lock<std::mutex> lock_;
  };
  Access access() { return Access(this); }

  // A transaction joins before it uses the machines. Leaving releases all that it holds.
  TransactionId Join(bool is_concurrent);
  void Leave(TransactionId id);

  // Calls `granted` once the transaction waits for no row lock, possibly inside this call. It
  // replaces the function of an earlier call.
  void WhenGranted(TransactionId id, std::function<void()> granted);

  // These two need no lock, so other transactions pay nothing while both are false.
  bool has_concurrent() const { return has_concurrent_.load(); }
  bool locks_statements() const { return locks_statements_.load(std::memory_order_relaxed); }

  // Whether no transaction, row lock or reserved id is left.
  bool is_idle() const;

 private:
  mutable std::mutex mutex_;
  Machines machines_;
  TransactionId last_id_;
  std::set<TransactionId> concurrent_;
  size_t members_ = 0;
  std::map<TransactionId, std::function<void()>> waiting_;
  std::atomic<bool> has_concurrent_{false};
  std::atomic<bool> locks_statements_{false};
};

}  // namespace sextant::sql

// TransactionCoordinator: what the sessions of one executor share. It guards the machines of
// compute-node/transactions with one lock, and wakes the sessions that wait.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>

#include "compute-node/transactions/id_reservations.h"
#include "compute-node/transactions/lock_table.h"

namespace sextant::sql {

class TransactionCoordinator : public std::enable_shared_from_this<TransactionCoordinator> {
 public:
  struct Machines {
    LockTable locks;
    IdReservations ids;
    size_t transactions = 0;                  // that use them
    std::map<LockOwner, int64_t> client_ids;  // of those that hold named locks
    // Called once, when the owner's wait is decided.
    std::map<LockOwner, std::function<void()>> wakes;
  };

  // Holds the coordinator's lock while it lives. Its end wakes those whose waits were decided.
  class Access {
   public:
    explicit Access(TransactionCoordinator* coordinator)
        : machines_(coordinator->machines_), lock_(coordinator->mutex_) {}
    ~Access();
    Access(const Access&) = delete;
    Access& operator=(const Access&) = delete;
    Machines* operator->() const { return &machines_; }

   private:
    Machines& machines_;
    std::unique_lock<std::mutex> lock_;
  };
  Access access() { return Access(this); }

  // Releases its row locks and its ids. `commit`: as in LockTable.
  void EndTransaction(LockOwner owner, std::optional<Lsn> commit);

  LockOwner NewOwner() { return LockOwner(++last_owner_); }
  Ticket NewTicket() { return Ticket(++last_ticket_); }
  // While no concurrent transaction is open, a short write need not find out which rows it changes.
  // A transaction counts as one while the result lives.
  struct Uncount {
    void operator()(TransactionCoordinator* coordinator) const { --coordinator->concurrent_; }
  };
  using Counted = std::unique_ptr<TransactionCoordinator, Uncount>;
  Counted CountConcurrent() {
    ++concurrent_;
    return Counted(this);
  }
  bool has_concurrent() const { return concurrent_ > 0; }

  // A definition takes no row locks, and may renumber or delete locked rows. The holder of the
  // write lock reports one before it runs. Staging may put any number of LSNs before its commit, so
  // it counts as newer than every snapshot until it ends, with an LSN at or above that commit.
  void BeginDefinition() { ++open_definitions_; }
  void EndDefinition(Lsn end);
  bool MayBeDefinedAfter(Lsn snapshot) const {
    return open_definitions_ > 0 || snapshot.value() < defined_through_;
  }

  // Whether no transaction, definition, lock or reserved id is left.
  bool is_idle();

 private:
  std::mutex mutex_;
  Machines machines_;
  std::atomic<uint64_t> last_owner_{0}, last_ticket_{0}, defined_through_{0};
  std::atomic<int> concurrent_{0}, open_definitions_{0};
};

}  // namespace sextant::sql

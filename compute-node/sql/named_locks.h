// NamedLocks: the locks of MySQL's GET_LOCK(). They are in the writer's memory, so they are the
// same for the clients of all edges, and a failover ends them together with their sessions.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>

namespace sextant::sql {

class NamedLocks {
 public:
  using Owner = const void*;
  static constexpr size_t kMaxLocksOfOwner = 10'000;

  enum class Attempt { kTaken, kBusy, kDeadlock, kTooMany };
  // An owner may take a lock again, and must release it as often. After kBusy it counts as waiting
  // for the lock, until it has it or calls StopWaiting. `client_id` is for HolderOf.
  Attempt TryTake(Owner owner, int64_t client_id, const std::string& name);
  void StopWaiting(Owner owner);
  // False: another owner has it. nullopt: nobody has it.
  std::optional<bool> Release(Owner owner, const std::string& name);
  // Returns how many calls of Release that saves.
  int64_t ReleaseAll(Owner owner);

  std::optional<int64_t> HolderOf(const std::string& name) const;
  bool HoldsAny(Owner owner) const;

 private:
  struct Lock {
    Owner owner = nullptr;
    int64_t client_id = 0;
    int64_t count = 0;
  };
  bool WaitsFor(Owner waiter, Owner holder) const;

  mutable std::mutex mutex_;
  std::map<std::string, Lock> locks_;
  std::map<Owner, size_t> held_;  // the number of an owner's locks, if it has any
  std::map<Owner, std::string> awaited_;
};

}  // namespace sextant::sql

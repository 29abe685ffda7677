// HeldLock: the cluster's lock, for a command that takes several steps.
//
// The holder shows that it lives every second, and another command takes the lock from one that
// does not. That only spares the operator a manual release. What must not happen twice is fenced by
// the lock's id, in CatalogStore::Update and by Check.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>

#include "absl/status/statusor.h"
#include "agent/client/remote_cluster.h"
#include "common/base/instant.h"
#include "common/run/periodic_task.h"

namespace sextant::fleet {

// How long a command waits for its turn, in both kinds of cluster.
inline constexpr absl::Duration kCommandLockTimeout = absl::Minutes(1);

// Tells from successive reads of the lock whether a living command holds it.
class LockWatch {
 public:
  bool IsHeld(const CommandLock& lock, Instant now);

 private:
  CommandLock last_;
  Instant changed_at_;
};

CommandLock NewCommandLock(std::string holder);

class HeldLock {
 public:
  // `command`: what others are told. ABORTED: other commands have held it for all of `timeout`.
  static absl::StatusOr<std::unique_ptr<HeldLock>> Take(
      const RemoteCluster& cluster, const std::string& command,
      absl::Duration timeout = kCommandLockTimeout);
  ~HeldLock();

  int64_t id() const { return id_; }
  // ABORTED: another command has taken it.
  absl::Status Check();

 private:
  HeldLock(std::unique_ptr<CatalogStore> store, int64_t id);
  // Does nothing if the lock is another's.
  void Replace(bool releases);

  std::mutex mutex_;  // of store_
  const std::unique_ptr<CatalogStore> store_;
  const int64_t id_;
  run::PeriodicTask beats_;  // last: it uses the others
};

}  // namespace sextant::fleet

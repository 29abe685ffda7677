// SessionBackend runs the requests of one client: on the executor of a compute node, or in the
// regions behind an edge. ClientSession is its only user.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "sql/request/types.h"

namespace sextant::sql {

// Sessions as the lock table numbers them; 0: none.
struct LockWaits {
  uint64_t owner = 0;
  std::vector<uint64_t> awaited;  // the holders of the row lock or named lock that it waits for
  bool awaits_write_lock = false;
  std::string progress;  // of its work under the write lock; may be empty
};

// The destructor rolls back an open transaction. It never runs during a request.
class SessionBackend {
 public:
  virtual ~SessionBackend() = default;

  // Runs one request. The last response has is_last. `finished` is called when the backend takes
  // the next request, possibly inside this call.
  virtual void Execute(Request request, std::shared_ptr<ResponseSink> sink,
                       std::function<void()> finished) = 0;

  // --- From any thread, under the caller's lock. These neither block nor call back.
  // Stops this request and all later ones with the error `why`. OK: the client is gone.
  virtual void Cancel(const absl::Status& why) = 0;
  // Stops statements with the error `why`, until it is called again with OK. A commit that was
  // sent is still awaited.
  virtual void Interrupt(const absl::Status& why) = 0;
  // How long it has held the write lock. nullopt: it does not hold it, or cannot know.
  virtual std::optional<absl::Duration> write_lock_time() const { return std::nullopt; }
  virtual LockWaits lock_waits() const { return {}; }
};

}  // namespace sextant::sql

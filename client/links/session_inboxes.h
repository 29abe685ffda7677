// SessionInboxes: what has come for the sessions of one shared SQL channel, until they take it.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "common/base/instant.h"
#include "common/channel/calls.h"
#include "common/run/thread.h"
#include "sql/session/memory_budget.h"

namespace sextant::client {

class SessionInboxes {
 public:
  struct End {
    absl::Status why;         // OK: the session goes on
    bool is_orderly = false;  // the node has said that what it did not answer was not begun
  };
  enum class Awaited : uint8_t { kHello, kAnswer };

  // --- for the connection. An error ends it.
  absl::Status Take(const channel::Frame& frame);
  void EndAll(const absl::Status& why);

  // --- for sessions
  channel::CallId Add();
  void Remove(channel::CallId id);
  // False: it has ended before.
  bool EndOne(channel::CallId id, const absl::Status& why);
  // Whether that, or the end, has come by `deadline`.
  bool Await(channel::CallId id, Awaited awaited, Instant deadline);
  // As SqlStream::WhenAnswered.
  bool WhenAnswered(channel::CallId id, const std::function<void()>& ready);
  std::optional<std::string> TakeAnswer(channel::CallId id);
  End end(channel::CallId id);

  struct Facts {
    size_t sessions = 0;
    uint64_t frames = 0;      // that have come
    bool is_awaited = false;  // a session waits for the node
    bool is_over = false;
    Instant refused_at = Instant::Min();  // when the node last refused a session
  };
  Facts facts();

 private:
  struct Inbox {
    bool Has(Awaited awaited) const {
      return !end.why.ok() || (awaited == Awaited::kHello ? has_hello : !answers.empty());
    }

    bool has_hello = false;
    std::deque<std::string> answers;
    channel::PartJoiner next_answer;
    sql::MemoryReservation memory;
    End end;
    std::function<void()> ready;
    run::Condition changed;
  };

  bool Store(const channel::Frame& frame, Inbox* inbox);
  // Returns what is to be called without the lock.
  std::function<void()> Wake(Inbox* inbox);

  std::mutex mutex_;  // of what follows
  std::map<channel::CallId, Inbox> inboxes_;
  channel::CallId last_id_;
  absl::Status why_over_;
  uint64_t frames_ = 0;
  int waiters_ = 0;
  Instant refused_at_ = Instant::Min();
};

}  // namespace sextant::client

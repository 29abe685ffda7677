// SessionInboxes: keeps the node's answers on one shared link until their sessions take them.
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
    absl::Status why;         // This is OK while the session is open.
    bool is_orderly = false;  // The node has said that unanswered requests were not begun.
  };
  enum class Awaited : uint8_t { kHello, kAnswer };

  // --- For the connection. An error from Take ends the connection.
  absl::Status Take(const channel::Frame& frame);
  void EndAll(const absl::Status& why);

  // --- For sessions
  channel::CallId Add();
  void Remove(channel::CallId id);
  // Returns false if the session has ended before.
  bool EndOne(channel::CallId id, const absl::Status& why);
  // Returns whether the awaited frame, or the end of the session, has come by `deadline`.
  bool Await(channel::CallId id, Awaited awaited, Instant deadline);
  // As SqlStream::WhenAnswered.
  bool WhenAnswered(channel::CallId id, const std::function<void()>& ready);
  std::optional<std::string> TakeAnswer(channel::CallId id);
  End end(channel::CallId id);

  struct Facts {
    size_t sessions = 0;
    uint64_t frames = 0;      // This counts all frames from the node.
    bool is_awaited = false;  // A session waits for the node.
    bool is_over = false;
    Instant refused_at = Instant::Min();  // The node last refused a session at this time.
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

  // Returns false if the frame breaks the protocol.
  bool Store(const channel::Frame& frame, Inbox* inbox);
  // Returns the session's callback if that is due. The caller runs it without the mutex.
  std::function<void()> Wake(Inbox* inbox);

  std::mutex mutex_;  // The mutex guards the members below.
  std::map<channel::CallId, Inbox> inboxes_;
  channel::CallId last_id_;
  absl::Status why_over_;
  uint64_t frames_ = 0;
  int waiters_ = 0;  // This counts the threads in Await and the callbacks of WhenAnswered.
  Instant refused_at_ = Instant::Min();
};

}  // namespace sextant::client

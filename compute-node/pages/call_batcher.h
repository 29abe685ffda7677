// CallBatcher: sends the claims or creations for many segments of one node in few messages.
//
// The first request leaves at once. Requests that arrive while a message is in flight share the
// next one, so no timer is needed. A node of an older release has no calls for lists, and gets a
// limited number of single calls at a time.
//
// Thread-safety: Call from any thread. Callbacks run without the lock.
#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <functional>
#include <iterator>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "common/protocol/storage_messages.h"
#include "compute-node/pages/storage_peer.h"

namespace sextant::compute {

// Extends the timeout of a call about many segments. It is generous, because repeating such a call
// only adds to the load that made it late. Keepalive pings detect a dead node sooner.
inline constexpr absl::Duration kTimePerSegment = absl::Milliseconds(10);

template <typename Request>
class CallBatcher {
 public:
  static constexpr size_t kMaxList = 4096;
  static constexpr size_t kMaxSingleCalls = 64;

  // Each calls `done` exactly once. A list gets one reply for each request, or UNIMPLEMENTED.
  using SendOne =
      std::function<void(const Request&, absl::Duration, Done<protocol::SegmentStatus>)>;
  using SendList = std::function<void(const std::vector<Request>&, absl::Duration,
                                      Done<protocol::SegmentReplies>)>;

  CallBatcher(SendOne send_one, SendList send_list)
      : send_one_(std::move(send_one)), send_list_(std::move(send_list)) {}

  // The timeout begins when the request is sent.
  void Call(Request request, absl::Duration timeout, Done<protocol::SegmentStatus> done) {
    std::unique_lock lock(mutex_);
    queue_.push_back({std::move(request), timeout, std::move(done)});
    SendQueued(std::move(lock));
  }

 private:
  struct Waiting {
    Request request;
    absl::Duration timeout;
    Done<protocol::SegmentStatus> done;
  };
  using List = std::vector<Waiting>;

  void SendQueued(std::unique_lock<std::mutex> lock) {
    if (in_flight_ > 0) return;
    if (queue_.empty()) {
      lacks_lists_ = false;  // the node may be upgraded before the next request
      return;
    }
    const size_t count = std::min(queue_.size(), lacks_lists_ ? kMaxSingleCalls : kMaxList);
    const auto end = queue_.begin() + static_cast<std::ptrdiff_t>(count);
    List list(std::make_move_iterator(queue_.begin()), std::make_move_iterator(end));
    queue_.erase(queue_.begin(), end);
    const bool is_single = lacks_lists_ || count == 1;
    in_flight_ = is_single ? count : 1;
    lock.unlock();
    is_single ? SendEach(std::move(list)) : SendTogether(std::move(list));
  }

  void SendEach(List list) {
    for (Waiting& waiting : list) {
      send_one_(
          waiting.request, waiting.timeout, [this, done = std::move(waiting.done)](auto reply) {
            // A list fails faster than its requests would one by one.
            const bool is_away =
                absl::IsUnavailable(reply.status()) || absl::IsDeadlineExceeded(reply.status());
            done(std::move(reply));
            std::unique_lock lock(mutex_);
            if (is_away) lacks_lists_ = false;
            --in_flight_;
            SendQueued(std::move(lock));
          });
    }
  }

  void SendTogether(List list) {
    std::vector<Request> requests;
    absl::Duration timeout;
    for (const Waiting& waiting : list) {
      requests.push_back(waiting.request);
      timeout = std::max(timeout, waiting.timeout);
    }
    send_list_(requests, timeout + kTimePerSegment * requests.size(),
               [this, sent = std::make_shared<List>(std::move(list))](auto replies) {
                 Answer(std::move(*sent), std::move(replies));
               });
  }

  void Answer(List list, absl::StatusOr<protocol::SegmentReplies> replies) {
    const bool is_unknown = absl::IsUnimplemented(replies.status());
    for (size_t i = 0; i < list.size() && !is_unknown; ++i) {
      list[i].done(replies.ok() ? std::move((*replies)[i]) : replies.status());
    }
    std::unique_lock lock(mutex_);
    if (is_unknown) {
      lacks_lists_ = true;
      queue_.insert(queue_.begin(), std::make_move_iterator(list.begin()),
                    std::make_move_iterator(list.end()));
    }
    --in_flight_;
    SendQueued(std::move(lock));
  }

  const SendOne send_one_;
  const SendList send_list_;

  std::mutex mutex_;  // of what follows
  std::deque<Waiting> queue_;
  size_t in_flight_ = 0;  // messages
  bool lacks_lists_ = false;
};

}  // namespace sextant::compute

// Delivery gives the responses of one request to its client, cut as a compute node cuts them. It
// makes the router wait while the client takes no rows.
//
// Thread-safety: one thread sends. Stop may be called from any.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "common/run/thread.h"
#include "common/run/worker_pool.h"
#include "sql/request/types.h"

namespace sextant::shard {

class Delivery : public std::enable_shared_from_this<Delivery> {
 public:
  // `finished` is called when the last response has left, or is not wanted.
  Delivery(run::WorkerPool* pool, sql::Request request, std::shared_ptr<sql::ResponseSink> sink,
           std::function<void()> finished)
      : pool_(*pool),
        request_(std::move(request)),
        is_one_shot_(sink->is_one_shot()),
        sink_(std::move(sink)),
        finished_(std::move(finished)) {}

  const sql::Request& request() const { return request_; }
  bool is_one_shot() const { return is_one_shot_; }

  // Does not wait.
  void Send(sql::Response response);
  // Until all that was sent is on its way. After `patience`, the client is disconnected.
  absl::Status AwaitClient(absl::Duration patience);
  // Ends that wait, and all later ones, with the error `why`. It neither blocks nor calls back.
  void Stop(const absl::Status& why, bool ends_session);

 private:
  void OnSent(bool is_wanted);
  void SendNext();
  void Finish();
  void AbortIfSending();

  run::WorkerPool& pool_;
  const sql::Request request_;
  const bool is_one_shot_;

  std::mutex mutex_;  // of what follows
  run::Condition changed_;
  // Given up at the end: whoever calls Stop must not become the last owner of a session.
  std::shared_ptr<sql::ResponseSink> sink_;
  std::function<void()> finished_;
  std::deque<sql::Response> parts_;
  bool is_sending_ = false, is_wanted_ = true, has_last_ = false;
  absl::Status why_stopped_;
};

}  // namespace sextant::shard

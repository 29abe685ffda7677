// CursorCall: runs one POST /v3/cursor. Internal to frontend/http.
//
// The baton is in the first line, and clients use it as soon as they have it: libSQL's Rust client
// reads as many rows as it wants, and then either drops the answer or keeps it for later. So a
// request with that baton waits until the batch is over. Meanwhile the lines that the client does
// not take are kept in memory, or each of the two would wait for the other.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "frontend/hrana/cursor.h"
#include "frontend/http/hrana_call.h"

namespace sextant::frontend {

class CursorCall final : public HranaCall {
 public:
  CursorCall(std::vector<hrana::Step> steps, HranaStreams* streams,
             std::unique_ptr<OpenStream> stream, std::shared_ptr<HttpAnswer> answer);

  // Calls `then` once the stream is idle or has ended. At most once, from any thread.
  void WhenFinished(std::function<void()> then);

  // --- ResponseSink
  void Send(sql::Response response, std::function<void(bool)> sent) override;
  void Abort() override;

 private:
  using Lock = std::unique_lock<std::mutex>;

  std::optional<sql::Request> Next() override;
  void Finish() override;
  void OnClientGone() override;
  void OnWritten(bool is_written);

  // With the lock.
  void QueueLines();
  void StopStatement();
  // Releases the lock, and then writes and resumes what can go on.
  void Advance(Lock lock);

  const std::string baton_;
  std::mutex mutex_;  // of what follows, and of stream_'s state
  hrana::Cursor cursor_;
  std::deque<std::string> unsent_;
  sql::MemoryReservation unsent_memory_;
  std::function<void(bool)> sent_;  // the statement waits for it
  std::function<void()> next_request_;
  bool has_baton_ = false;  // the client may have
  bool is_writing_ = false;
  bool is_finished_ = false;  // the stream is not this call's any more
  bool is_output_over_ = false;
};

}  // namespace sextant::frontend

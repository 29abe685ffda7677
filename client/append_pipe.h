// AppendPipe: mini-transactions one after the other over one stream to the writer, many under way.
//
// What the writer has not begun when its stream ends goes to the next one, in the order in which it
// came; of what may have been begun, the outcome is unknown. Thread-safe; internal to client/.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <mutex>

#include "client/volume_calls.h"
#include "common/run/thread.h"

namespace sextant::client {

class AppendPipe {
 public:
  explicit AppendPipe(std::shared_ptr<VolumeCalls> calls) : calls_(std::move(calls)) {}
  // Waits for what is under way; what no writer has taken yet ends with CANCELLED.
  ~AppendPipe();

  void Append(v1::AppendMtrRequest request, Volume::Appended done);

 private:
  using Stream = grpc::ClientReaderWriter<v1::AppendMtrBatch, v1::AppendMtrAnswers>;
  struct Entry {
    v1::AppendMtrRequest request;
    Volume::Appended done;
  };

  void Run();  // the thread that connects and sends
  VolumeCalls::Tried RunStream(const VolumeNode& node);
  // Waits for requests to send; false: the stream is to take no more.
  bool TakeBatch(const VolumeNode& node, v1::AppendMtrBatch* batch);
  // Until the stream ends; whether there were any.
  bool ReadAnswers(Stream* stream);
  void Answer(const v1::AppendMtrResponse& response);
  // Answers the oldest ones with an error: those that were sent, or all.
  void Fail(const absl::Status& why, bool is_sent_only);
  bool IsClosing();

  const std::shared_ptr<VolumeCalls> calls_;
  std::mutex mutex_;  // of what follows
  run::Condition changed_;
  std::deque<Entry> entries_;  // in their order
  size_t sent_ = 0;            // of entries_, from the front
  uint64_t last_id_ = 0;
  bool is_ending_ = false;   // the stream takes no more
  bool is_closing_ = false;  // nor does this
  run::Thread thread_;       // from the first request on
};

}  // namespace sextant::client

// AppendPipe: mini-transactions one after the other over one stream to the writer, many under way.
//
// What the writer has not begun when its stream ends goes to the next one, in the order in which it
// came; of what may have been begun, the outcome is unknown. A pipe of record appends, which are
// harmless when repeated, sends those again too, and whatever was refused for the moment.
//
// One thread connects and sends, and one reads the answers. On a channel, two others send too,
// which saves a hand-off: the caller when nothing is under way, and the reading thread for its
// callbacks. Thread-safe; internal to client/.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "client/append_link.h"
#include "client/volume_calls.h"
#include "common/run/thread.h"

namespace sextant::client {

class AppendPipe {
 public:
  explicit AppendPipe(std::shared_ptr<VolumeCalls> calls, bool repeats = false)
      : calls_(std::move(calls)), repeats_(repeats) {}
  // Waits for what is under way; what no writer has taken yet ends with CANCELLED.
  ~AppendPipe();

  // `mtr`: of EncodeMtr.
  void Append(std::string mtr, Volume::Appended done);

 private:
  using Lock = std::unique_lock<std::mutex>;
  struct Entry {
    std::string mtr;
    Volume::Appended done;
    bool may_be_appended = false;  // by an earlier stream
  };

  void Run();  // the thread that connects and sends
  VolumeCalls::Tried RunStream(const VolumeNode& node);
  void SendUntilEnd();
  // Until the stream ends; whether any request was answered for good.
  bool ReadAnswers(AppendLink* link);
  bool Answer(const std::vector<page::AppendAnswer>& answers);
  // Answers the oldest ones with an error: those that were sent, or all.
  void Fail(const absl::Status& why, bool is_sent_only);
  bool IsClosing();

  // With the mutex.
  bool MaySend() const;
  bool has_channel() const { return link_->transport() == AppendTransport::kChannel; }
  // Sends one message, and releases the mutex meanwhile.
  void SendNext(Lock* lock);
  void WakeSenderIfNeeded();

  const std::shared_ptr<VolumeCalls> calls_;
  const bool repeats_;
  std::string message_;          // of the thread that is sending
  std::vector<Entry> answered_;  // of the thread that reads; kept for its memory

  std::mutex mutex_;  // of what follows
  run::Condition changed_;
  std::deque<Entry> entries_;         // in their order
  size_t sent_ = 0, sent_bytes_ = 0;  // of entries_, from the front
  AppendLink* link_ = nullptr;        // null: no stream takes requests
  const VolumeNode* node_ = nullptr;  // of link_
  std::thread::id answering_;         // the thread that is running callbacks
  absl::Status setback_;              // not OK: all that this stream has sent is to be repeated
  bool is_sending_ = false;
  bool is_ending_ = false;   // the stream takes no more
  bool is_closing_ = false;  // nor does this
  run::Thread thread_;       // from the first request on
};

}  // namespace sextant::client

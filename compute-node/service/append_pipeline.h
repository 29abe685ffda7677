// AppendPipeline: one client's mini-transactions, whatever carries them. Internal to server/.
//
// They are appended in the order in which they came, each as soon as the one before has its LSN.
// Answers leave in the same order, each once its commit is durable. So any number may be under way.
// The requests of one message share the write lock, a batch of redo and one wait for durability.
//
// Thread-safe. A subclass is the transport, and is owned by a shared_ptr. What is under way in the
// volume holds it too.
#pragma once

#include <deque>
#include <memory>
#include <mutex>
#include <span>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/page/append_answer.h"
#include "common/page/edit_batch.h"
#include "common/run/trampoline.h"
#include "compute-node/service/volume_backend.h"

namespace sextant::server {

class AppendPipeline : public OpenCall, public std::enable_shared_from_this<AppendPipeline> {
 public:
  // Messages that were not begun are dropped. The first reason counts; OK is one.
  void End(const absl::Status& why) final;

 protected:
  explicit AppendPipeline(VolumeUse use) : use_(std::move(use)) {}

  VolumeBackend& backend() const { return *use_; }
  std::mutex& mutex() { return mutex_; }

  // --- Without the mutex, one call at a time.
  // Ignored after End. `bytes`: the size of the message.
  void Take(page::EditBatch batch, size_t bytes);

  // --- With the mutex.
  // Answers may be ready, a message may have been appended, or the end may have come.
  virtual void Changed() = 0;
  // Replaces `answers` with the next ones that are ready, at most `limit`.
  void TakeReady(size_t limit, std::vector<page::AppendAnswer>* answers);
  // Requests that were taken, and whose answers were not.
  size_t unanswered() const { return answers_.size() + unappended_; }
  bool is_appending() const { return unappended_ > 0; }
  size_t waiting_bytes() const { return waiting_bytes_; }  // of the messages that were not begun
  bool is_ending() const { return is_ending_; }
  const absl::Status& why_ending() const { return why_ending_; }

 private:
  struct Message {
    std::shared_ptr<const page::EditBatch> batch;
    size_t bytes = 0;
  };
  struct Slot {
    page::AppendAnswer answer;
    bool is_ready = false;
  };
  // Consecutive answers that wait for one LSN, by number.
  struct Run {
    uint64_t begin = 0, end = 0;
    Lsn last;
    absl::Duration timeout;
  };

  void AppendNextMessage();
  void Appended(std::span<const absl::StatusOr<Lsn>> results);
  void Answered(const Run& run, const absl::Status& status);

  const VolumeUse use_;
  run::Trampoline messages_;

  std::mutex mutex_;                                // of what follows, and of the subclass
  std::deque<Message> waiting_;                     // not begun
  size_t waiting_bytes_ = 0;                        // of waiting_
  std::shared_ptr<const page::EditBatch> current_;  // being appended
  size_t next_ = 0;                                 // in current_
  size_t unappended_ = 0;                           // requests in current_ and waiting_
  bool is_busy_ = false;                            // AppendNextMessage will be called again
  std::deque<Slot> answers_;                        // in the order of the requests
  uint64_t first_ = 0;                              // the number of answers_.front()
  bool is_ending_ = false;
  absl::Status why_ending_;
};

}  // namespace sextant::server

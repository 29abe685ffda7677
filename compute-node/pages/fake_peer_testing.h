// FakePeer: a storage node that answers reads of pages with what a test says. Tests only.
#pragma once

#include <deque>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "compute-node/pages/storage_peer.h"

namespace sextant::compute::testing {

using PagesReply = absl::StatusOr<protocol::ReadPagesReply>;

inline PagesReply PageAt(uint64_t lsn, size_t bytes = 512) {
  protocol::ReadPagesReply reply;
  reply.pages.push_back({Lsn(lsn), std::string(bytes, 'p')});
  return reply;
}

// Answers reads with what the test says, at once, or never before Shutdown.
class FakePeer final : public StoragePeer {
 public:
  explicit FakePeer(std::string name) : name_(std::move(name)) {}

  const std::string& node() const override { return name_; }
  void ReadPages(const protocol::ReadPagesRequest&, absl::Duration timeout,
                 Done<protocol::ReadPagesReply> done) override {
    PagesReply answer;
    {
      std::lock_guard lock(mutex_);
      timeouts_.push_back(timeout);
      if (is_silent_) {
        held_.push_back(std::move(done));
        return;
      }
      answer = answers_.front();
      if (answers_.size() > 1) answers_.pop_front();
    }
    done(std::move(answer));
  }
  // One after the other; the last again and again.
  void Answer(std::deque<PagesReply> answers) {
    std::lock_guard lock(mutex_);
    answers_ = std::move(answers);
    is_silent_ = false;
  }
  void Answer(PagesReply answer) { Answer(std::deque<PagesReply>{std::move(answer)}); }
  void StaySilent() {
    std::lock_guard lock(mutex_);
    is_silent_ = true;
  }
  int reads() { return static_cast<int>(timeouts().size()); }
  // That reads were asked with.
  std::vector<absl::Duration> timeouts() {
    std::lock_guard lock(mutex_);
    return timeouts_;
  }

  void OpenStream(StreamEvents) override {}
  void SendBatch(const log::EncodedBatch&) override {}
  void SendProbe(const protocol::EpochProbe&) override {}
  void GetStatus(absl::Duration, Done<protocol::NodeStatus>) override {}
  void CreateSegment(const protocol::CreateSegmentRequest&, absl::Duration,
                     Done<protocol::SegmentStatus>) override {}
  void DropSegment(const protocol::DropSegmentRequest&, absl::Duration,
                   Done<protocol::DropSegmentReply>) override {}
  void RaiseEpoch(const protocol::RaiseEpochRequest&, absl::Duration,
                  Done<protocol::SegmentStatus>) override {}
  void ReadLog(const protocol::ReadLogRequest&, absl::Duration,
               Done<protocol::ReadLogReply>) override {}
  void Shutdown() override { FailHeld(absl::UnavailableError("shut down")); }
  // Answers the reads that came while it was silent.
  void FailHeld(const absl::Status& error) {
    std::vector<Done<protocol::ReadPagesReply>> held;
    {
      std::lock_guard lock(mutex_);
      held.swap(held_);
    }
    for (auto& done : held) done(error);
  }

 private:
  const std::string name_;
  std::mutex mutex_;
  std::deque<PagesReply> answers_ = {absl::UnavailableError("not told")};
  bool is_silent_ = false;
  std::vector<absl::Duration> timeouts_;
  std::vector<Done<protocol::ReadPagesReply>> held_;
};

}  // namespace sextant::compute::testing

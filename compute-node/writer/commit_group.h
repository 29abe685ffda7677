// CommitGroup: decides how long commits wait for others to share their batch. Core.
//
// A batch costs six network writes and six syncs, whatever it holds. While transactions queue for
// the write lock, more commits are about to come, so the batch waits until the queue is empty.
// A commit does not wait for a single transaction: that one is better run during the round trip.
// Nor do many commits wait for a few more, because all clients would then move as one convoy, and
// the writer would be idle during each round trip.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "absl/time/time.h"
#include "common/base/instant.h"

namespace sextant::compute {

class CommitGroup {
 public:
  // `max_delay`: the longest wait of a commit.
  explicit CommitGroup(absl::Duration max_delay) : max_delay_(max_delay) {}

  // A commit of `bytes` was appended while `waiting` transactions queue for the write lock.
  void Add(uint64_t bytes, size_t waiting, Instant now) {
    if (!is_open_) {
      if (waiting < 2) return;
      is_open_ = true;
      deadline_ = now + max_delay_;
      bytes_ = commits_ = 0;
    }
    bytes_ += bytes;
    const bool has_many = ++commits_ >= std::max(kManyCommits, waiting / 2);
    if (waiting == 0 || has_many || bytes_ >= kMaxBytes || now >= deadline_) is_open_ = false;
  }
  // The group may be waiting for a transaction that takes long, or writes nothing.
  void Tick(Instant now) {
    if (now >= deadline_) is_open_ = false;
  }

  // The holder of the write lock cannot commit before the group has.
  void Close() { is_open_ = false; }

  // While it is open, its commits are not sent.
  bool is_open() const { return is_open_; }
  Instant deadline() const { return deadline_; }

 private:
  // Sharing a batch saves a larger one little.
  static constexpr uint64_t kMaxBytes = 64 << 10;
  static constexpr size_t kManyCommits = 24;

  const absl::Duration max_delay_;
  Instant deadline_;
  bool is_open_ = false;
  uint64_t bytes_ = 0;
  size_t commits_ = 0;
};

}  // namespace sextant::compute

// StallWatch: for how long each member has owed the writer an answer. Core.
//
// This age is the one measure of a member's health. It grows during a hang, which the latency of
// finished requests does not, and it survives a reconnection, which proves nothing about the disk.
// An answer that shows progress starts it again, so a member that works through a backlog is slow
// and not silent. So does the answer to a batch that was ahead on the node's stream, because all
// groups share that stream, and a question cannot be answered before it has arrived.
//
// Only time in which the writer runs counts. A writer that was paused has not read its answers yet.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "common/base/instant.h"
#include "common/quorum/quorum.h"
#include "common/recovery/member_address.h"

namespace sextant::compute {

class StallWatch {
 public:
  // Batches and claims wait for the member's disk. Probes do not, and have their own connection.
  enum Path { kRedo, kProbes };

  // The limit is a multiple of `interval`, which is also the most that one tick can count.
  explicit StallWatch(absl::Duration interval) : interval_(interval) {}

  void AddGroup() { groups_.emplace_back(); }
  void Tick(Instant now) {
    running_time_ = running_time_ + std::min(now - ticked_at_, interval_);
    ticked_at_ = now;
  }
  // A clock that stands still while the writer does not run.
  Instant running_time() const { return running_time_; }
  absl::Duration limit() const { return kIntervals * interval_; }

  // `position`: how far the node's stream was filled before the question.
  void Asked(MemberAddress member, Path path, uint64_t position = 0) {
    if (Owes(member, path)) return;
    At(member).questions[path] = {running_time_, position};
    if (!std::exchange(At(member).is_listed, true)) asked_.push_back(member);
  }
  void Answered(MemberAddress member, Path path) { At(member).questions[path] = {}; }
  void Forget(MemberAddress member) { At(member).questions = {}; }
  // Starts the age of each question again for which `is_queued(member, path, position)` holds. A
  // member that is silent already stays so until it answers.
  template <typename IsQueued>
  void RestartQueued(const IsQueued& is_queued) {
    std::erase_if(asked_, [&](MemberAddress member) {
      for (const Path path : {kRedo, kProbes}) {
        Question& question = At(member).questions[path];
        if (!Owes(member, path) || running_time_ - question.since >= limit()) continue;
        if (is_queued(member, path, question.position)) question.since = running_time_;
      }
      At(member).is_listed = Owes(member, kRedo) || Owes(member, kProbes);
      return !At(member).is_listed;
    });
  }

  bool Owes(MemberAddress member, Path path) const { return Since(member, path) != Instant::Max(); }
  absl::Duration Age(MemberAddress member) const {
    return running_time_ - std::min({Since(member, kRedo), Since(member, kProbes), running_time_});
  }
  bool IsSilent(MemberAddress member) const { return Age(member) >= limit(); }

  // Whether the node of a silent member is to be reconnected now. The pause doubles while that
  // does not help, because a slow link needs more than the limit for one batch.
  bool TakeReconnection(const std::string& node) {
    Reconnection& next = reconnections_[node];
    if (running_time_ < next.at) return false;
    const bool has_stayed = running_time_ - next.at < limit();
    next.pause = std::clamp(has_stayed ? 2 * next.pause : limit(), limit(), kMaxPause * limit());
    next.at = running_time_ + next.pause;
    return true;
  }

 private:
  // One lost heartbeat is repeated twice before the member is silent.
  static constexpr int kIntervals = 3;
  static constexpr int kMaxPause = 4;  // in limits

  struct Question {
    Instant since = Instant::Max();  // Max: nothing is owed
    uint64_t position = 0;
  };
  struct Owed {
    std::array<Question, 2> questions;  // the oldest of each Path
    bool is_listed = false;             // in `asked_`
  };
  struct Reconnection {
    Instant at;
    absl::Duration pause;
  };

  Owed& At(MemberAddress member) { return groups_[member.pg.value()][member.slot]; }
  Instant Since(MemberAddress member, Path path) const {
    return groups_[member.pg.value()][member.slot].questions[path].since;
  }

  const absl::Duration interval_;
  Instant ticked_at_, running_time_;
  std::vector<std::array<Owed, quorum::kMaxSlots>> groups_;
  std::vector<MemberAddress> asked_;  // A tick of a large volume must not visit every member.
  std::map<std::string, Reconnection> reconnections_;  // by node
};

}  // namespace sextant::compute

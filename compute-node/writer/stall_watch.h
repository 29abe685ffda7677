// StallWatch: for how long each member has owed the writer an answer. Core.
//
// This age is the one measure of a member's health. It grows during a hang, which the latency of
// finished requests does not, and it survives a reconnection, which proves nothing about the disk.
// An answer that shows progress starts it again, so a member that works through a backlog is slow
// and not silent.
//
// Only time in which the writer runs counts. A writer that was paused has not read its answers yet.
#pragma once

#include <algorithm>
#include <array>
#include <map>
#include <string>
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

  void Asked(MemberAddress member, Path path) {
    At(member)[path] = std::min(At(member)[path], running_time_);
  }
  void Answered(MemberAddress member, Path path) { At(member)[path] = Instant::Max(); }
  void Forget(MemberAddress member) { At(member) = Owed().since; }

  bool Owes(MemberAddress member, Path path) const { return At(member)[path] != Instant::Max(); }
  absl::Duration Age(MemberAddress member) const {
    return running_time_ - std::min({At(member)[kRedo], At(member)[kProbes], running_time_});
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

  using Times = std::array<Instant, 2>;  // by Path; Max: nothing is owed
  struct Owed {
    Times since = {Instant::Max(), Instant::Max()};
  };
  struct Reconnection {
    Instant at;
    absl::Duration pause;
  };

  Times& At(MemberAddress member) { return groups_[member.pg.value()][member.slot].since; }
  const Times& At(MemberAddress member) const {
    return groups_[member.pg.value()][member.slot].since;
  }

  const absl::Duration interval_;
  Instant ticked_at_, running_time_;
  std::vector<std::array<Owed, quorum::kMaxSlots>> groups_;
  std::map<std::string, Reconnection> reconnections_;  // by node
};

}  // namespace sextant::compute

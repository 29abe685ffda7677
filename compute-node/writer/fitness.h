// Fitness: whether a writer's members and threads let it commit. Core.
//
// An obstacle counts after a grace period, in which a reconnection may remove it. The verdict
// expires unless ticks renew it, because the thread that would notice a fault can be stuck too.
#pragma once

#include <optional>
#include <set>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "common/base/ids.h"
#include "common/base/instant.h"
#include "common/base/text.h"
#include "common/log/lsn.h"

namespace sextant::compute {

// An unfit writer gives no life signs, because another node may be able to commit.
inline bool IsUnfit(const absl::Status& verdict) { return absl::IsUnavailable(verdict); }
// A blocked writer is unfit, or waits for members that answer and take no commits.
inline bool IsBlocked(const absl::Status& verdict) {
  return IsUnfit(verdict) || absl::IsResourceExhausted(verdict);
}

class Fitness {
 public:
  static constexpr absl::Duration kLifetime = absl::Seconds(3);

  explicit Fitness(absl::Duration grace) : grace_(grace) {}

  // Says whether a write quorum of the group answers, takes commits, and has room to grow.
  void SetGroup(PgId pg, bool answers, bool takes_commits, bool is_good) {
    answers ? void(silent_groups_.erase(pg)) : void(silent_groups_.insert(pg));
    takes_commits ? void(incomplete_.erase(pg)) : void(incomplete_.insert(pg));
    is_good ? void(not_good_.erase(pg)) : void(not_good_.insert(pg));
  }
  // `running_time` is StallWatch's.
  void Tick(Instant now, Instant running_time, bool is_stuck, Lsn vdl, Lsn head) {
    expires_at_ = now + kLifetime;
    now_ = running_time;
    if (silent_groups_.empty() && !is_stuck) fit_at_ = now_;
    if (incomplete_.empty()) complete_at_ = now_;
    if (not_good_.empty()) good_at_ = now_;
    if (vdl == head || vdl != vdl_) progressed_at_ = now_;
    vdl_ = vdl;
  }

  // See Writer::CanCommit.
  absl::Status Verdict(Instant now) const {
    if (now >= expires_at_) return absl::UnavailableError("its timer has stopped");
    if (now_ - fit_at_ >= grace_) {
      if (silent_groups_.empty()) return absl::UnavailableError("a thread is stuck");
      return absl::UnavailableError(
          Text("too few members of pg ", *silent_groups_.begin(), " answer"));
    }
    if (now_ - complete_at_ < grace_) return absl::OkStatus();
    return absl::ResourceExhaustedError(
        Text("too few members of pg ", *incomplete_.begin(), " are complete and have space"));
  }
  // Nearly full disks still take deletions, so this can hold although the verdict is OK.
  bool LacksGoodMembers() const { return now_ - good_at_ >= grace_; }
  std::optional<PgId> silent_group() const {
    return silent_groups_.empty() ? std::nullopt : std::optional(*silent_groups_.begin());
  }
  // For how long commits have waited while VDL stood still.
  absl::Duration commit_wait() const { return now_ - progressed_at_; }

 private:
  const absl::Duration grace_;
  std::set<PgId> silent_groups_, incomplete_, not_good_;
  Lsn vdl_;
  Instant expires_at_ = Instant() + kLifetime;
  Instant now_, fit_at_, complete_at_, good_at_, progressed_at_;  // in running time
};

}  // namespace sextant::compute

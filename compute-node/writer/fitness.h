// Fitness: whether a writer can do its work, and so may keep readers from taking over. Core.
//
// A writer is unfit while some group is blocked, or while its process has a stuck thread. It gives
// life signs for a grace period even then, in which a reconnection may cure it.
#pragma once

#include <optional>
#include <set>

#include "absl/time/time.h"
#include "common/base/ids.h"
#include "common/base/instant.h"
#include "common/log/lsn.h"

namespace sextant::compute {

class Fitness {
 public:
  explicit Fitness(absl::Duration grace) : grace_(grace) {}

  // A group is blocked if the members that are neither down nor stalled are no write quorum.
  void SetBlocked(PgId pg, bool is_blocked) {
    is_blocked ? void(blocked_.insert(pg)) : void(blocked_.erase(pg));
  }
  // `now` is StallWatch's running time.
  void Tick(Instant now, bool is_stuck, Lsn vdl, Lsn head) {
    now_ = now;
    if (blocked_.empty() && !is_stuck) fit_at_ = now;
    if (vdl == head || vdl != vdl_) progressed_at_ = now;
    vdl_ = vdl;
  }

  bool MayGiveLifeSigns() const { return now_ - fit_at_ < grace_; }
  std::optional<PgId> blocked_group() const {
    return blocked_.empty() ? std::nullopt : std::optional(*blocked_.begin());
  }
  // For how long commits have waited while VDL stood still.
  absl::Duration commit_wait() const { return now_ - progressed_at_; }

 private:
  const absl::Duration grace_;
  std::set<PgId> blocked_;
  Lsn vdl_;
  Instant now_, fit_at_, progressed_at_;
};

}  // namespace sextant::compute

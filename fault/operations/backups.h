// Backups: the operations of `everything` on the archive, and the checks of what it restores.
#pragma once

#include <functional>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/prng.h"
#include "fault/operations/copy_log.h"
#include "fault/operations/deployment.h"

namespace sextant::fault {

class Backups {
 public:
  Backups(Deployment* deployment, CopyLog* copies) : deployment_(deployment), copies_(copies) {}

  absl::Status StartArchive();
  // The archive must then have everything that was acknowledged before.
  absl::Status StopArchive();
  // An empty folder takes the target's place, as a mount point does. The status must say so.
  absl::Status UnmountTarget();
  absl::Status MountTarget();
  absl::Status DamageTarget(Prng* prng);
  // `backup run` and its restore, and an export from `region`.
  absl::Status BackUp(const std::string& region);

  // Notes the present as a point that may be restored later.
  absl::Status MarkPoint();
  // The points above `kept` belong to a history that was lost.
  void ForgetPointsAbove(Lsn kept);
  // Waits until the status reports that the present is archived, and restores the newest state.
  absl::Status RestoreNewest();
  // Restores marked points, by LSN and by time. Only one that `backup list` does not offer may be
  // refused.
  absl::Status RestorePoints(Prng* prng);
  // Runs `split`, and restores times before, during and after its commit.
  absl::Status RestoreAroundSplit(const std::function<absl::Status()>& split);
  // The archive is on, and its target is mounted.
  bool is_archiving() const { return is_started_ && !is_unmounted_; }
  // Waits until the status reports that the present is archived, and returns that LSN of shard 0.
  absl::StatusOr<Lsn> AwaitArchived();

 private:
  struct Point {
    absl::Time time;
    Nanos monotonic = 0;  // the same time
    Lsn before, after;    // the VDL before and after it
  };

  Words WithKey(Words arguments) const;
  Words OfMain(Words arguments) const;
  absl::StatusOr<Lsn> PrimaryVdl();
  static Point PresentTime();
  absl::StatusOr<Lsn> AwaitShardArchived(const std::string& shard, Lsn present);
  // What `backup list` says.
  absl::StatusOr<nlohmann::json> List();
  absl::Status RestorePoint(const Point& point, bool is_by_time, const nlohmann::json& list);
  // Returns the LSN of what it restored. ABORTED: the command failed.
  absl::StatusOr<Lsn> Restore(Words arguments, DatabaseCopy copy);

  Deployment* const deployment_;
  CopyLog* const copies_;
  bool is_started_ = false, is_unmounted_ = false;
  Nanos changed_at_ = 0;  // when the target was last changed behind the writer's back
  std::vector<Point> points_;
};

}  // namespace sextant::fault

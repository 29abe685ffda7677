// WriterRole: this node opens the volume for writing, and serves SQL and the log service over it.
#pragma once

#include <atomic>
#include <memory>

#include "common/rpc/status_poller.h"
#include "common/run/clock.h"
#include "common/run/periodic_task.h"
#include "common/run/timer_queue.h"
#include "compute-node/archiver/archiver.h"
#include "compute-node/branch/branch_copier.h"
#include "compute-node/region/region_watch.h"
#include "compute-node/server/attached_volume.h"
#include "compute-node/server/role.h"
#include "compute-node/server/successor_watch.h"
#include "compute-node/sql/space/free_pages.h"
#include "compute-node/volume/writer_volume.h"

namespace sextant::server {

class WriterRole final : public Role {
 public:
  explicit WriterRole(const RoleContext& context) : context_(context) {}

  RoleKind kind() const override { return RoleKind::kWriter; }
  absl::Status Start() override;
  void Stop(const absl::Status& why) override;
  bool HasWorkLeft() const override { return !archiver_->AwaitEnd(absl::ZeroDuration()); }
  void FillStatus(v1::ComputeStatus* status, uint32_t max_pgs) const override;
  std::vector<prometheus::MetricFamily> Metrics() const override;
  absl::StatusOr<PromotionAnswer> Promotion(bool) override {
    return PromotionAnswer{RoleKind::kWriter};
  }
  std::optional<ComputeNodeAddress> Writer() const override;
  void ReplaceSegment(const v1::ReplaceSegmentRequest& request,
                      std::function<void(absl::Status)> done) override;
  absl::Status UndoReplace(const v1::UndoReplaceRequest& request) override;
  absl::Status HandOver() override;
  absl::Status BecomeReader(VolumeEpoch epoch) override;

 private:
  void PhaseChanged(compute::VolumePhase phase);
  bool CanFindSuccessor() const;
  void AdviseToPinVolume() const;
  void WatchOtherRegions(bool takes_region);
  bool MayBeReplaced() const;
  absl::Duration WatchForSuccessor();
  void Drain();
  void StopVolume();
  // What the region keeps on by when this role has ended.
  void LeaveClaim();

  const RoleContext context_;
  bool has_other_regions_ = false;  // constant after Start; a change restarts the role
  std::atomic<bool> was_open_{false}, hands_over_{false};
  run::TimerQueue timers_;
  std::unique_ptr<compute::WriterVolume> volume_;
  std::unique_ptr<sql::ShardEngine> shard_;  // uses the volume
  AttachedVolume attached_{context_};
  std::unique_ptr<sql::FreePageEraser> eraser_;    // uses volume and write lock
  std::unique_ptr<backup::Archiver> archiver_;     // uses volume and write lock
  std::unique_ptr<compute::BranchCopier> copier_;  // uses them too; null: it is no branch
  rpc::StatusPoller region_poller_;                // to the other regions
  std::unique_ptr<RegionWatch> region_watch_;      // uses volume and write lock; null: one region
  std::optional<SuccessorWatch> successors_;       // while the writer may be replaced
  // It has its own thread, because a stuck thread of the volume is one reason to step down.
  run::PeriodicTask step_down_;
};

}  // namespace sextant::server

// ReaderRole: this node reads the volume that another one writes, and serves SQL over it.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>

#include "common/run/timer_queue.h"
#include "compute-node/server/attached_volume.h"
#include "compute-node/server/failover_watch.h"
#include "compute-node/server/role.h"
#include "compute-node/volume/reader_volume.h"

namespace sextant::server {

class ReaderRole final : public Role {
 public:
  explicit ReaderRole(const RoleContext& context) : context_(context) {}

  RoleKind kind() const override { return RoleKind::kReader; }
  absl::Status Start() override;
  void Stop(const absl::Status& why) override;
  void FillStatus(v1::ComputeStatus* status, uint32_t max_pgs) const override;
  std::vector<prometheus::MetricFamily> Metrics() const override;
  absl::StatusOr<PromotionAnswer> Promotion(bool) override;
  std::optional<ComputeNodeAddress> Writer() const override;

 private:
  void WatchTheWriter();
  // `mirror`: of this region, which says that the region is replaced; null: none does.
  void NoteReplaced(const v1::ComputeStatus* mirror);

  const RoleContext context_;
  std::atomic<bool> was_promoted_{false};
  mutable std::mutex mutex_;  // of replaced_mirror_
  std::optional<v1::ComputeStatus> replaced_mirror_;
  run::TimerQueue timers_;
  std::unique_ptr<compute::ReaderVolume> volume_;
  AttachedVolume attached_{context_};
  std::unique_ptr<FailoverWatch> failover_;  // null: it was told never to lead by itself
};

}  // namespace sextant::server

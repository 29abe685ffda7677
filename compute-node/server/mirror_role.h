// MirrorRole: this node keeps the log of another region's writer on the storage nodes of its own,
// and serves reads of it. RegionMirror does the work, over gRPC here.
//
// Readers of this region follow this node as they follow a writer.
#pragma once

#include <atomic>

#include "common/rpc/status_poller.h"
#include "compute-node/region/region_mirror.h"
#include "compute-node/server/role.h"

namespace sextant::server {

class MirrorRole final : public Role {
 public:
  explicit MirrorRole(const RoleContext& context);

  RoleKind kind() const override { return RoleKind::kMirror; }
  absl::Status Start() override;
  void Stop(const absl::Status& why) override;
  void FillStatus(v1::ComputeStatus* status, uint32_t max_pgs) const override;
  std::vector<prometheus::MetricFamily> Metrics() const override;
  // This region writes from then on; RegionMirror::CheckPromotion says when it may.
  absl::StatusOr<PromotionAnswer> Promotion(bool is_forced) override;
  // That of the region that writes.
  std::optional<ComputeNodeAddress> Writer() const override;
  void ReplaceSegment(const v1::ReplaceSegmentRequest& request,
                      std::function<void(absl::Status)> done) override;
  absl::Status UndoReplace(const v1::UndoReplaceRequest& request) override;

 private:
  // Whether another compute node of this region is a mirror with a volume, or is opening one.
  bool HasOtherMirror() const;
  bool HasWriterInRegion() const;
  // Becomes a reader if either holds, and returns true.
  bool StepDown(const absl::Status& why);

  const RoleContext context_;
  std::atomic<bool> is_promoted_{false};
  std::atomic<VolumeEpoch> overruled_;  // by a forced promotion
  rpc::StatusPoller poller_;            // to the other regions
  RegionMirror mirror_;
};

}  // namespace sextant::server

// VolumeRepair: the compute node's side of `sextant volume repair`.
//
// Each call surveys the storage nodes and takes the next step: it reopens the volume with the lost
// nodes declared, or requests replacements of the open writer. All progress is stored on the
// segments, so any compute node can continue a repair that was interrupted.
//
// Thread-safety: one call at a time. A call blocks while it asks the storage nodes.
#pragma once

#include <functional>

#include "absl/status/status.h"
#include "common/recovery/survey.h"
#include "compute-node/server/compute_flags.h"
#include "compute-node/server/compute_service.h"
#include "compute-node/server/node_directory.h"
#include "compute-node/server/role.h"

namespace sextant::server {

class VolumeRepair {
 public:
  // Makes the node a new writer whose recovery follows the order, unless that
  // is under way (false). `seen`: the epoch in the node's status before the survey; 0 while it
  // recovers.
  using Reopen = std::function<bool(const RepairOrder& order, VolumeEpoch seen)>;
  // `flags`, `nodes` and `node` outlive it.
  VolumeRepair(const ComputeFlags& flags, const NodeDirectory* nodes, NodeControl* node,
               Reopen reopen);

  // See RepairVolume in compute.proto.
  absl::Status Step(const v1::RepairVolumeRequest& request, v1::RepairVolumeResponse* response);

 private:
  struct Findings {
    v1::ComputeStatus own;  // taken before the storage nodes were asked
    compute::NodeAnswers answers;
    compute::NodeNames silent;
    compute::Survey survey;
  };

  static absl::Status CheckNames(const compute::NodeNames& lost, const Findings& found);
  absl::StatusOr<Findings> Inspect();
  absl::Status Replace(const Findings& found, const compute::NodeNames& lost,
                       v1::RepairVolumeResponse* response);

  const ComputeFlags& flags_;
  const NodeDirectory& nodes_;
  NodeControl& node_;
  const Reopen reopen_;
};

}  // namespace sextant::server

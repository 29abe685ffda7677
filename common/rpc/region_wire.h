// The claims of regions in a compute node's status.
#pragma once

#include <algorithm>
#include <string>

#include "common/rpc/status_wire.h"
#include "common/volume/region_claim.h"
#include "sextant/v1/compute.pb.h"

namespace sextant::rpc {

// The newest claim that the node knows of. A node shows an epoch only once a writer has opened it.
inline volume::RegionClaim ClaimOf(const v1::ComputeStatus& status) {
  const bool writes = IsOpenAs(status, RoleKind::kWriter);
  return {.epoch = VolumeEpoch(std::max(status.epoch(), status.replaced_by())),
          .writer = writes ? status.region() : ""};
}

// Of a node in a region that the claim of epoch `by` has replaced.
inline void FillReplaced(VolumeId volume, VolumeEpoch by, const std::string& why,
                         v1::ComputeStatus* status) {
  status->set_phase(NameOf(NodePhase::kReplaced));
  status->set_detail(why);
  status->set_volume(volume.value());
  status->set_replaced_by(by.value());
}

}  // namespace sextant::rpc

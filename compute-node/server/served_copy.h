// ServedCopy: a region's copy of another one's log, with the services that read it. Internal to
// server/.
#pragma once

#include <memory>
#include <utility>

#include "compute-node/region/region_copy.h"
#include "compute-node/server/attached_volume.h"
#include "compute-node/server/role.h"

namespace sextant::server {

class ServedCopy final : public RegionCopy {
 public:
  // Begins to open the volume. `writer`: who writes, for clients that want to.
  static absl::StatusOr<std::unique_ptr<ServedCopy>> Make(const RoleContext& context,
                                                          compute::Adoption adoption,
                                                          AttachedVolume::FindWriter writer);
  ~ServedCopy() override { volume_ = nullptr; }  // its connections use `timers_`

  void End(const absl::Status& why) override;
  const AttachedVolume& attached() const { return attached_; }

 private:
  ServedCopy(const RoleContext& context, compute::Adoption adoption,
             AttachedVolume::FindWriter writer)
      : RegionCopy(std::move(adoption)), context_(context), writer_(std::move(writer)) {}
  void ServeNow() override;

  const RoleContext& context_;
  const AttachedVolume::FindWriter writer_;
  run::TimerQueue timers_;  // of the connections to storage nodes
  AttachedVolume attached_{context_};
};

}  // namespace sextant::server

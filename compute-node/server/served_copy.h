// ServedCopy: a region's copy of another one's log, with the services that read it. Internal to
// server/.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "compute-node/region/region_copy.h"
#include "compute-node/server/role.h"
#include "compute-node/server/role_parts.h"
#include "compute-node/volume/write_ticket.h"

namespace sextant::server {

class ServedCopy final : public RegionCopy {
 public:
  using NamesWriter = std::function<std::optional<ComputeNodeAddress>()>;

  // Begins to open the volume. `writer`: who writes, for clients that want to.
  static absl::StatusOr<std::unique_ptr<ServedCopy>> Make(const RoleContext& context,
                                                          compute::Adoption adoption,
                                                          NamesWriter writer);
  ~ServedCopy() override { volume_ = nullptr; }  // its connections use `timers_`

  void End(const absl::Status& why) override;
  const ServedSql& sql() const { return sql_; }

 private:
  ServedCopy(const RoleContext& context, compute::Adoption adoption, NamesWriter writer)
      : RegionCopy(std::move(adoption)), context_(context), writer_(std::move(writer)) {}
  void ServeNow() override;

  const RoleContext& context_;
  const NamesWriter writer_;
  run::TimerQueue timers_;  // of the connections to storage nodes
  compute::WriteTicketQueue tickets_;
  std::unique_ptr<VolumeBackend> log_;
  std::unique_ptr<RedoBackend> redo_;
  ServedSql sql_;
};

}  // namespace sextant::server

// Survey: asks the storage nodes what they hold, and the writers who their members are.
//
// Thread-safety: one thread at a time.
#pragma once

#include <cstdint>
#include <set>

#include "agent/core/fleet_view.h"
#include "common/rpc/status_poller.h"

namespace sextant::fleet {

using UsageQuery = rpc::StatusQuery<v1::UsageRequest, v1::Usage>;
inline constexpr char kUsageMethod[] = "/sextant.v1.StorageService/GetUsage";

class Survey {
 public:
  // Forgets all earlier answers.
  void AskAll(const FleetState& state);
  // Asks again only the writers of these volumes.
  void AskLeaders(const FleetState& state, const std::set<uint64_t>& volumes);

  const Observations& observations() const { return observations_; }

 private:
  void AskStorageNodes(const FleetState& state);

  rpc::StatusPoller poller_;
  Observations observations_;
};

}  // namespace sextant::fleet

// RegionDistances: how far the compute nodes of other regions are from this one. For people;
// nothing is decided by it.
//
// Thread-safety: Fill from any thread.
#pragma once

#include <deque>
#include <mutex>
#include <vector>

#include "absl/time/time.h"
#include "client/admin/status_client.h"
#include "common/run/thread.h"
#include "compute-node/server/compute_flags.h"
#include "sextant/v1/compute.pb.h"

namespace sextant::server {

class RegionDistances {
 public:
  // Measures once a second from now on, where there are other regions.
  explicit RegionDistances(const std::vector<ComputeNodeAddress>& nodes);
  ~RegionDistances();

  // The status's other regions.
  void Fill(v1::ComputeStatus* status) const;

 private:
  void Run();

  const std::vector<ComputeNodeAddress> nodes_;
  cli::KeptChannels channels_;
  mutable std::mutex mutex_;  // of what follows
  std::vector<std::deque<absl::Duration>>
      ways_;  // of each node: the last few, there and back; infinite: no answer
  run::Condition stopped_;
  bool is_stopping_ = false;
  run::Thread thread_;  // last: uses all of the above
};

}  // namespace sextant::server

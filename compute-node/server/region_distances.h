// RegionDistances: how far the compute nodes of other regions are from this one. For people;
// nothing is decided by it.
//
// Thread-safety: Fill from any thread.
#pragma once

#include <deque>
#include <map>
#include <mutex>
#include <string>

#include "absl/time/time.h"
#include "common/rpc/status_poller.h"
#include "common/run/periodic_task.h"
#include "compute-node/server/node_directory.h"
#include "sextant/v1/compute.pb.h"

namespace sextant::server {

class RegionDistances {
 public:
  // Measures once a second from now on, where there are other regions. `nodes` outlives it.
  explicit RegionDistances(const NodeDirectory* nodes);

  // The status's other regions.
  void Fill(v1::ComputeStatus* status) const;

 private:
  // Returns the delay before the next round.
  absl::Duration Measure();

  const NodeDirectory& nodes_;
  rpc::StatusPoller poller_;
  int rounds_ = 0;            // used by task_ alone
  mutable std::mutex mutex_;  // of what follows
  std::map<std::string, std::deque<absl::Duration>>
      ways_;                // by address: the last few, there and back; infinite: no answer
  run::PeriodicTask task_;  // last: uses all of the above
};

}  // namespace sextant::server

// RegionWatch: a writer's check for a newer claim in another region. It asks the other regions
// every second. When one of them knows of a newer claim, it shuts the volume down at once, so that
// no further commit is acknowledged. The node's next role stores that claim (region_mirror.h).
//
// Without it, a region that was cut off during a forced promotion would go on writing for good.
// Nothing can stop such a region before it reaches another one.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/run/periodic_task.h"
#include "common/volume/region_claim.h"
#include "compute-node/volume/write_lock.h"
#include "compute-node/volume/writer_volume.h"
#include "sextant/v1/compute.pb.h"

namespace sextant::server {

class RegionWatch {
 public:
  // The functions are called on the watch's thread.
  struct Options {
    std::string region;  // the name of this one
    // This region began to write after another one, of which clients may have seen commits that
    // are lost: they wait for no LSN above the newest one here.
    bool takes_region = false;
    absl::Duration interval = absl::Seconds(1);
    // What the compute nodes of the other regions say.
    std::function<std::vector<absl::StatusOr<v1::ComputeStatus>>()> ask;
    // Called once, when the volume is shut down; must return at once.
    std::function<void(const volume::RegionClaim& newer)> replaced;
  };
  // Both outlive it.
  RegionWatch(compute::WriterVolume* volume, compute::WriteLock* write_lock, Options options);

  // Returns the claims that have replaced this writer; none if it was not replaced.
  volume::NewestClaims Stop();

 private:
  absl::Duration Step();
  void CommitOnce();

  compute::WriterVolume& volume_;
  compute::WriteLock& write_lock_;
  Options options_;
  volume::NewestClaims newer_;
  run::PeriodicTask task_;  // last: its thread uses the others
};

}  // namespace sextant::server

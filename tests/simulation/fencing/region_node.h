// RegionNode: a simulated compute node of a region that may be promoted by force. It changes roles
// as compute-node/server/node.h does. Every decision is made by the product's own classes.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "compute-node/region/region_mirror.h"
#include "compute-node/region/region_watch.h"
#include "tests/simulation/compute/node_link.h"
#include "tests/simulation/engine/errands.h"
#include "tests/simulation/faults/plan.h"
#include "tests/simulation/fencing/fencing_checker.h"
#include "tests/simulation/regions/origin_link.h"

namespace sextant::simulation {

class RegionNode {
 public:
  struct World {
    NodeLink::World links;
    const Plan* plan;
    FencingChecker* checker;
    const StorageHosts* storage;  // of its region
  };
  RegionNode(World world, size_t region);

  void SetOthers(std::vector<RegionNode*> others) { others_ = std::move(others); }

  // --- life. A node that is started to write, and a reader that takes over, which asks first.
  struct Writing {
    bool creates = false, takes_region = false;
    VolumeEpoch above = {};
  };
  void StartWriter(const Writing& how);
  void StartMirror(volume::NewestClaims heard = {});
  void Kill();
  // `region promote --force`; nothing happens if the node refuses.
  void Promote(VolumeEpoch above);
  bool is_up() const { return running_ != nullptr; }
  ProcessId process() const { return process_; }
  size_t region() const { return region_; }

  // --- served; these are called at the node
  v1::ComputeStatus Status() const;
  // Null: it serves nothing. Valid until the process ends.
  compute::WriterVolume* served() const;
  // Answer with the epoch under which they were done.
  void Write(const Network::Answer<VolumeEpoch>& answer);
  void Read(const Network::Answer<VolumeEpoch>& answer);
  void Do(std::function<void()> errand) { running_->errands.Run(life_.get(), std::move(errand)); }

 private:
  class Copy;
  struct Running {                                  // a process's memory
    std::unique_ptr<compute::WriterVolume> volume;  // of a writer
    std::unique_ptr<compute::WriteLock> write_lock;
    std::unique_ptr<server::RegionWatch> watch;
    std::unique_ptr<server::RegionMirror> mirror;
    // Closed ones too: simulated links last as long as their process.
    std::vector<std::shared_ptr<server::RegionCopy>> copies;
    Errands errands;
    VolumeEpoch heard;  // the highest epoch in an answer to the watch
    bool has_opened = false;
  };

  void Begin(std::function<void()> role);
  // Ends this role in a moment, and then calls `start`.
  void ChangeRole(std::function<void()> start);
  compute::WriterVolumeOptions Options() const;
  std::vector<std::unique_ptr<compute::StoragePeer>> Peers();
  void OpenVolume(const Writing& how);
  void Watch(bool takes_region);
  void PhaseChanged(compute::VolumePhase phase);
  void OpenMirror(volume::NewestClaims heard);
  void ReportReplacement();
  absl::StatusOr<VolumeEpoch> Commit();
  std::vector<absl::StatusOr<v1::ComputeStatus>> Ask();
  OriginEndpoint endpoint();

  Sim& sim_;
  const World world_;
  const size_t region_;
  const ProcessId process_;
  std::vector<RegionNode*> others_;  // in other regions
  int misses_ = 0;                   // of its links to them
  std::unique_ptr<Life> life_;
  std::unique_ptr<Running> running_;
};

}  // namespace sextant::simulation

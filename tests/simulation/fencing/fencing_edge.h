// FencingEdge: an edge among regions that are promoted by force. The product's RegionBook and
// Router decide where each query goes; the checker is told under which epoch it was answered.
#pragma once

#include <vector>

#include "edge-node/regions/region_book.h"
#include "edge-node/router/router.h"
#include "tests/simulation/fencing/region_node.h"

namespace sextant::simulation {

class FencingEdge {
 public:
  FencingEdge(Sim* sim, Network* network, const EdgePlan& plan, FencingChecker* checker,
              std::vector<RegionNode*> nodes);

  ProcessId process() const { return process_; }
  void Start();
  void AllowWrites(bool writes) { writes_ = writes; }
  void Stop() { sim_.loop.Kill(process_); }
  // The epoch of the last write that was acknowledged.
  VolumeEpoch wrote_in() const { return wrote_in_; }

 private:
  void Measure(size_t region);
  void Query();

  Sim& sim_;
  Network& network_;
  const EdgePlan plan_;
  FencingChecker& checker_;
  const std::vector<RegionNode*> nodes_;  // an address is a place in it
  const ProcessId process_;
  edge::Router router_;
  std::vector<edge::RegionBook> books_;  // by region
  VolumeEpoch floor_;                    // the newest promotion that a measurement has shown
  VolumeEpoch wrote_in_;
  bool writes_ = true;
};

}  // namespace sextant::simulation

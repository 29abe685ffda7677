// FencingRun: one seed with forced promotions. Regions are lost, cut off, restarted and promoted at
// random. Then the faults end: exactly one region must write, the one with the highest epoch, and
// the others must follow it after a rejoin.
#pragma once

#include <array>
#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "tests/simulation/fencing/fencing_edge.h"
#include "tests/simulation/fencing/region_node.h"

namespace sextant::simulation {

class FencingRun {
 public:
  FencingRun(uint64_t seed, bool is_verbose);

  Report Run();

 private:
  struct Region {
    StorageHosts storage;
    std::vector<std::unique_ptr<RegionNode>> nodes;  // two; one runs at a time
    size_t leader = 0;
    bool is_cut_off = false;
    RegionNode& node() const { return *nodes[leader]; }
    std::vector<ProcessId> processes() const;
  };

  void Build();
  void LinkRegions();
  // --- faults
  void Strike();
  void Lose(size_t region);
  // Starts what does not run.
  void Start(size_t region);
  void FailOver(size_t region);
  void CutOff(size_t region, bool is_cut_off);
  void Promote(size_t region);
  void WriteEverywhere();
  // --- the end
  // The region that writes once the regions have met; kFencedRegions: a rule was broken.
  size_t Settle();
  bool Follows(size_t region, VolumeEpoch epoch) const;
  void Rejoin(size_t region, size_t primary);
  void ComparePages(size_t primary);
  bool Await(std::string_view rule, const std::function<bool()>& is_done);

  Sim sim_;
  Plan plan_;
  Observer unobserved_;  // the checkers of single regions assume one history
  Network network_;
  Streams streams_;
  FencingChecker checker_;
  std::array<Region, kFencedRegions> regions_;
  std::unique_ptr<FencingEdge> edge_;
  bool has_clients_ = true;
};

}  // namespace sextant::simulation

// CatalogHost: a model of the catalog, one row that changes by compare-and-swap. It survives
// outages of its process.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "agent/placement/fleet.h"
#include "tests/simulation/engine/observer.h"
#include "tests/simulation/engine/sim.h"

namespace sextant::simulation {

// A node's placement::NodeId is its NodeNo.
inline placement::NodeId IdOf(NodeNo node) {
  return placement::NodeId(static_cast<uint32_t>(node));
}

struct CatalogRow {
  uint64_t version = 0;
  // --- the operator's
  std::set<NodeNo> nodes;               // that have joined, and are not removed
  std::map<NodeNo, uint64_t> draining;  // of those, with the version at which the drain began
  // --- the controllers'
  std::set<NodeNo> leaving;
  std::vector<placement::Copyset> targets;  // by PG

  bool operator==(const CatalogRow&) const = default;
};

class CatalogHost {
 public:
  CatalogHost(Sim* sim, CatalogRow first)
      : sim_(*sim), process_(sim->AddProcess()), row_(std::move(first)) {}

  void Start() { sim_.loop.Start(process_); }
  void Kill() { sim_.loop.Kill(process_); }
  bool is_up() const { return sim_.loop.IsUp(process_); }
  ProcessId process() const { return process_; }

  const CatalogRow& row() const { return row_; }
  // Stores `next` under the next version. False: the catalog is down, or no longer has the version
  // of `next`.
  bool Swap(CatalogRow next) {
    if (!is_up() || next.version != row_.version) return false;
    row_ = std::move(next);
    ++row_.version;
    return true;
  }

 private:
  Sim& sim_;
  const ProcessId process_;
  CatalogRow row_;
};

}  // namespace sextant::simulation

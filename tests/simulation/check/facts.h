// Facts: what a checker may look at. Checker: an observer that judges.
#pragma once

#include <array>
#include <vector>

#include "tests/simulation/check/durable_index.h"
#include "tests/simulation/check/history.h"
#include "tests/simulation/disk/sim_disk.h"

namespace sextant::simulation {

struct Facts {
  Facts(Sim* sim, History* history) : sim(*sim), history(*history), index(sim, history) {}

  Sim& sim;
  History& history;  // of all regions
  DurableIndex index;
  volume::Geometry geometry;
  std::vector<const SimDisk*> disks;       // by node
  std::array<uint64_t, kComputes> lals{};  // by compute node
  uint64_t max_unacked_bytes = 0;
  uint64_t max_mtr_bytes = 0;
  bool is_beyond_budget = false;
  bool do_mirrors_change_members = false;
  bool has_fleet = false;
  bool has_repair = false;  // an operator has declared nodes lost
};

class Checker : public Observer {
 public:
  explicit Checker(Facts* facts) : facts_(*facts), sim_(facts->sim) {}

 protected:
  Facts& facts_;
  Sim& sim_;
};

}  // namespace sextant::simulation

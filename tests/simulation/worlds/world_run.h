// One seed of --worlds: after a storm, a drawn world stays, and compute nodes restart in it.
// Rule W1: while some compute node reaches four good members of every group, no pause of commits
//          is longer than 15 s and the round trips of slow links. On links of limited bandwidth,
//          a pause begins when no member stores anything more.
// Rule W2: a writer that commits keeps its role. If no node could commit, the roles come to rest.
// Rule W3: if some node reaches four members, even full ones, a node has the writer's role.
#pragma once

#include <cstdint>

#include "tests/simulation/engine/report.h"

namespace sextant::simulation {

Report RunWorld(uint64_t seed, bool is_verbose);

}  // namespace sextant::simulation

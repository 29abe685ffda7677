// One seed with shards. Clients work through two routers while shards are split and faults strike.
// Then the faults end: no shard may stay prepared, and the rows must explain the history.
#pragma once

#include <cstdint>

#include "tests/simulation/engine/report.h"

namespace sextant::simulation {

Report RunShards(uint64_t seed, bool is_verbose);

}  // namespace sextant::simulation

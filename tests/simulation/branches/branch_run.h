// Runs in which the volume is a branch, under the usual crashes and cuts. The writers, their copier
// and the readers are the product's. The parent is a model that is slow, and away now and then.
// tests/simulation/README.md, "Branches".
#pragma once

#include <cstdint>

#include "tests/simulation/engine/report.h"

namespace sextant::simulation {

Report RunBranch(uint64_t seed, bool is_verbose);

}  // namespace sextant::simulation

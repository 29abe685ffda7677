// Runs in which data directories are restored, cloned or moved, under the usual crashes and cuts.
//
// A node may exist twice here, so the checkers that follow each node's disk do not apply. The run
// is judged by what writers acknowledge and show (tests/simulation/README.md,
// "Copied directories").
#pragma once

#include <cstdint>

#include "tests/simulation/engine/report.h"

namespace sextant::simulation {

Report RunCopies(uint64_t seed, bool is_verbose);

}  // namespace sextant::simulation

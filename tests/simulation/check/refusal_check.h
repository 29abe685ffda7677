// I12 for a recovery that waits for witnesses after the faults have ended.
#pragma once

#include <string>

#include "tests/simulation/check/facts.h"
#include "tests/simulation/storage/storage_host.h"

namespace sextant::simulation {

// It may wait only if a write quorum of some group may have had a record that no member holds.
// `waits_for`: how the only claimant describes itself.
void CheckRefusal(Facts* facts, const StorageHosts& nodes, const std::string& waits_for);

}  // namespace sextant::simulation

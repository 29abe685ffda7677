// Whether a machine may be taken away on purpose, as by an eviction. Pure.
#pragma once

#include "absl/status/status.h"
#include "agent/core/catalog.h"

namespace sextant::fleet {

// A machine holds at most two members of a group, so any one may stop while no member is missing.
// UNAVAILABLE: one is missing, or the contrary has not been observed lately.
absl::Status CheckMachineMayStop(const FleetState& state);

}  // namespace sextant::fleet

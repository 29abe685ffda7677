// The monotonic clock of a run: all times in its history and its journal.
#pragma once

#include "cli/fault/history/history.h"
#include "common/run/clock.h"

namespace sextant::fault {

inline Nanos MonotonicNow() { return run::Now().nanos(); }

}  // namespace sextant::fault

// The monotonic clock of a run: all times in its history and its journal.
#pragma once

#include "common/run/clock.h"
#include "fault/history/history.h"

namespace sextant::fault {

inline Nanos MonotonicNow() { return run::Now().nanos(); }

}  // namespace sextant::fault

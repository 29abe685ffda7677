// RestorePoint: which state of a database is meant. Core.
#pragma once

#include <cstdint>

#include "common/log/lsn.h"

namespace sextant::backup {

// The newest commit at or below an LSN, or made by a time. At most one is set; neither: now.
struct RestorePoint {
  Lsn lsn;
  int64_t time_us = 0;  // microseconds since 1970

  bool is_now() const { return lsn == Lsn() && time_us == 0; }
};

}  // namespace sextant::backup

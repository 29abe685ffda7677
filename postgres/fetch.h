// `sextant postgres fetch`: the restore_command of a standby.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "postgres/store.h"

namespace sextant::postgres {

// Writes the segment or history file `name` to `path`, which lies in the standby's pg_wal. A
// segment has zeros after the end of the stored WAL. NOT_FOUND: the volume has no more of that
// file than the standby has, so PostgreSQL goes on with its own.
absl::Status Fetch(Store* store, const std::string& name, const std::string& path);

}  // namespace sextant::postgres

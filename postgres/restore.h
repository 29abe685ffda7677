// `sextant postgres restore`: builds a data folder from the volume alone.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "postgres/core/restore_target.h"
#include "postgres/store.h"

namespace sextant::postgres {

struct RestoreOptions {
  std::string folder;
  std::string owner;  // see DataFolder::Create
  RestoreTarget target;
  bool is_copy = false;         // fences nobody, and writes nothing to the volume
  bool is_unprotected = false;  // commits will not wait for the standby
  std::function<void(const std::string&)> progress;
  // Gets the reason for which the user may not want the restore. Empty: nothing is asked.
  std::function<absl::Status(const std::string&)> confirm;
};

struct Restored {
  uint64_t major_version = 0;
  uint64_t backup_id = 0;
  WalLsn lsn = 0;   // the end of the restored WAL
  absl::Time time;  // of its last commit, or of the backup if it has none
  Timeline new_timeline = 0;
  bool has_configuration = false;  // false: defaults stand in for some files
};

// Fences the old server only after the base backup and the WAL are extracted and checked, so most
// failures leave it running.
absl::StatusOr<Restored> Restore(Store* store, const RestoreOptions& options);

}  // namespace sextant::postgres

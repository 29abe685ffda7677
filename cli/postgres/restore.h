// `sextant postgres restore`: builds a data folder from the volume alone.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "cli/postgres/store.h"

namespace sextant::postgres {

struct RestoreOptions {
  std::string folder;
  std::string owner;                // see DataFolder::Create
  std::optional<absl::Time> as_of;  // nullopt: the end of the WAL
  bool is_copy = false;             // fences nobody, and writes nothing to the volume
  bool is_unprotected = false;      // commits will not wait for the standby
  std::function<void(const std::string&)> progress;
};

struct Restored {
  uint64_t major_version = 0;
  uint64_t backup_id = 0;
  WalLsn lsn = 0;   // the end of the restored WAL
  absl::Time time;  // when the server sent that
  Timeline new_timeline = 0;
};

// Fences the old server only after the base backup is extracted, so most failures leave it running.
absl::StatusOr<Restored> Restore(Store* store, const RestoreOptions& options);

// As --as-of takes it.
std::string TimeText(absl::Time time);

}  // namespace sextant::postgres

// Which states can be restored, and from which base backup. `status` and `restore` both ask here.
#pragma once

#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "postgres/core/restore_target.h"
#include "postgres/store.h"

namespace sextant::postgres {

struct TimeRange {
  absl::Time from, to;
};
// Newest first. The first ends with the last stored WAL if the end of the WAL can be restored.
absl::StatusOr<std::vector<TimeRange>> RestorableTimes(Store* store, const Stored& stored);

struct RestorePlan {
  Generation generation;
  History history;
  BaseBackup backup;
  RestoreTarget target;  // a restore point has become an LSN
};
// OUT_OF_RANGE, FAILED_PRECONDITION: it cannot be restored. The message says what can.
absl::StatusOr<RestorePlan> PlanRestore(Store* store, const Stored& stored,
                                        const RestoreTarget& target);

}  // namespace sextant::postgres

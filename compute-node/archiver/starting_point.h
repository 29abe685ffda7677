// Where a writer begins to archive.
#pragma once

#include <vector>

#include "absl/status/statusor.h"
#include "backup/store/archive.h"
#include "compute-node/archiver/archived_point.h"
#include "compute-node/archiver/log_shipper.h"
#include "compute-node/volume/writer_volume.h"

namespace sextant::backup {

struct StartingPoint {
  ArchivedPoint point;
  int64_t archived_us = 0;  // the time at which the archive ends, or else that of the point
  std::vector<LogBase> bases;
  bool is_sparse = false;  // the kind of the snapshots from there on
  bool is_new = false;     // nothing in the archive leads to the point
  bool needs_snapshot = false;
  // The snapshot comes before any log, because the chain that ends at the point has another key,
  // or has no timeline and may be of another history.
  bool is_log_held = false;
  Lsn gap_after;  // the volume has lost the log after this archived commit; 0: there is no gap
};

// The end of the writer's own history in the archive, if the volume still has the log from there.
// Otherwise the newest durable commit. `is_log_gone`: reading that log has failed already. An empty
// archive begins at `wanted` if that is a commit which the volume still has.
absl::StatusOr<StartingPoint> FindStartingPoint(compute::WriterVolume* volume,
                                                const Archive& archive, bool is_log_gone,
                                                Lsn wanted);

}  // namespace sextant::backup

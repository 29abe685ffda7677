// ServedVolume: what VolumeService needs of a volume beyond PageVolume, be it the writer's or a
// reader's.
#pragma once

#include "absl/status/status.h"
#include "common/base/ids.h"
#include "common/base/text.h"
#include "common/recovery/written_pages.h"
#include "compute-node/pages/open_read_points.h"
#include "compute-node/pages/page_volume.h"
#include "compute-node/pages/volume_reads.h"
#include "compute-node/writer/held_log.h"

namespace sextant::compute {

// The error for a position that a client has named.
inline absl::Status NotACommit(Lsn lsn) {
  return absl::OutOfRangeError(
      Text("lsn ", lsn,
           " is not the LSN of a commit: use the LSN of an append, or the read point of a read"));
}

class ServedVolume : public PageVolume {
 public:
  // OK, or why the volume cannot be used now.
  virtual absl::Status CheckOpen() const = 0;
  virtual VolumeId volume() const = 0;    // {0} while unknown
  virtual VolumeEpoch epoch() const = 0;  // {0} until open
  // The next pages from `from` on that had been written at the view, which is durable. Blocks, and
  // bypasses the cache. OUT_OF_RANGE: as ReadPage. UNAVAILABLE: no segment has answered.
  virtual absl::StatusOr<WrittenPages> ReadWritten(const ReadView& view, PageNo from) = 0;
  // What a view at `read_point` keeps from being collected.
  virtual HeldLog::Held HeldAbove(Lsn read_point) const = 0;
  // The open read points of this node at which work has made progress.
  virtual Renewals OpenRenewals() const = 0;
};

}  // namespace sextant::compute

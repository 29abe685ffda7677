// ClientReadPoints: opens views at the read points that clients of VolumeService name.
//
// A view must be at a commit: at any other LSN it would show part of a mini-transaction. The node's
// history of commits decides. It is bounded, so the points that clients hold are remembered here,
// and the writer can look an older one up in the log.
//
// Thread-safe; internal to server/.
#pragma once

#include <memory>
#include <mutex>
#include <set>

#include "absl/status/statusor.h"
#include "compute-node/volume/writer_volume.h"

namespace sextant::server {

// The name under which the scans of exports, backups and splits renew their read point.
inline constexpr char kScanWork[] = "a scan of pages";

class ClientReadPoints {
 public:
  // `writer` is the same volume, or null on a reader.
  ClientReadPoints(compute::ServedVolume* volume, compute::WriterVolume* writer)
      : volume_(*volume), writer_(writer) {}

  // Never blocks. OUT_OF_RANGE: it is not durable, not kept, or not known to be a commit.
  // UNAVAILABLE: the node does not know its history yet.
  absl::StatusOr<std::unique_ptr<compute::ReadView>> Open(Lsn read_point);
  // Whether only the log can tell that it is a commit.
  bool NeedsLog(Lsn read_point);
  // As Open, but it blocks and reads the log if NeedsLog.
  absl::StatusOr<std::unique_ptr<compute::ReadView>> OpenWithLog(Lsn read_point);

  // A client holds a view that Open has returned, or holds it no longer.
  void AddHold(Lsn read_point);
  void RemoveHold(Lsn read_point);

 private:
  bool IsHeld(Lsn read_point);

  compute::ServedVolume& volume_;
  compute::WriterVolume* const writer_;
  std::mutex mutex_;
  std::multiset<Lsn> held_;
};

}  // namespace sextant::server

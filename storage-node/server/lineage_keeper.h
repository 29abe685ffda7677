// LineageKeeper: a node's Lineage, as it is on the disk. Internal to server/.
//
// Thread-safety: all methods from any thread, once Load has returned.
#pragma once

#include <mutex>
#include <set>
#include <span>

#include "common/run/thread.h"
#include "storage-node/segment/lineage.h"
#include "storage-node/server/node_segments.h"

namespace sextant::storage {

class LineageKeeper {
 public:
  // Both outlive it.
  LineageKeeper(const StorageNodeOptions* options, const NodeSegments* segments)
      : options_(*options), segments_(*segments) {}

  // After the segments are loaded.
  void Load();
  // Blocks for the disk if the claims bring news. What cannot be stored is not shown, so the writer
  // sends it again. FAILED_PRECONDITION: a copy has displaced this directory, and the node must
  // end.
  absl::Status Take(std::span<const protocol::RaiseEpochRequest> claims);
  // Blocks likewise. A new segment in a directory that is not admitted yet is a copy too, because
  // the original may have got one for the same slot.
  void Created(const protocol::SegmentReplies& replies);
  // Waits for no disk.
  void Describe(protocol::SegmentStatus* status) const;

 private:
  IncarnationId IncarnationOf(SegmentId segment) const;
  std::set<IncarnationId> AllIncarnations() const;
  void BecomeCopy(Lineage* lineage) const;
  bool Store(const Lineage& lineage) const;

  const StorageNodeOptions& options_;
  const NodeSegments& segments_;
  run::TurnLock turn_;        // held from reading lineage_ until its successor is stored
  mutable std::mutex mutex_;  // guards lineage_
  Lineage lineage_{0};
};

}  // namespace sextant::storage

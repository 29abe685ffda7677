// NodeSegments: the segments that a storage node has, from its start on; one creation or drop runs
// at a time. Internal to server/.
//
// Thread-safety: everything but Load().
#pragma once

#include <map>
#include <memory>
#include <shared_mutex>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/run/thread.h"
#include "storage-node/segment/dropped_segments.h"
#include "storage-node/server/committer.h"
#include "storage-node/server/segment_slot.h"
#include "storage-node/server/storage_node.h"
#include "storage-node/store/segment_store.h"

namespace sextant::storage {

// NOT_FOUND.
absl::Status NoSuchSegment(SegmentId segment);

class NodeSegments {
 public:
  // All outlive it, and the committer's thread ends first.
  NodeSegments(const StorageNodeOptions* options, SegmentStore* store, Committer* committer)
      : options_(*options), store_(store), committer_(committer) {}

  // What the store holds.
  absl::Status Load();
  protocol::SegmentReplies Create(const std::vector<protocol::CreateSegmentRequest>& requests);
  absl::Status Drop(const protocol::DropSegmentRequest& request);

  // Slots stay valid as long as this, also when their segment is dropped.
  SegmentSlot* Find(SegmentId segment) const;  // null: there is none
  std::vector<SegmentSlot*> All() const;

 private:
  absl::Status LoadSegment(SegmentState state);
  absl::Status CheckCreate(const protocol::CreateSegmentRequest& request) const;
  // With turn_ held.
  absl::Status AddState(const protocol::CreateSegmentRequest& request,
                        std::map<SegmentId, SegmentState>* states) const;
  absl::Status Store(std::map<SegmentId, SegmentState> states);
  absl::StatusOr<protocol::SegmentStatus> Answer(const protocol::CreateSegmentRequest& request,
                                                 const absl::Status& stored) const;

  const StorageNodeOptions& options_;
  SegmentStore* const store_;
  Committer* const committer_;

  mutable std::shared_mutex mutex_;
  std::map<SegmentId, std::unique_ptr<SegmentSlot>> slots_;  // guarded by mutex_
  // Threads may still be looking at one that was dropped; guarded by mutex_.
  std::vector<std::unique_ptr<SegmentSlot>> dropped_slots_;
  run::TurnLock turn_;       // one creation or drop at a time
  DroppedSegments dropped_;  // guarded by turn_
};

}  // namespace sextant::storage

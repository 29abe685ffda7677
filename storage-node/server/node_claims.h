// NodeClaims: passes the claims and probes of writers to the segments, and grants read leases.
// Internal to server/.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <functional>
#include <span>
#include <vector>

#include "absl/time/time.h"
#include "common/protocol/storage_messages.h"
#include "storage-node/server/answer_router.h"
#include "storage-node/server/committer.h"
#include "storage-node/server/lineage_keeper.h"
#include "storage-node/server/node_segments.h"
#include "storage-node/server/segment_reports.h"

namespace sextant::storage {

class NodeClaims {
 public:
  // All pointers outlive it.
  NodeClaims(absl::Duration read_lease, const NodeSegments* segments, Committer* committer,
             AnswerRouter* answers, LineageKeeper* lineage, const SegmentReports* reports)
      : read_lease_(read_lease),
        segments_(*segments),
        committer_(*committer),
        answers_(*answers),
        lineage_(*lineage),
        reports_(*reports) {}

  // See StorageNode.
  protocol::EpochAnswer AnswerProbe(const protocol::EpochProbe& probe) const;
  void Raise(const protocol::RaiseEpochRequest& request, AnswerRouter::RaiseDone done);
  void RaiseAll(const std::vector<protocol::RaiseEpochRequest>& requests,
                std::function<void(protocol::SegmentReplies)> done);

 private:
  void TakeCopies(std::span<const protocol::RaiseEpochRequest> requests);
  // Returns the segment that the committer must visit, or null if `done` was called already.
  SegmentSlot* Promise(const protocol::RaiseEpochRequest& request, AnswerRouter::RaiseDone done);

  const absl::Duration read_lease_;
  const NodeSegments& segments_;
  Committer& committer_;
  AnswerRouter& answers_;
  LineageKeeper& lineage_;
  const SegmentReports& reports_;
};

}  // namespace sextant::storage

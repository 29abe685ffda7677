// PageCopier: gives a peer the pages of a segment in order of number (CopyPages). Runs on the
// calling thread.
//
// The other side is storage-node/segment/rebuild.h. Which pages there are is the union of those
// that the segment's log shows and those that have a stored version; each is made as for a reader,
// at the read point of the whole reply. Listing a page costs as much as reading it, so the copier
// only looks up the first page of a run, and reads the numbers that follow in one walk. Internal to
// server/.
#pragma once

#include <optional>

#include "absl/status/statusor.h"
#include "common/protocol/storage_messages.h"
#include "storage-node/server/segment_reader.h"
#include "storage-node/server/segment_slot.h"
#include "storage-node/store/segment_store.h"

namespace sextant::storage {

// No page of the segment from the result on has a stored version. It costs about 22 seeks.
PageNo EndOfStoredPages(SegmentStore* store, const SegmentSlot& slot);

class PageCopier {
 public:
  // Pointers outlive the copier. `keeps_history`: see Segment::PlanPageCopy.
  PageCopier(SegmentStore* store, SegmentReader* reader, bool keeps_history)
      : store_(store), reader_(reader), keeps_history_(keeps_history) {}

  // Errors of Segment::PlanPageCopy. DATA_LOSS: the first page to be given is damaged here.
  absl::StatusOr<protocol::CopyPagesReply> CopyPages(SegmentSlot* slot,
                                                     const protocol::CopyPagesRequest& request);

 private:
  absl::StatusOr<PageCopyPlan> Plan(SegmentSlot* slot, const protocol::CopyPagesRequest& request);
  // The first page from `reply.next` on that may have to be given; nullopt if there is none.
  absl::StatusOr<std::optional<PageNo>> FindNext(SegmentSlot* slot,
                                                 protocol::CopyPagesRequest request,
                                                 const protocol::CopyPagesReply& reply);
  // Adds the changed ones of `count` pages from `reply->next` on, and returns how many exist.
  absl::StatusOr<uint64_t> AddRun(SegmentSlot* slot, const protocol::CopyPagesRequest& request,
                                  uint64_t count, protocol::CopyPagesReply* reply);

  SegmentStore* const store_;
  SegmentReader* const reader_;
  const bool keeps_history_;
};

}  // namespace sextant::storage

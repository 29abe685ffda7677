// BackingStore: a store that has a journal in front of it (journal.h). Core header.
#pragma once

#include <vector>

#include "absl/status/status.h"
#include "storage-node/store/segment_store.h"

namespace sextant::storage {

class BackingStore : public SegmentStore {
 public:
  // Commits batches and marks that leave the journal, and is never called during a Commit. The
  // write may use the disk's reserve, because the batches were accepted before.
  virtual absl::Status Adopt(const StoreWrite& write) = 0;
  // Reports marks that the journal holds, possibly during Adopt. The store may remember them,
  // without a sync, in order to notice if the journal loses its end.
  virtual void NoteMarks(const std::vector<LogHighWater>& marks) = 0;
  // The journal's files are gone, and the store holds everything.
  virtual absl::Status JournalRemoved() = 0;

  // Whether the store itself was deleted. Nothing can be saved then, and no file should come back.
  virtual bool IsErased() const { return false; }

  // Returns the error of the first failed write or sync, of the store or of the journal.
  virtual absl::Status error() const = 0;
  // A write of the journal has failed. Returns error().
  virtual absl::Status Fail(absl::Status error) = 0;
};

}  // namespace sextant::storage

// JournaledStore: a backing store with a journal in front of its log, as one SegmentStore.
//
// The store maintains the journal on a thread of its own. Its destructor empties the journal.
#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "storage-node/store/journal/journal.h"

namespace sextant::storage {

// `contents` is what ReadJournal has found in `files`.
absl::StatusOr<std::unique_ptr<SegmentStore>> OpenJournaledStore(
    JournalOptions options, std::unique_ptr<JournalFiles> files, const JournalContents& contents,
    std::unique_ptr<BackingStore> backing);

}  // namespace sextant::storage

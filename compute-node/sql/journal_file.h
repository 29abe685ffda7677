// The rollback journal or statement journal of a connection on a volume.
//
// It begins in memory and continues in a temporary file, so a small transaction makes no system
// call. Closing it deletes it: no crash needs a journal, because uncommitted pages are private.
#pragma once

#include <sqlite3.h>

#include <cstdint>

namespace sextant::sql {

class WriteOverlay;

// For xOpen. `overlay` learns of its memory and of a rollback, and is null for a statement journal.
void OpenJournalFile(sqlite3_file* handle, uint64_t spill_bytes, WriteOverlay* overlay);

}  // namespace sextant::sql

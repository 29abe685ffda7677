// Replaces a volume's database with a compacted copy of any size, in small mini-transactions.
//
// The copy belongs on the pages that the database is using, so it is written twice:
//
//   1. The database grows by free pages, which receive the copy with its links renumbered.
//   2. One mini-transaction writes page one and the roots of all b-trees. The renumbered copy is
//      now the database, and the old pages are free.
//   3. Those pages receive the copy as it is.
//   4. One mini-transaction writes page one and the roots again, and cuts off the rest.
//
// All other writes go to leaves of the free list, which nobody reads. So every commit is a valid
// database with the same rows, and a crash needs no repair. Roots keep their numbers in step 2, so
// that the records of sqlite_schema stay as they are. The database has no pointer map between steps
// 2 and 4, and therefore no auto_vacuum.
#pragma once

#include "absl/status/statusor.h"
#include "compute-node/pages/page_volume.h"
#include "compute-node/sql/staging/page_appender.h"
#include "compute-node/sql/staging/page_links.h"

namespace sextant::sql {

// A database with the rows of the volume's, the same page size, and a higher schema cookie.
struct DatabaseCopy {
  ReadBytesFunction read;
  bool is_shard = false;
};

// The caller holds the write lock. Blocks, and returns the last commit when it is durable.
absl::StatusOr<Lsn> ReplaceDatabase(compute::PageVolume& volume, const DatabaseCopy& copy,
                                    const StagingOptions& options);

}  // namespace sextant::sql

// Commits a transaction of any size in small mini-transactions: docs/design/large-transactions.md.
//
//   1. The database grows by free pages, to the length that the transaction has given it.
//   2. Changed pages that the old state uses get places that neither state uses (page_moves.h).
//   3. All pages whose places are leaves of the old free list are written. Nobody reads those.
//   4. One mini-transaction, the switch, writes the rest: page one, roots and the pointer map.
//
// So every commit before the switch is a valid database with the old rows.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "absl/status/status.h"
#include "compute-node/sql/space/page_set.h"
#include "compute-node/sql/staging/page_links.h"
#include "compute-node/sql/staging/staging_area.h"

namespace sextant::sql {

// What SQLite has written on top of the target's last commit.
struct LargeTransaction {
  PageSet pages;
  ReadBytesFunction read;  // one of `pages`
  // This page keeps its number and its bytes even if it is free, because it has the schema note.
  std::optional<PageNo> pinned;
  // The switch may write this many pages that could be moved instead.
  uint64_t max_in_place = 0;
  // May refuse to stage this many pages in a database that ends at `end`. It is called with lower
  // bounds before anything is written, and again when the moves are known.
  std::function<absl::Status(uint64_t pages, PageNo end, compute::RoomUse use)> check_fits;
  // Is told the number of pages before the first one is staged.
  std::function<void(uint64_t pages)> on_staging;
};

// After an error, the switch has not been appended.
absl::Status CommitInStages(const LargeTransaction& transaction, StagingTarget* target);

}  // namespace sextant::sql

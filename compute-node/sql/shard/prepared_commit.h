// PreparedCommit: the changes of a commit across shards that a shard has stored and not applied.
//
// They lie behind the end of the database, where storing them changes none of its pages. Reserved
// bytes of page one point to them. docs/design/formats.md, "Prepared commit".
//
// The caller holds the write lock. All functions may wait for pages.
#pragma once

#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "common/base/ids.h"
#include "common/page/delta.h"
#include "compute-node/pages/page_volume.h"
#include "sql/shard/commit/step.h"

namespace sextant::sql {

struct PreparedCommit {
  shard::Promise promise;
  VolumeId home_volume = {};
  shard::ShardNumber shard = {};
  VolumeId volume = {};                   // on which it was prepared
  std::vector<page::PageChange> changes;  // without base LSNs
};

// Appends the prepare of `writes`, and fills in the changes of `commit`. Errors: those of
// PageVolume's checks, after which nothing is appended.
absl::StatusOr<Lsn> AppendPrepare(compute::PageVolume& volume,
                                  const std::vector<compute::PageWrite>& writes,
                                  PreparedCommit* commit);

// nullopt: the head is not a prepare. A copy that has only the pointer gives a commit of volume 0.
// UNIMPLEMENTED: a later release has written the record.
absl::StatusOr<std::optional<PreparedCommit>> FindPrepare(compute::PageVolume& volume);

// The head is a prepare. Removes its pointer and applies `changes`, in one commit.
absl::StatusOr<Lsn> AppendOutcome(compute::PageVolume& volume,
                                  const std::vector<page::PageChange>& changes);

}  // namespace sextant::sql

// Inventory: what can be restored from an archive, and what cannot, for `backup list`.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backup/archive/catalog.h"
#include "backup/store/archive.h"

namespace sextant::backup {

// Commits that the current timeline does not have.
struct Branch {
  TimelineId timeline;
  Lsn fork;  // the last commit that both have; 0: none is known
  Lsn last;
  std::vector<Window> windows;  // those that go beyond the fork
};

struct Inventory {
  std::optional<TimelineId> timeline;  // nullopt: the archive has no timelines
  absl::Status doubt;                  // Archive::CheckCurrent
  uint64_t bytes = 0;                  // of all timelines
  // Of the current timeline. A snapshot that lacks pages counts as damaged.
  ArchiveCatalog catalog;
  std::map<SnapshotId, std::string> missing_pages;  // the path of the first that each lacks
  std::vector<Window> windows;
  std::vector<Hole> holes;
  std::vector<Branch> branches;
};

// Reads the indexes and history files, but no pages and no log.
absl::StatusOr<Inventory> TakeInventory(const Archive& archive);

}  // namespace sextant::backup

// See inventory.h.
#include "backup/restore/inventory.h"

#include <algorithm>
#include <utility>

#include "backup/archive/timeline.h"
#include "common/base/status.h"

namespace sextant::backup {
namespace {

absl::Status FindMissingPages(const Archive& archive, ArchiveCatalog* catalog,
                              std::map<SnapshotId, std::string>* missing) {
  for (Snapshot& snapshot : catalog->snapshots) {
    if (!snapshot.is_usable()) continue;
    const absl::StatusOr<PageIndex> index = archive.GetIndex(snapshot.id);
    if (absl::IsFailedPrecondition(index.status())) continue;  // it has another key
    std::string name = FolderOf(snapshot.id) + kIndex;
    if (!absl::IsDataLoss(index.status())) {
      RETURN_IF_ERROR(index.status());
      const auto lost = std::ranges::find_if(
          index->chunks, [&](const PageChunk& chunk) { return !archive.Has(chunk.name); });
      if (lost == index->chunks.end()) continue;
      name = lost->name;
    }
    (*missing)[snapshot.id] = archive.PathOf(name);
    snapshot.is_damaged = true;
    snapshot.is_verified = false;
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<Branch>> FindBranches(const Archive& archive, const ArchiveCatalog& all,
                                                 const History& current) {
  std::vector<History> histories;
  for (const TimelineId timeline : BranchesOf(all, current)) {
    ASSIGN_OR_RETURN(histories.emplace_back(), archive.HistoryOf(timeline));
  }
  const std::map<TimelineId, TimelineExtent> extents = TimelinesIn(all);
  std::vector<Branch> branches;
  for (const History& history : histories) {
    Branch branch{history.timeline, ForkOf(current, history), extents.at(history.timeline).last};
    const bool is_part_of_another = std::ranges::any_of(histories, [&](const History& other) {
      return other.timeline != branch.timeline &&
             other.EndOf(branch.timeline).value_or(Lsn()) >= branch.last;
    });
    if (is_part_of_another) continue;
    ArchiveCatalog catalog = OnTimeline(all, history);
    std::map<SnapshotId, std::string> missing;
    RETURN_IF_ERROR(FindMissingPages(archive, &catalog, &missing));
    branch.windows = Windows(catalog);
    std::erase_if(branch.windows, [&](const Window& window) { return window.last <= branch.fork; });
    branches.push_back(std::move(branch));
  }
  return branches;
}

}  // namespace

absl::StatusOr<Inventory> TakeInventory(const Archive& archive) {
  const ArchiveCatalog all = archive.all();
  Inventory inventory{
      .doubt = archive.CheckCurrent(), .bytes = all.bytes(), .catalog = archive.catalog()};
  RETURN_IF_ERROR(FindMissingPages(archive, &inventory.catalog, &inventory.missing_pages));
  if (inventory.doubt.ok()) {
    inventory.windows = Windows(inventory.catalog);
    inventory.holes = Holes(inventory.catalog);
  }
  if (const std::optional<History> history = archive.history()) {
    inventory.timeline = history->timeline;
    ASSIGN_OR_RETURN(inventory.branches, FindBranches(archive, all, *history));
  }
  return inventory;
}

}  // namespace sextant::backup

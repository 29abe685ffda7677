// See restore_check.h.
#include "compute-node/archiver/restore_check.h"

#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::backup {

absl::StatusOr<Restorable> RestoreCheck::Run() {
  Restorable found;
  RETURN_IF_ERROR(MarkResized(&found));
  const ArchiveCatalog catalog = archive_.catalog();
  found.holes = Holes(catalog).size();
  for (auto it = catalog.snapshots.rbegin(); it != catalog.snapshots.rend(); ++it) {
    if (!it->is_usable()) continue;
    const absl::StatusOr<std::string> fault = FaultOf(it->id);
    if (absl::IsFailedPrecondition(fault.status())) break;
    RETURN_IF_ERROR(fault.status());
    if (fault->empty()) {
      found.reach = ChainFrom(catalog, it->id).reach;
      break;
    }
    RETURN_IF_ERROR(archive_.Put(FolderOf(it->id) + kDamaged, *fault));
    found.has_found_damage = true;
  }
  return found;
}

// Pages and indexes stay in `resized_`, because any later snapshot may refer to them.
absl::Status RestoreCheck::MarkResized(Restorable* found) {
  resized_.merge(archive_.TakeResized());
  for (auto it = resized_.begin(); it != resized_.end();) {
    const std::optional<ParsedName> parsed = ParseName(*it);
    if (parsed && parsed->snapshot && archive_.Has(*it)) {
      ++it;
      continue;
    }
    if (parsed && parsed->log && !parsed->is_half && !parsed->is_damaged) {
      RETURN_IF_ERROR(archive_.Put(DamagedNameOf(*parsed->log), "its size has changed"));
      found->has_found_damage = true;
    }
    it = resized_.erase(it);
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> RestoreCheck::FaultOf(const SnapshotId& snapshot) {
  if (indexed_ != snapshot || resized_.contains(FolderOf(snapshot) + kIndex)) {
    absl::StatusOr<PageIndex> index = archive_.GetIndex(snapshot);
    if (absl::IsDataLoss(index.status())) return std::string(index.status().message());
    RETURN_IF_ERROR(index.status());
    index_ = *std::move(index);
    indexed_ = snapshot;
  }
  for (const PageChunk& chunk : index_.chunks) {
    if (!archive_.Has(chunk.name)) return Text(archive_.PathOf(chunk.name), " is missing");
    if (resized_.contains(chunk.name)) return Text(archive_.PathOf(chunk.name), " was altered");
  }
  return std::string();
}

}  // namespace sextant::backup

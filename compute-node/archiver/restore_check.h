// RestoreCheck: the newest commit that can be restored from the objects that an archive lists.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "backup/store/archive.h"

namespace sextant::backup {

struct Restorable {
  Lsn reach;         // 0: nothing can be restored with the archive's key
  size_t holes = 0;  // in the whole history
  bool has_found_damage = false;
};

// It reads only the index of the newest snapshot, and that once. One thread.
class RestoreCheck {
 public:
  explicit RestoreCheck(Archive* archive) : archive_(*archive) {}

  // Marks as damaged a snapshot that lacks pages, and an object whose size has changed.
  absl::StatusOr<Restorable> Run();

 private:
  absl::Status MarkResized(Restorable* found);
  // Empty: the snapshot is complete. FAILED_PRECONDITION: it has another key.
  absl::StatusOr<std::string> FaultOf(const SnapshotId& snapshot);

  Archive& archive_;
  std::set<std::string> resized_;
  std::optional<SnapshotId> indexed_;
  PageIndex index_;
};

}  // namespace sextant::backup

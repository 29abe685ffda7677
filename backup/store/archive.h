// Archive: what a target holds of one volume, sealed, seen from one timeline.
//
// It knows what it has put and deleted since it last listed the target.
// Thread-safety: all methods from any thread, but only one Refresh at a time.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backup/archive/catalog.h"
#include "backup/archive/page_index.h"
#include "backup/archive/timeline.h"
#include "backup/store/sealer.h"
#include "backup/store/target.h"
#include "common/base/ids.h"

namespace sextant::backup {

class Archive {
 public:
  // Lists the objects and follows `timeline`, or the current one. NOT_FOUND: there is no such
  // timeline.
  static absl::StatusOr<std::unique_ptr<Archive>> Open(std::shared_ptr<Target> target,
                                                       Sealer sealer, VolumeId volume,
                                                       std::optional<TimelineId> timeline = {});
  // Knows no objects before Refresh.
  Archive(std::shared_ptr<Target> target, Sealer sealer, VolumeId volume)
      : target_(std::move(target)),
        sealer_(std::move(sealer)),
        volume_(volume),
        folder_(FormatVolumeId(volume) + "/") {}

  VolumeId volume() const { return volume_; }
  const Sealer& sealer() const { return sealer_; }
  // The objects of the history that is followed.
  ArchiveCatalog catalog() const;
  // The objects of all timelines.
  ArchiveCatalog all() const;
  bool Has(const std::string& name) const;
  // Ascending.
  std::vector<std::string> NamesWith(const std::string& prefix) const;
  size_t object_count() const;
  std::string PathOf(const std::string& name) const { return target_->PathOf(folder_ + name); }
  std::string ScratchPath(const std::string& name) const { return target_->ScratchPath(name); }

  // Names as in backup/archive/object_names.h. Errors name the object.
  absl::Status Put(const std::string& name, std::string_view bytes);
  // DATA_LOSS: damaged, or gone. FAILED_PRECONDITION: the key is wrong.
  absl::StatusOr<std::string> Get(const std::string& name) const;
  absl::Status Delete(const std::string& name);
  absl::Status PutIndex(const SnapshotId& snapshot, const PageIndex& index);
  absl::StatusOr<PageIndex> GetIndex(const SnapshotId& snapshot) const;
  // Lists the objects whose names begin with `prefix` again.
  absl::Status Refresh(const std::string& prefix = "");
  // The objects whose size Refresh has found changed since the last call.
  std::set<std::string> TakeResized();

  // --- timelines
  // nullopt: the archive has no timelines, and all objects count.
  std::optional<History> history() const;
  // For the names of new objects.
  uint32_t tag() const;
  void Follow(History history);
  // As Open: lists the objects, and finds the history to follow.
  absl::Status Reopen();
  // DATA_LOSS: the current timeline is not known, because a history file is missing or damaged.
  absl::Status CheckCurrent() const;
  absl::StatusOr<History> GetHistory(const HistoryId& id) const;
  // From the timeline's history file, or from that of a descendant. Otherwise it is a guess.
  absl::StatusOr<History> HistoryOf(TimelineId timeline) const;

 private:
  const Sealer& SealerOf(const std::string& name) const;
  absl::Status PutSealed(const std::string& name, const std::string& sealed);
  void Changed(const std::string& name, std::optional<uint64_t> bytes);
  absl::Status FollowCurrent();

  const std::shared_ptr<Target> target_;
  const Sealer sealer_;
  const VolumeId volume_;
  const std::string folder_;
  std::optional<TimelineId> chosen_;  // by the caller of Open
  mutable std::mutex mutex_;          // of what follows
  std::map<std::string, uint64_t> objects_;
  // Put or deleted while a listing is under way, which may or may not show that.
  std::optional<std::set<std::string>> changed_;
  std::set<std::string> resized_;
  std::optional<History> history_;
  absl::Status doubt_;
};

// The volumes that a target holds archives of.
absl::StatusOr<std::vector<VolumeId>> ListVolumes(ObjectStore* store);

}  // namespace sextant::backup

// See archive.h.
#include "backup/store/archive.h"

#include <algorithm>
#include <cstdlib>
#include <set>
#include <utility>

#include "common/base/message_parts.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::backup {
namespace {

absl::Status HistoryIsLost(TimelineId timeline) {
  return absl::DataLossError(
      Text("the history file of timeline ", FormatTimeline(timeline),
           " is missing or damaged, so the archive does not show which history is the current "
           "one. A running writer stores the file again. `--timeline ",
           FormatTimeline(timeline), "` restores that timeline without the file"));
}

}  // namespace

absl::StatusOr<std::unique_ptr<Archive>> Archive::Open(std::shared_ptr<Target> target,
                                                       Sealer sealer, VolumeId volume,
                                                       std::optional<TimelineId> timeline) {
  auto archive = std::make_unique<Archive>(std::move(target), std::move(sealer), volume);
  archive->chosen_ = timeline;
  RETURN_IF_ERROR(archive->Reopen());
  return archive;
}

absl::Status Archive::Refresh(const std::string& prefix) {
  {
    std::lock_guard lock(mutex_);
    changed_.emplace();
  }
  const absl::StatusOr<std::vector<StoredObject>> listed = target_->List(folder_ + prefix);
  std::lock_guard lock(mutex_);
  const std::set<std::string> changed =
      std::exchange(changed_, std::nullopt).value_or(std::set<std::string>());
  RETURN_IF_ERROR(listed.status());
  std::map<std::string, uint64_t> objects;
  for (const StoredObject& object : *listed) {
    const std::string name = object.name.substr(folder_.size());
    if (changed.contains(name)) continue;
    objects[name] = object.bytes;
    const auto known = objects_.find(name);
    if (known != objects_.end() && known->second != object.bytes) resized_.insert(name);
  }
  std::erase_if(objects_, [&](const auto& object) {
    return object.first.starts_with(prefix) && !changed.contains(object.first);
  });
  objects_.merge(objects);
  return absl::OkStatus();
}

std::set<std::string> Archive::TakeResized() {
  std::lock_guard lock(mutex_);
  return std::exchange(resized_, {});
}

ArchiveCatalog Archive::all() const {
  std::vector<StoredObject> objects;
  {
    std::lock_guard lock(mutex_);
    for (const auto& [name, bytes] : objects_) objects.push_back({name, bytes});
  }
  return MakeCatalog(objects);
}

ArchiveCatalog Archive::catalog() const {
  const std::optional<History> followed = history();
  return followed ? OnTimeline(all(), *followed) : all();
}

bool Archive::Has(const std::string& name) const {
  std::lock_guard lock(mutex_);
  return objects_.contains(name);
}

std::vector<std::string> Archive::NamesWith(const std::string& prefix) const {
  std::lock_guard lock(mutex_);
  std::vector<std::string> names;
  for (auto it = objects_.lower_bound(prefix); it != objects_.end(); ++it) {
    if (!it->first.starts_with(prefix)) break;
    names.push_back(it->first);
  }
  return names;
}

size_t Archive::object_count() const {
  std::lock_guard lock(mutex_);
  return objects_.size();
}

// A history file reveals no more than names do, and is needed with every key.
const Sealer& Archive::SealerOf(const std::string& name) const {
  static const Sealer* const plain = new Sealer(Sealer::Plain());
  return name.starts_with(kHistoryFolder) ? *plain : sealer_;
}

// `bytes`: nullopt if the object was deleted.
void Archive::Changed(const std::string& name, std::optional<uint64_t> bytes) {
  std::lock_guard lock(mutex_);
  if (changed_) changed_->insert(name);
  if (bytes) {
    objects_[name] = *bytes;
  } else {
    objects_.erase(name);
  }
}

absl::Status Archive::Put(const std::string& name, std::string_view bytes) {
  return PutSealed(name, SealerOf(name).Seal(folder_ + name, bytes));
}

absl::Status Archive::PutIndex(const SnapshotId& snapshot, const PageIndex& index) {
  const std::string name = FolderOf(snapshot) + kIndex;
  return PutSealed(name, sealer_.Seal(folder_ + name, EncodePageIndex(index), index.is_sparse));
}

absl::Status Archive::PutSealed(const std::string& name, const std::string& sealed) {
  RETURN_IF_ERROR(target_->Put(folder_ + name, sealed));
  Changed(name, sealed.size());
  return absl::OkStatus();
}

absl::StatusOr<std::string> Archive::Get(const std::string& name) const {
  ASSIGN_OR_RETURN(const std::string sealed, GetRequired(target_.get(), folder_ + name));
  absl::StatusOr<std::string> bytes = SealerOf(name).Open(folder_ + name, sealed);
  if (bytes.ok()) return bytes;
  return ErrorAbout(PathOf(name), bytes.status());
}

absl::Status Archive::Delete(const std::string& name) {
  RETURN_IF_ERROR(target_->Delete(folder_ + name));
  Changed(name, std::nullopt);
  return absl::OkStatus();
}

absl::StatusOr<PageIndex> Archive::GetIndex(const SnapshotId& snapshot) const {
  ASSIGN_OR_RETURN(const std::string bytes, Get(FolderOf(snapshot) + kIndex));
  return DecodePageIndex(bytes);
}

std::optional<History> Archive::history() const {
  std::lock_guard lock(mutex_);
  return history_;
}

uint32_t Archive::tag() const {
  std::lock_guard lock(mutex_);
  return history_ ? history_->timeline.tag : 0;
}

void Archive::Follow(History history) {
  std::lock_guard lock(mutex_);
  history_ = std::move(history);
}

absl::Status Archive::CheckCurrent() const {
  std::lock_guard lock(mutex_);
  return doubt_;
}

absl::Status Archive::Reopen() {
  RETURN_IF_ERROR(Refresh());
  if (!chosen_) return FollowCurrent();
  if (!TimelinesIn(all()).contains(*chosen_)) {
    return absl::NotFoundError(Text(PathOf(""), " has no timeline ", FormatTimeline(*chosen_),
                                    ": `sextant backup list` shows the timelines"));
  }
  ASSIGN_OR_RETURN(History history, HistoryOf(*chosen_));
  Follow(std::move(history));
  return absl::OkStatus();
}

absl::Status Archive::FollowCurrent() {
  const ArchiveCatalog objects = all();
  std::optional<History> current;
  absl::Status doubt;
  if (!objects.histories.empty()) {
    absl::StatusOr<History> read = GetHistory(objects.histories.back());
    if (read.ok()) {
      current = *std::move(read);
    } else if (absl::IsDataLoss(read.status())) {
      doubt = HistoryIsLost(objects.histories.back().timeline);
    } else {
      return read.status();
    }
  }
  // A writer stores its history file first, so objects without one mean that the file is lost.
  for (const auto& [timeline, extent] : TimelinesIn(objects)) {
    const bool is_later = !current || timeline.epoch > current->timeline.epoch;
    if (timeline.is_tagged() && !extent.has_history && is_later) doubt = HistoryIsLost(timeline);
  }
  std::lock_guard lock(mutex_);
  history_ = std::move(current);
  doubt_ = std::move(doubt);
  return absl::OkStatus();
}

absl::StatusOr<History> Archive::GetHistory(const HistoryId& id) const {
  ASSIGN_OR_RETURN(const std::string bytes, Get(NameOf(id)));
  return DecodeHistory(bytes);
}

absl::StatusOr<History> Archive::HistoryOf(TimelineId timeline) const {
  const ArchiveCatalog objects = all();
  std::vector<HistoryId> files(objects.histories.rbegin(), objects.histories.rend());
  std::stable_partition(files.begin(), files.end(),
                        [&](const HistoryId& id) { return id.timeline == timeline; });
  for (const HistoryId& file : files) {
    absl::StatusOr<History> history = GetHistory(file);
    if (absl::IsDataLoss(history.status())) continue;
    RETURN_IF_ERROR(history.status());
    // Untagged objects continue the current timeline only.
    if (file != objects.histories.back()) history->untagged_above = kNoSuccessors;
    if (file.timeline == timeline) return history;
    if (std::optional<History> earlier = HistoryOfAncestor(*history, timeline)) return *earlier;
  }
  return GuessHistory(objects, timeline);
}

absl::StatusOr<std::vector<VolumeId>> ListVolumes(ObjectStore* store) {
  std::vector<VolumeId> volumes;
  const absl::StatusOr<std::set<std::string>> folders = store->ListFolders();
  if (absl::IsNotFound(folders.status())) return volumes;
  RETURN_IF_ERROR(folders.status());
  for (const std::string& folder : *folders) {
    const VolumeId volume(std::strtoull(folder.c_str(), nullptr, 16));
    if (folder != FormatVolumeId(volume)) continue;
    ASSIGN_OR_RETURN(const std::vector<StoredObject> objects, store->List(folder + "/"));
    const auto is_archived = [&](const StoredObject& object) {
      return ParseName(object.name.substr(folder.size() + 1)).has_value();
    };
    if (std::any_of(objects.begin(), objects.end(), is_archived)) volumes.push_back(volume);
  }
  return volumes;
}

}  // namespace sextant::backup

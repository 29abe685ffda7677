// See maintenance.h.
#include "backup/archive/maintenance.h"

#include <algorithm>
#include <utility>

namespace sextant::backup {
namespace {

constexpr absl::Duration kLongestInterval = absl::Hours(24);
constexpr absl::Duration kShortestInterval = absl::Minutes(10);
constexpr int kSnapshotsInKeep = 7;
constexpr uint64_t kMuchLog = 256 << 20;  // stored; more where the database is larger

const Snapshot* NewestUsable(const ArchiveCatalog& catalog) {
  const auto newest = std::find_if(catalog.snapshots.rbegin(), catalog.snapshots.rend(),
                                   [](const Snapshot& snapshot) { return snapshot.is_usable(); });
  return newest == catalog.snapshots.rend() ? nullptr : &*newest;
}

// The newest that is verified and not younger than the horizon: every kept moment can begin there.
const Snapshot* Oldest(const ArchiveCatalog& catalog, int64_t horizon_us) {
  const Snapshot* oldest = nullptr;
  for (const Snapshot& snapshot : catalog.snapshots) {
    const int64_t time_us = snapshot.id.time_us + UnwitnessedUs(catalog, snapshot.id.lsn);
    if (snapshot.is_verified && time_us <= horizon_us) oldest = &snapshot;
  }
  return oldest;
}

class Sweep {
 public:
  Sweep(VolumeEpoch own, const std::optional<std::set<std::string>>& referenced)
      : own_(own), referenced_(referenced) {}

  void Drop(const std::string& name, VolumeEpoch epoch) {
    if (epoch <= own_ && seen_.insert(name).second) names_.push_back(name);
  }
  // First what makes it a snapshot.
  void Drop(const Snapshot& snapshot) {
    const std::string folder = FolderOf(snapshot.id);
    for (const StoredObject& object : snapshot.objects) {
      if (object.name == folder + kIndex) Drop(object.name, snapshot.id.epoch);
    }
    for (const StoredObject& object : snapshot.objects) {
      const bool is_pages = object.name != folder + kVerified && object.name != folder + kDamaged;
      if (object.name == folder + kIndex) continue;
      if (is_pages && (!referenced_ || referenced_->contains(object.name))) continue;
      Drop(object.name, snapshot.id.epoch);
    }
  }
  std::vector<std::string> Take() { return std::move(names_); }

 private:
  const VolumeEpoch own_;
  const std::optional<std::set<std::string>>& referenced_;
  std::vector<std::string> names_;
  std::set<std::string> seen_;
};

// Log that is in a longer chunk as well, and signs of life that something came after.
void DropCovered(const ArchiveCatalog& catalog, Sweep* sweep) {
  Lsn reach, last;
  int64_t alive_us = 0;
  for (const LogChunk& chunk : catalog.log) last = std::max(last, chunk.through);
  for (const LogChunk& chunk : catalog.log) {
    if (chunk.through == last) alive_us = std::max(alive_us, chunk.time_us);
  }
  // After a step back, the sign with the latest time is not the newest.
  for (const StepNote& note : catalog.steps) {
    if (note.step.after == last && note.step.is_back()) alive_us = 0;
  }
  for (auto it = catalog.log.begin(); it != catalog.log.end(); ++it) {
    if (it->is_sign_of_life()) {
      if (it->through < last || it->time_us < alive_us) sweep->Drop(NameOf(*it), it->epoch);
      continue;
    }
    // Of those that begin together the longest comes last.
    const auto next = std::next(it);
    const bool is_in_next = next != catalog.log.end() && next->after == it->after;
    if (it->through <= reach || is_in_next) {
      // The rest of a cut chunk belongs to a branch.
      if (it->cut_from.empty()) sweep->Drop(NameOf(*it), it->epoch);
    } else {
      reach = it->through;
    }
  }
}

}  // namespace

MaintenanceTask NextMaintenanceTask(const ArchiveCatalog& catalog, Lsn reach, int64_t now_us,
                                    absl::Duration keep) {
  const Snapshot* const newest = NewestUsable(catalog);
  if (newest == nullptr) return MaintenanceTask::kTakeSnapshot;
  const Chain chain = ChainFrom(catalog, newest->id);
  const bool is_damaged = catalog.snapshots.back().is_damaged;
  if (chain.reach < reach || is_damaged) return MaintenanceTask::kTakeSnapshot;
  if (!newest->is_verified) return MaintenanceTask::kVerifySnapshot;
  const absl::Duration interval =
      std::clamp(keep / kSnapshotsInKeep, kShortestInterval, kLongestInterval);
  const bool is_old =
      absl::AbsDuration(absl::Microseconds(now_us - newest->id.taken_us)) >= interval;
  uint64_t log_bytes = 0;
  for (const LogChunk& chunk : chain.chunks) log_bytes += chunk.bytes;
  const bool is_far = log_bytes >= std::max(kMuchLog, newest->bytes());
  const bool is_due = newest->id.lsn < reach && (is_old || is_far);
  return is_due ? MaintenanceTask::kTakeSnapshot : MaintenanceTask::kNone;
}

int64_t UnwitnessedUs(const ArchiveCatalog& catalog, Lsn since) {
  int64_t sum_us = 0;
  for (const StepNote& note : catalog.steps) {
    if (note.step.after < since || note.step.is_back()) continue;
    sum_us = std::min(sum_us + (note.step.to_us - note.step.from_us), INT64_MAX / 2);
  }
  return sum_us;
}

std::vector<const Snapshot*> Kept(const ArchiveCatalog& catalog, int64_t horizon_us) {
  std::vector<const Snapshot*> kept;
  const Snapshot* const oldest = Oldest(catalog, horizon_us);
  for (const Snapshot& snapshot : catalog.snapshots) {
    const bool is_past = oldest != nullptr && snapshot.id < oldest->id;
    if (snapshot.is_usable() && !is_past) kept.push_back(&snapshot);
  }
  return kept;
}

std::vector<std::string> Needless(const ArchiveCatalog& catalog, int64_t horizon_us,
                                  VolumeEpoch own,
                                  const std::optional<std::set<std::string>>& referenced) {
  Sweep sweep(own, referenced);
  for (const HalfWritten& half : catalog.halves) {
    if (half.epoch < own) sweep.Drop(half.name, half.epoch);
  }
  const Snapshot* const oldest = Oldest(catalog, horizon_us);
  const Snapshot* const newest = NewestUsable(catalog);
  for (const Snapshot& snapshot : catalog.snapshots) {
    const bool is_past = oldest != nullptr && snapshot.id < oldest->id;
    // While there is nothing better, a damaged one may still be of use to somebody.
    const bool is_useless = snapshot.is_damaged && newest != nullptr && newest->is_verified;
    if (is_past || !snapshot.is_whole || is_useless) sweep.Drop(snapshot);
  }
  if (oldest != nullptr) {
    for (const LogChunk& chunk : catalog.damaged) {
      if (chunk.through > oldest->id.lsn) continue;
      sweep.Drop(NameOf(chunk), chunk.epoch);  // the note goes last
      sweep.Drop(DamagedNameOf(chunk), chunk.epoch);
    }
    for (const LogChunk& chunk : catalog.log) {
      if (chunk.through <= oldest->id.lsn && !chunk.is_sign_of_life()) {
        sweep.Drop(NameOf(chunk), chunk.epoch);
      }
    }
    for (const StepNote& note : catalog.steps) {
      if (note.step.after < oldest->id.lsn) sweep.Drop(NameOf(note), note.timeline.epoch);
    }
  }
  DropCovered(catalog, &sweep);
  return sweep.Take();
}

}  // namespace sextant::backup

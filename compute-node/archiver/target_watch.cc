// See target_watch.h.
#include "compute-node/archiver/target_watch.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <string>
#include <vector>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/logging.h"
#include "common/run/await.h"
#include "common/run/clock.h"

namespace sextant::backup {
namespace {

constexpr size_t kObjectsPerRequest = 1000;
constexpr absl::Duration kSilenceLimit = absl::Seconds(30);
constexpr absl::Duration kConfirmTimeout = absl::Seconds(10);

bool HoldsArchive(const ArchiveCatalog& all) {
  return !all.histories.empty() || std::ranges::any_of(all.snapshots, &Snapshot::is_whole);
}

// The command repeats the terms, so that the operator sees them.
std::string TakeOverCommand(const ArchiveSetting& setting) {
  return Text("`sextant backup start --to ", setting.to, " --keep ",
              absl::FormatDuration(setting.keep), setting.key_file.empty() ? "" : " --key-file ",
              setting.key_file, " --take-over`");
}

}  // namespace

absl::Status ConfirmWriter(compute::WriterVolume* volume) {
  return run::Await([&](const auto& done) { volume->WhenCurrent(kConfirmTimeout, done); });
}

absl::Status Refusal(Admission admission, const ArchiveSetting& setting) {
  if (admission == Admission::kReplaced) {
    return absl::FailedPreconditionError(
        Text("a region with a newer claim archives to ", setting.to,
             ", so this region was replaced: see `sextant region list`. If the other region is "
             "gone for good, run ",
             TakeOverCommand(setting)));
  }
  const std::string cause =
      admission == Admission::kCopy
          ? Text("this cluster is a copy, and the archive in ", setting.to,
                 " belongs to the original")
          : Text("the archive in ", setting.to,
                 " holds another history of this volume: this cluster was restored from an older "
                 "copy, or a copy of it archives there");
  return absl::FailedPreconditionError(
      Text(cause,
           ". Give this cluster its own archive with `sextant backup start --to OTHER`. If it "
           "replaces the cluster that wrote there, run ",
           TakeOverCommand(setting)));
}

bool TargetWatch::Step() {
  if (const std::optional<absl::Status> surveyed = surveys_.TakeResult()) return Review(*surveyed);
  if (surveys_.is_busy() || run::Now() < next_check_) return false;
  began_at_ = run::Now();
  is_full_ = !verdict_.ok() || began_at_ >= next_listing_;
  const uint64_t expected = keeper_.lineage().place;
  if (!verdict_.ok()) return Review(Survey(expected));
  surveys_.Start([this, expected] { return Survey(expected); });
  return false;
}

// Nobody has vouched for the path when a split adds a shard, so it may be an empty mount point.
absl::Status TargetWatch::CheckFirstShardIsThere() {
  ASSIGN_OR_RETURN(const std::vector<StoredObject> histories,
                   target_.List(Text(FormatVolumeId(setting_.shard->first), "/", kHistoryFolder)));
  return histories.empty() ? NotMounted(target_) : absl::OkStatus();
}

// `expected`: the place of the archive; 0: it may begin anywhere.
absl::Status TargetWatch::Survey(uint64_t expected) {
  if (expected == 0 && setting_.split_after() != Lsn()) RETURN_IF_ERROR(CheckFirstShardIsThere());
  const absl::StatusOr<uint64_t> place = target_.Identify(/*may_create=*/expected == 0);
  if (absl::IsNotFound(place.status()) && expected != 0) return NotMounted(target_);
  RETURN_IF_ERROR(place.status());
  is_full_ |= *place != place_;
  RETURN_IF_ERROR(archive_.Refresh(is_full_ ? "" : kHistoryFolder));
  if (target_.Identify(/*may_create=*/false) != place) return NotMounted(target_);
  const ArchiveCatalog all = archive_.all();
  if (expected != 0 && *place != expected && !HoldsArchive(all)) return NotMounted(target_);
  place_ = *place;
  target_.Pin(place_);
  current_.reset();
  if (all.histories.empty()) return absl::OkStatus();
  absl::StatusOr<History> current = archive_.GetHistory(all.histories.back());
  if (current.ok()) current_ = *current;
  return absl::IsDataLoss(current.status()) ? absl::OkStatus() : current.status();
}

bool TargetWatch::Review(absl::Status surveyed) {
  is_admitted_ = is_refused_ = false;
  const bool is_current = current_ && current_->timeline == keeper_.timeline();
  if (surveyed.ok() && !is_current && !is_full_) {
    // The decision needs all objects.
    is_full_ = true;
    surveyed = Survey(keeper_.lineage().place);
  }
  verdict_ = surveyed.ok() ? Decide() : surveyed;
  const auto requests = static_cast<int64_t>(archive_.object_count() / kObjectsPerRequest);
  next_check_ = run::Now() + interval_;
  overdue_at_ = next_check_ + kSilenceLimit + requests * absl::Seconds(1);
  if (!is_full_ || !verdict_.ok()) return false;
  listed_at_ = began_at_;
  next_listing_ = next_check_ + requests * interval_;
  return true;
}

absl::Status TargetWatch::Decide() {
  if (current_ && current_->timeline == keeper_.timeline()) {
    archive_.Follow(*current_);
    is_admitted_ = has_joined_ = true;
    return keeper_.Record(place_);
  }
  const ArchiveCatalog all = archive_.all();
  was_emptied_ |= has_begun_ && !has_joined_ && !HoldsArchive(all);
  const Applicant applicant{.history = OwnHistory(all),
                            .lineage = keeper_.lineage(),
                            .has_joined = has_joined_,
                            .takes_over = setting_.take_over_in == keeper_.timeline().epoch};
  const Admission admission = Admit(all, current_, applicant);
  if (admission == Admission::kJoin) return Join(all, applicant.history);
  is_refused_ = true;
  return Refusal(admission, setting_);
}

History TargetWatch::OwnHistory(const ArchiveCatalog& all) const {
  std::vector<TimelineId> known = keeper_.lineage().timelines;
  // The page keeps only the latest timelines. The history file of one of them has the others.
  if (current_ && std::ranges::count(known, current_->timeline) > 0) {
    for (const Ancestor& ancestor : current_->ancestors) known.push_back(ancestor.timeline);
  }
  History history = MakeHistory(keeper_.timeline(), keeper_.truncations(), known);
  for (const auto& [timeline, extent] : TimelinesIn(all)) {
    if (timeline.is_tagged()) continue;
    history.untagged_above = std::max(history.untagged_above, timeline.epoch);
  }
  return history;
}

// The volume learns of the timeline before the archive does, so every successor recognises it.
absl::Status TargetWatch::Join(const ArchiveCatalog& all, History history) {
  RETURN_IF_ERROR(keeper_.Record(place_));
  RETURN_IF_ERROR(ConfirmWriter(&volume_));
  const HistoryId id{.sequence = all.histories.empty() ? 1 : all.histories.back().sequence + 1,
                     .timeline = history.timeline,
                     .time_us = absl::ToUnixMicros(run::WallTime())};
  const std::string bytes = EncodeHistory(history);
  archive_.Follow(std::move(history));
  is_admitted_ = true;
  RETURN_IF_ERROR(archive_.Put(NameOf(id), bytes));
  has_joined_ = true;
  spdlog::info("the archive continues on this writer's timeline{}",
               rpc::Fields("target", setting_.to, "timeline", FormatTimeline(id.timeline)));
  return absl::OkStatus();
}

}  // namespace sextant::backup

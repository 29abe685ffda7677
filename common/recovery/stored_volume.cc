// See stored_volume.h.
#include "common/recovery/stored_volume.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/recovery/discovery.h"

namespace sextant::compute {
namespace {

// What the segments were told is durable.
struct Announced {
  Lsn vdl;
  std::vector<Lsn> tails;  // by PG
};

absl::StatusOr<Announced> AnnouncedIn(const Survey& survey) {
  Announced announced;
  Lsn copy_goal;
  for (const GroupCopies& group : survey.groups) {
    Lsn& tail = announced.tails.emplace_back();
    for (const auto& [slot, segment] : group.segments) {
      announced.vdl = std::max(announced.vdl, segment.known_vdl);
      copy_goal = std::max(copy_goal, segment.copy_goal.vdl);
      tail = std::max({tail, segment.pg_lsn_at_vdl, segment.copy_goal.pg_lsn});
    }
  }
  if (copy_goal <= announced.vdl) return announced;
  return absl::UnavailableError(
      "this region is copying the volume from another region and does not have all of it yet");
}

bool IsReadFenced(const absl::Status& error) { return absl::IsFailedPrecondition(error); }

template <typename Open>
absl::StatusOr<StoredVolume> UntilUnfenced(StorageReader* storage, const Open& open) {
  constexpr int kMostAttempts = 10;
  for (int attempt = 1;; ++attempt) {
    bool was_fenced = false;
    absl::StatusOr<StoredVolume> volume = open(storage, &was_fenced);
    if (volume.ok() || !was_fenced || attempt == kMostAttempts) return volume;
  }
}

absl::Status CannotRead(PgId pg, const absl::Status& why) {
  return absl::UnavailableError(
      Text("no copy of protection group ", pg, " could be read: ", View(why.message()),
           absl::IsOutOfRange(why)
               ? ": start again. A writer keeps the point only if it answered at the start, and "
                 "while there is progress and the storage nodes have free space"
               : ""));
}

}  // namespace

StoredVolume::StoredVolume(StorageReader* storage, Survey survey)
    : storage_(storage), survey_(std::move(survey)) {
  for (const GroupCopies& group : survey_.groups) copies_.push_back(CopiesOf(group));
}

std::vector<StoredVolume::Copy> StoredVolume::CopiesOf(const GroupCopies& group) const {
  std::vector<Copy> copies;
  for (const auto& [slot, segment] : group.segments) {
    copies.push_back({group.membership.members[slot].node, segment.epoch,
                      ValidThrough(segment.scl, segment, survey_.truncations)});
  }
  std::ranges::stable_sort(copies, std::greater<>(), &Copy::reach);
  return copies;
}

bool StoredVolume::FindNewCopies(PgId pg) {
  const absl::StatusOr<Survey> now = SurveyVolume(storage_->GetStatuses());
  if (!now.ok() || pg.value() >= now->groups.size()) return false;
  std::vector<Copy>& copies = copies_[pg.value()];
  const std::vector<Copy> known = std::exchange(copies, CopiesOf(now->groups[pg.value()]));
  return std::ranges::any_of(copies, [&known](const Copy& copy) {
    const auto before = std::ranges::find(known, copy.node, &Copy::node);
    return before == known.end() || before->epoch < copy.epoch;
  });
}

// A running writer may move the group while earlier ones are being read, and one that starts
// raises the epoch, even if it cannot open the volume.
template <typename Result, typename Read>
absl::StatusOr<Result> StoredVolume::ReadAnyCopy(PgId pg, const Read& read) {
  while (true) {
    absl::Status error;
    bool has_changed = false;
    std::vector<Copy>& copies = copies_[pg.value()];
    for (Copy& copy : copies) {
      if (copy.reach < tails_[pg.value()]) continue;
      absl::StatusOr<Result> result = read(&copy);
      if (result.ok()) return result;
      error = result.status();
      has_changed |= absl::IsNotFound(error) || IsReadFenced(error);
    }
    if (!has_changed || !FindNewCopies(pg)) return CannotRead(pg, error);
  }
}

absl::StatusOr<StoredVolume> StoredVolume::Open(StorageReader* storage) {
  return UntilUnfenced(storage, OpenOnce);
}

absl::StatusOr<StoredVolume> StoredVolume::OpenLastResort(StorageReader* storage) {
  absl::StatusOr<StoredVolume> whole = Open(storage);
  if (whole.ok()) return whole;
  return UntilUnfenced(storage, OpenWhatIsLeft);
}

// An SCL covers a VDL only if it was requested after that VDL was known, so the nodes are asked
// twice: a writer may still be running.
absl::StatusOr<StoredVolume> StoredVolume::OpenOnce(StorageReader* storage, bool* was_fenced) {
  ASSIGN_OR_RETURN(const Survey earlier, SurveyVolume(storage->GetStatuses()));
  RETURN_IF_ERROR(earlier.CheckReadQuorum());
  ASSIGN_OR_RETURN(Announced announced, AnnouncedIn(earlier));
  ASSIGN_OR_RETURN(Survey survey, SurveyVolume(storage->GetStatuses()));
  RETURN_IF_ERROR(survey.CheckReadQuorum());
  StoredVolume volume(storage, std::move(survey));
  announced.tails.resize(volume.copies_.size());
  std::vector<PgTail> tails;
  for (PgId pg(0); pg.value() < volume.copies_.size(); pg = pg.Next()) {
    ASSIGN_OR_RETURN(PgTail tail, volume.ReadTail(pg, announced.vdl, was_fenced));
    if (tail.scl < announced.tails[pg.value()]) {
      return absl::UnavailableError(Text("no copy of protection group ", pg,
                                         " that answers is complete through LSN ",
                                         announced.tails[pg.value()], ", which is durable"));
    }
    tails.push_back(std::move(tail));
  }
  volume.EndAt(AnalyzeTail(announced.vdl, tails));
  return volume;
}

// No witnesses vouch for the groups, so it follows the volume's links through all the log that is
// kept, and ends before the first record that is missing.
absl::StatusOr<StoredVolume> StoredVolume::OpenWhatIsLeft(StorageReader* storage,
                                                          bool* was_fenced) {
  ASSIGN_OR_RETURN(Survey survey, SurveyVolume(storage->GetStatuses()));
  RETURN_IF_ERROR(survey.CheckEveryGroup());
  RETURN_IF_ERROR(AnnouncedIn(survey).status());
  StoredVolume volume(storage, std::move(survey));
  volume.loss_.emplace();
  Lsn start;
  for (const GroupCopies& group : volume.survey_.groups) {
    for (const auto& [slot, segment] : group.segments) {
      start = std::max(start, ValidThrough(segment.log_start, segment, volume.survey_.truncations));
    }
  }
  std::vector<PgTail> tails;
  for (PgId pg(0); pg.value() < volume.copies_.size(); pg = pg.Next()) {
    ASSIGN_OR_RETURN(tails.emplace_back(), volume.ReadTail(pg, start, was_fenced));
  }
  volume.EndAt(AnalyzeTail(start, tails));
  ASSIGN_OR_RETURN(volume.loss_, volume.AssessLoss(start));
  return volume;
}

void StoredVolume::EndAt(TailAnalysis analysis) {
  vdl_ = analysis.vdl;
  tails_ = std::move(analysis.at_vdl);
  for (Lsn& tail : tails_) tail = std::min(tail, vdl_);
}

// Below `start` no links can be followed, so each group must show by itself that it has that part.
absl::StatusOr<PossibleLoss> StoredVolume::AssessLoss(Lsn start) const {
  PossibleLoss loss;
  for (const GroupCopies& group : survey_.groups) {
    const Lsn held = copies_[group.id.pg.value()].front().reach;
    const quorum::SlotSet witnesses = group.Witnesses();
    const bool has_witnesses = group.HasReadQuorum();
    bool is_proven = has_witnesses || held >= start;
    if (!has_witnesses) loss.absent.merge(group.AbsentNodes());
    for (const auto& [slot, member] : group.testimonies) {
      if (member.pg_lsn_at_vdl > held && member.pg_lsn_at_vdl <= vdl_) {
        return absl::FailedPreconditionError(
            Text("protection group ", group.id.pg, " is complete only through LSN ", held,
                 ", and the others keep no state that old; restore a backup"));
      }
      loss.durable = std::max(loss.durable, member.known_vdl);
      is_proven |= member.known_vdl >= start && member.pg_lsn_at_vdl <= held;
      if (has_witnesses || witnesses.Contains(slot)) continue;
      loss.doubtful.insert(group.membership.members[slot].node);
    }
    if (!is_proven) loss.unproven.push_back(group.id.pg);
  }
  return loss;
}

// Any copy will do that has a read quorum of witnesses. A last resort takes the first that answers.
absl::StatusOr<PgTail> StoredVolume::ReadTail(PgId pg, Lsn known_vdl, bool* was_fenced) const {
  const GroupCopies& group = survey_.groups[pg.value()];
  absl::Status error;
  for (const Copy& copy : copies_[pg.value()]) {
    const quorum::SlotSet witnesses =
        WitnessesOf(group.testimonies, group.membership.base, copy.reach);
    if (!loss_ && !group.membership.Sets().IsReadQuorum(witnesses)) break;
    absl::StatusOr<PgTail> tail = ReadTailFrom(copy, pg, known_vdl);
    if (tail.ok()) return tail;
    error = tail.status();
    *was_fenced |= IsReadFenced(error);
  }
  return CannotRead(pg, error);
}

absl::StatusOr<PgTail> StoredVolume::ReadTailFrom(const Copy& copy, PgId pg, Lsn known_vdl) const {
  PgTail tail{.scl = copy.reach};
  for (Lsn after = known_vdl; after < copy.reach;) {
    ASSIGN_OR_RETURN(const protocol::ReadLogReply reply,
                     storage_->ReadLog(copy.node, {.segment = {survey_.descriptor.volume, pg},
                                                   .epoch = copy.epoch,
                                                   .after = after,
                                                   .through = copy.reach}));
    if (reply.scl < copy.reach) {
      return absl::AbortedError(Text("the log on ", copy.node, " was truncated meanwhile"));
    }
    for (const log::RedoRecord& record : reply.records) tail.headers.push_back(record.header);
    if (reply.is_last || reply.records.empty()) break;
    after = tail.headers.back().lsn;
  }
  return tail;
}

absl::StatusOr<std::vector<page::PageImage>> StoredVolume::ReadPages(PageNo first, uint64_t count) {
  const PgId pg = geometry().PgOf(first);
  if (pg.value() >= copies_.size()) {
    return absl::OutOfRangeError(Text("the volume has no page ", first));
  }
  protocol::ReadPagesRequest request{.segment = {survey_.descriptor.volume, pg},
                                     .read_point = vdl_,
                                     .pg_lsn = tails_[pg.value()],
                                     .is_last_resort = loss_.has_value()};
  for (PageNo page = first; request.pages.size() < count && geometry().PgOf(page) == pg;
       page = page.Next()) {
    request.pages.push_back(page);
  }
  using Pages = std::vector<page::PageImage>;
  return ReadAnyCopy<Pages>(pg, [&](Copy* copy) -> absl::StatusOr<Pages> {
    request.epoch = copy->epoch;
    ASSIGN_OR_RETURN(protocol::ReadPagesReply reply, storage_->ReadPages(copy->node, request));
    std::swap(*copy,
              copies_[pg.value()].front());  // the next read begins with the copy that answered
    return std::move(reply.pages);
  });
}

absl::StatusOr<WrittenPages> StoredVolume::ReadWritten(PageNo from) {
  const PgId pg = geometry().PgOf(from);
  WrittenPagesRequest request{.segment = {survey_.descriptor.volume, pg},
                              .read_point = vdl_,
                              .pg_lsn = tails_[pg.value()],
                              .from = from,
                              .group_end = PageNo((pg.value() + 1) * geometry().pages_per_pg),
                              .is_last_resort = loss_.has_value()};
  return ReadAnyCopy<WrittenPages>(pg, [&](const Copy* copy) {
    request.epoch = copy->epoch;
    return ReadWrittenPages(
        {[&](const auto& list) { return storage_->CopyPages(copy->node, list); },
         [&](const auto& read) { return storage_->ReadLog(copy->node, read); },
         [&](const auto& read) { return storage_->ReadPages(copy->node, read); }},
        request);
  });
}

absl::Status StoredVolume::Confirm() const {
  ASSIGN_OR_RETURN(const Survey now, SurveyVolume(storage_->GetStatuses()));
  for (const volume::Truncation& truncation : now.truncations) {
    if (truncation.epoch > LastTruncationEpoch(survey_.truncations) && truncation.vdl < vdl_) {
      return absl::AbortedError("a writer opened the volume while it was being read: try again");
    }
  }
  return absl::OkStatus();
}

}  // namespace sextant::compute

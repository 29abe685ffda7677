// See archived_changes.h.
#include "backup/restore/archived_changes.h"

#include <utility>

#include "backup/restore/replay.h"
#include "backup/restore/rival_log.h"
#include "common/base/status.h"
#include "common/file/scratch.h"
#include "common/run/clock.h"

namespace sextant::backup {
namespace {

// The replay stands at the teller's position whenever the teller reads.
class ReplayedPages final : public changes::PageSource {
 public:
  explicit ReplayedPages(const Replay& replay) : replay_(replay) {}
  absl::StatusOr<changes::PageBytes> Read(Lsn, PageNo page) override {
    ASSIGN_OR_RETURN(std::string bytes, replay_.ReadPage(page));
    return std::make_shared<const std::string>(std::move(bytes));
  }

 private:
  const Replay& replay_;
};

absl::StatusOr<bool> TellCommit(const LoggedCommit& commit, client::ChangeTeller& teller) {
  if (commit.lsn.value() <= teller.position()) return true;  // a chunk is read a second time
  std::vector<changes::PageRedo> redo;
  redo.reserve(commit.records.size());
  for (const auto& [header, payload] : commit.records) {
    redo.push_back({header.page, header.is_full_image, payload});
  }
  std::optional<absl::Time> time;
  if (!commit.time.earliest_us) time = absl::FromUnixMicros(commit.time.time_us);
  RETURN_IF_ERROR(teller.Tell(commit.lsn, time, redo));
  return !teller.is_done();
}

absl::Status TellAlong(const Route& route, const RestorePoint& start, const file::File& scratch,
                       Archive* archive, client::ChangeTeller& teller) {
  const Pace unpaced = [](uint64_t) { return absl::OkStatus(); };
  ASSIGN_OR_RETURN(const PageIndex index, archive->GetIndex(route.snapshot.id));
  if (index.is_sparse) {
    return absl::FailedPreconditionError(
        "this archive is of a raw volume or of another engine, and has no rows: restore it with "
        "`sextant backup restore`");
  }
  RestoredFile file(scratch, index.page_bytes);
  RETURN_IF_ERROR(file.Clear());
  RETURN_IF_ERROR(LoadPages(*archive, index, &file, unpaced));
  Replay replay(*archive, route.snapshot.id, index, &file);
  // The archive's writer merges chunks and prunes snapshots meanwhile.
  const auto to_start = [&] {
    std::vector<LogChunk> log = ListAgain(route.snapshot.id, start, archive);
    return log.empty() ? route.log : log;
  };
  absl::Status listed;
  const auto list = [&] {
    listed.Update(archive->Reopen());
    return ChainFrom(archive->catalog(), {.lsn = replay.lsn()}).chunks;
  };
  RETURN_IF_ERROR(replay.Follow(to_start, start, unpaced));
  RETURN_IF_ERROR(replay.CheckTime());
  if (start.lsn != Lsn() && replay.lsn() != start.lsn) {
    return client::NotInHistory(start.lsn.value(), replay.lsn().value());
  }
  const Chain whole = ChainFrom(archive->catalog(), route.snapshot.id);
  RETURN_IF_ERROR(CheckNoRivalLog(*archive, whole.chunks, route.snapshot.id.lsn, whole.reach));

  ReplayedPages pages(replay);
  RETURN_IF_ERROR(teller.Begin(&pages, replay.lsn(), index.page_bytes));
  absl::Status told;  // kept from the replay, which would take it for damage and try again
  replay.Watch([&](const LoggedCommit& commit) {
    const absl::StatusOr<bool> wants_more = TellCommit(commit, teller);
    told = wants_more.status();
    return wants_more.value_or(false);
  });
  const Pace pause = [&](uint64_t) {
    if (told.ok()) told = teller.Pause();
    return told.ok() && !teller.is_done() ? absl::OkStatus() : absl::CancelledError("");
  };
  // Until a round is so short that the cluster is likely to keep its end.
  constexpr absl::Duration kShortRound = absl::Seconds(1);
  for (bool is_long = true; is_long && !teller.is_done();) {
    const Instant began = run::Now();
    const Lsn from = replay.lsn();
    const absl::Status followed = replay.Follow(list, {}, pause);
    if (!told.ok() || teller.is_done()) return told;
    RETURN_IF_ERROR(followed);
    is_long = replay.lsn() > from && run::Now() - began > kShortRound;
  }
  return listed;
}

}  // namespace

absl::Status TellArchivedChanges(Archive* archive, const std::string& folder,
                                 client::ChangeTeller& teller) {
  const client::Moment moment = teller.start();
  const RestorePoint start{.lsn = Lsn(moment.lsn.value_or(0)),
                           .time_us = moment.time ? absl::ToUnixMicros(*moment.time) : 0};
  if (start.is_now()) {
    return absl::OutOfRangeError(
        "the archive begins with a snapshot, not with the empty volume: start with a copy");
  }
  RETURN_IF_ERROR(archive->CheckCurrent());
  ASSIGN_OR_RETURN(const std::vector<Route> routes, RoutesTo(archive->catalog(), start));
  ASSIGN_OR_RETURN(const file::File scratch, file::OpenScratch(folder));
  const std::optional<uint64_t> position = teller.position();
  absl::Status status;
  for (const Route& route : routes) {
    status = TellAlong(route, start, scratch, archive, teller);
    const bool has_told = teller.position() != position || teller.is_inside_commit();
    if (!absl::IsDataLoss(status) || has_told) break;
  }
  return status;
}

}  // namespace sextant::backup

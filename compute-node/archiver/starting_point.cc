// See starting_point.h.
#include "compute-node/archiver/starting_point.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "common/base/status.h"
#include "common/run/clock.h"
#include "compute-node/archiver/foreign_page_check.h"
#include "compute-node/volume/log_tail.h"

namespace sextant::backup {
namespace {

// The newest usable snapshot and the log after it.
struct Tip {
  Chain chain;
  bool is_readable = false;  // with this key
  bool is_tagged = false;
  bool is_sparse = false;
};

absl::StatusOr<std::optional<Tip>> ReadTip(const Archive& archive, const ArchiveCatalog& catalog,
                                           std::vector<LogBase>* bases) {
  const Snapshot* newest = nullptr;
  Tip tip;
  for (const Snapshot& snapshot : catalog.snapshots) {
    if (!snapshot.is_usable()) continue;
    const absl::StatusOr<PageIndex> index = archive.GetIndex(snapshot.id);
    if (absl::IsDataLoss(index.status())) continue;
    newest = &snapshot;
    tip.is_readable = !absl::IsFailedPrecondition(index.status());
    if (!tip.is_readable) continue;
    RETURN_IF_ERROR(index.status());
    tip.is_sparse = index->is_sparse;
    bases->push_back({snapshot.id.lsn, index->end()});
  }
  if (newest == nullptr) return std::nullopt;
  tip.chain = ChainFrom(catalog, newest->id);
  tip.is_tagged = newest->id.tag != 0 && std::ranges::all_of(tip.chain.chunks, &LogChunk::tag);
  return tip;
}

// Whether a snapshot may be taken at the end of a chain that could be of another history.
absl::StatusOr<bool> IsOwnCommit(compute::WriterVolume* volume, const ArchiveCatalog& catalog,
                                 const History& history, const Chain& chain) {
  const bool is_cut = !chain.chunks.empty() && !chain.chunks.back().cut_from.empty();
  const auto is_beyond = [&](const LogChunk& chunk) { return chunk.through > chain.reach; };
  if (is_cut || std::ranges::any_of(catalog.log, is_beyond)) return false;
  if (std::ranges::count(history.ancestors, chain.reach, &Ancestor::end) > 0) return true;
  if (chain.reach == Lsn()) return false;
  const auto records = compute::LogTail(volume, Lsn(chain.reach.value() - 1)).Next({});
  if (absl::IsOutOfRange(records.status())) return false;
  RETURN_IF_ERROR(records.status());
  return !records->empty() && records->front().header.lsn == chain.reach &&
         records->front().header.is_cpl;
}

absl::StatusOr<ArchivedPoint> PointAt(compute::WriterVolume* volume, Lsn lsn, int64_t time_us) {
  ASSIGN_OR_RETURN(std::unique_ptr<compute::ReadView> view, volume->OpenArchiveView(lsn));
  return ArchivedPoint{.lsn = lsn, .time_us = time_us, .view = std::move(view)};
}

absl::StatusOr<ArchivedPoint> NewestPoint(compute::WriterVolume* volume, int64_t not_before_us) {
  const Lsn vdl = volume->vdl();
  const int64_t time_us =
      volume->history().CommitTimeOf(vdl).value_or(absl::ToUnixMicros(run::WallTime()));
  return PointAt(volume, vdl, std::max(time_us, not_before_us));
}

absl::StatusOr<ArchivedPoint> PastPoint(compute::WriterVolume* volume, Lsn lsn) {
  const absl::StatusOr<int64_t> time_us = volume->history().CommitTimeOf(lsn);
  if (absl::IsNotFound(time_us.status())) return absl::OutOfRangeError("");
  RETURN_IF_ERROR(time_us.status());
  return PointAt(volume, lsn, *time_us);
}

}  // namespace

absl::StatusOr<StartingPoint> FindStartingPoint(compute::WriterVolume* volume,
                                                const Archive& archive, bool is_log_gone,
                                                Lsn wanted) {
  const ArchiveCatalog catalog = archive.catalog();
  const History history = archive.history().value_or(History());
  StartingPoint start;
  ASSIGN_OR_RETURN(const std::optional<Tip> tip, ReadTip(archive, catalog, &start.bases));
  start.is_log_held = tip && !(tip->is_readable && tip->is_tagged);
  bool may_continue = tip && !is_log_gone;
  if (may_continue && !tip->is_tagged) {
    ASSIGN_OR_RETURN(may_continue, IsOwnCommit(volume, catalog, history, tip->chain));
  }
  absl::StatusOr<ArchivedPoint> point = absl::OutOfRangeError("");
  if (may_continue) point = PointAt(volume, tip->chain.reach, tip->chain.time_us);
  if (absl::IsOutOfRange(point.status())) {
    if (tip) start.gap_after = tip->chain.reach;
    start.is_new = true;
    start.is_log_held = false;
    if (!tip && !is_log_gone && wanted != Lsn()) point = PastPoint(volume, wanted);
  }
  if (absl::IsOutOfRange(point.status())) {
    point = NewestPoint(volume, tip ? tip->chain.time_us : 0);
  }
  ASSIGN_OR_RETURN(start.point, std::move(point));
  start.archived_us = tip ? tip->chain.time_us : start.point.time_us;
  if (tip && tip->is_readable && !start.is_new) {
    start.is_sparse = tip->is_sparse;
  } else {
    ASSIGN_OR_RETURN(start.is_sparse, NeedsSparseSnapshots(volume));
  }
  // A snapshot follows each fork, so that the newest one is not that of an abandoned history.
  const ArchiveCatalog all = archive.all();
  const bool is_at_fork = std::ranges::any_of(all.log, [&](const LogChunk& chunk) {
    return chunk.through >
           std::max(start.point.lsn, history.EndOf(chunk.timeline()).value_or(Lsn()));
  });
  start.needs_snapshot = start.is_new || start.is_log_held || is_at_fork;
  return start;
}

}  // namespace sextant::backup

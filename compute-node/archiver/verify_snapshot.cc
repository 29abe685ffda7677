// See VerifySnapshot in snapshot.h.
#include <algorithm>
#include <map>
#include <optional>

#include "absl/time/time.h"
#include "backup/archive/maintenance.h"
#include "backup/files/sqlite_check.h"
#include "backup/restore/database_warning.h"
#include "backup/store/scratch_file.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/atomic_file.h"
#include "common/rpc/logging.h"
#include "common/run/clock.h"
#include "compute-node/archiver/snapshot.h"
#include "spdlog/spdlog.h"

namespace sextant::backup {
namespace {

constexpr uint64_t kPagesAtOnce = 256;
constexpr absl::Duration kCompareTimeout = absl::Minutes(5);

class Verifier {
 public:
  Verifier(compute::WriterVolume* volume, Archive* archive, const Snapshot& snapshot,
           const Pace& pace)
      : volume_(*volume), archive_(*archive), snapshot_(snapshot), pace_(Renewing(point_, pace)) {}

  absl::Status Verify(const std::function<ArchivedPoint()>& point) {
    // Under a name of the volume's own: what a killed process left there is written over.
    const std::string path =
        archive_.ScratchPath(Text("proof-", FormatVolumeId(archive_.volume()), ".db"));
    ASSIGN_OR_RETURN(file::AtomicFile scratch, CreateScratchFile(path));
    const absl::StatusOr<PageIndex> index = archive_.GetIndex(snapshot_.id);
    if (absl::IsDataLoss(index.status())) return NoteDamage(index.status().message());
    RETURN_IF_ERROR(index.status());
    RestoredFile file(scratch.partial(), volume_.geometry().page_bytes, index->is_sparse);
    RETURN_IF_ERROR(FollowFromBefore(*index, &file));
    point_ = point();
    return Check(*index, point_, scratch.partial().path(), &file);
  }

 private:
  // From the verified snapshot before, along the log, to this one.
  absl::Status FollowFromBefore(const PageIndex& index, RestoredFile* file) {
    const ArchiveCatalog catalog = archive_.catalog();
    const Snapshot* before = nullptr;
    for (const Snapshot& each : catalog.snapshots) {
      if (each.is_verified && each.id < snapshot_.id) before = &each;
    }
    if (before == nullptr) return absl::OkStatus();
    if (ChainFrom(catalog, before->id).reach < snapshot_.id.lsn) return absl::OkStatus();  // a gap
    const absl::StatusOr<PageIndex> first = archive_.GetIndex(before->id);
    if (absl::IsFailedPrecondition(first.status())) return absl::OkStatus();  // of another key
    if (first.ok() && first->is_sparse != index.is_sparse) return absl::OkStatus();
    absl::Status followed = first.status();
    if (followed.ok()) followed = LoadPages(archive_, *first, file, pace_);
    if (absl::IsDataLoss(followed)) return NoteDamagedPages(before->id, first);
    RETURN_IF_ERROR(followed);
    Replay replay(archive_, before->id, *first, file);
    followed = FollowLog(before->id, snapshot_.id.lsn, &replay);
    if (absl::IsDataLoss(followed)) return NoteLogDamage(before->id, replay, followed);
    RETURN_IF_ERROR(followed);
    const auto differs = FirstDifference(archive_, index, *file, pace_);
    if (absl::IsDataLoss(differs.status())) return absl::OkStatus();  // Check finds it, too
    RETURN_IF_ERROR(differs.status());
    if (*differs) doubt_ = Text("page ", **differs, " is not what the log makes of it");
    suspect_ = before->id;
    report_ = Text("the log from LSN ", before->id.lsn, " leads to it; ");
    return absl::OkStatus();
  }

  absl::Status Check(const PageIndex& index, const ArchivedPoint& point, const std::string& path,
                     RestoredFile* file) {
    RETURN_IF_ERROR(file->Clear());
    const absl::Status loaded = LoadPages(archive_, index, file, pace_);
    if (absl::IsDataLoss(loaded)) return NoteDamagedPages(snapshot_.id, index);
    RETURN_IF_ERROR(loaded);
    Replay replay(archive_, snapshot_.id, index, file);
    const absl::Status replayed = FollowLog(snapshot_.id, point.lsn, &replay);
    if (absl::IsDataLoss(replayed)) return NoteLogDamage(snapshot_.id, replay, replayed);
    RETURN_IF_ERROR(replayed);
    if (replay.lsn() != point.lsn) {
      return absl::UnavailableError(
          Text("the log ends at LSN ", replay.lsn(), ", before LSN ", point.lsn));
    }
    uint64_t pages = 0;
    ASSIGN_OR_RETURN(const std::optional<uint64_t> differs,
                     index.is_sparse ? FirstUnlikeUsedPages(point, *file, &pages)
                                     : FirstUnlikeVolume(point, *file));
    if (differs) {
      return NoteDamage(Text("page ", *differs, " as of LSN ", point.lsn, " is not the volume's"));
    }
    if (!index.is_sparse) {
      ASSIGN_OR_RETURN(pages, file->Finish());
    }
    const std::string fault = pages == 0 || index.is_sparse ? "" : FaultOfDatabase(path);
    if (!fault.empty()) {
      spdlog::warn("the snapshot equals the volume, but the database fails integrity_check{}",
                   rpc::Fields("lsn", point.lsn, "report", fault));
      RETURN_IF_ERROR(archive_.Put(FolderOf(snapshot_.id) + kWarning, fault));
    }
    // The snapshot is right, so the way that leads elsewhere is not.
    if (!doubt_.empty()) RETURN_IF_ERROR(Note(suspect_, kDamaged, doubt_));
    const std::string by_sqlite =
        fault.empty() ? ", sound to SQLite" : ", " + IntegrityWarning(fault);
    return Note(snapshot_.id, kVerified,
                Text(doubt_.empty() ? report_ : "", "restored, followed to LSN ", point.lsn, ", ",
                     pages, " pages equal to the volume's", index.is_sparse ? "" : by_sqlite));
  }

  absl::Status FollowLog(const SnapshotId& from, Lsn to, Replay* replay) {
    const auto list = [&] {
      std::vector<LogChunk> log = ChainFrom(archive_.catalog(), from).chunks;
      std::erase_if(log, [to](const LogChunk& chunk) { return chunk.after >= to; });
      return log;
    };
    return from.lsn < to ? replay->Follow(list, {.lsn = to}, pace_) : absl::OkStatus();
  }

  absl::StatusOr<std::optional<uint64_t>> FirstUnlikeVolume(const ArchivedPoint& point,
                                                            const RestoredFile& file) {
    ASSIGN_OR_RETURN(const uint64_t pages, CountDatabasePages(&volume_, point));
    point.view->SetPatience(kCompareTimeout);
    for (uint64_t first = 0; first < pages; first += kPagesAtOnce) {
      const uint64_t count = std::min(kPagesAtOnce, pages - first);
      std::vector<PageNo> asked;
      for (uint64_t i = 0; i < count; ++i) asked.push_back(PageNo(first + i));
      volume_.PrefetchScan(*point.view, asked);
      ASSIGN_OR_RETURN(const std::string here, file.Read(first, count));
      for (uint64_t i = 0; i < count; ++i) {
        ASSIGN_OR_RETURN(const compute::PageRef page, volume_.ReadPage(*point.view, asked[i]));
        if (here.compare(i * file.page_bytes(), file.page_bytes(), page->bytes) != 0) {
          return first + i;
        }
      }
      RETURN_IF_ERROR(pace_(count * file.page_bytes()));
    }
    return std::nullopt;
  }

  absl::StatusOr<std::optional<uint64_t>> FirstUnlikeUsedPages(const ArchivedPoint& point,
                                                               const RestoredFile& file,
                                                               uint64_t* count) {
    SparseComparison comparison(file);
    const auto compare = [&](uint64_t number, std::string_view page) {
      ++*count;
      return comparison.Take(number, page);
    };
    RETURN_IF_ERROR(VisitUsedPages(&volume_, point, pace_, compare));
    return comparison.first_difference();
  }

  // A chunk of pages can be of several snapshots.
  absl::Status NoteDamagedPages(const SnapshotId& id, const absl::StatusOr<PageIndex>& index) {
    if (!index.ok()) return Note(id, kDamaged, index.status().message());
    std::map<std::string, absl::Status> damaged;
    for (const PageChunk& chunk : index->chunks) {
      const absl::Status read = archive_.Get(chunk.name).status();
      if (absl::IsDataLoss(read)) damaged[chunk.name] = read;
    }
    const ArchiveCatalog catalog = archive_.catalog();
    for (const Snapshot* each : Kept(catalog, 0)) {
      const absl::StatusOr<PageIndex> named = archive_.GetIndex(each->id);
      if (!named.ok()) continue;
      for (const PageChunk& chunk : named->chunks) {
        const auto found = damaged.find(chunk.name);
        if (found == damaged.end()) continue;
        RETURN_IF_ERROR(Note(each->id, kDamaged, found->second.message()));
        break;
      }
    }
    return absl::OkStatus();
  }

  absl::Status NoteDamage(absl::string_view how) { return Note(snapshot_.id, kDamaged, how); }

  // The chunk may be sound, and the snapshot not what it goes on from.
  absl::Status NoteLogDamage(const SnapshotId& from, const Replay& replay,
                             const absl::Status& how) {
    const LogChunk& chunk = *replay.chunk();
    const absl::Status read = CheckChunk(chunk);
    if (read.ok()) return Note(from, kDamaged, how.message());
    if (!absl::IsDataLoss(read)) return read;
    return archive_.Put(DamagedNameOf(chunk), View(read.message()));
  }

  absl::Status CheckChunk(const LogChunk& chunk) {
    ASSIGN_OR_RETURN(const std::string bytes, archive_.Get(NameOf(chunk)));
    ASSIGN_OR_RETURN(const LogRun run, DecodeLogRun(bytes));
    return VisitCommits(archive_.volume(), run, [](const LoggedCommit&) { return true; });
  }

  // The new note first: of two, the worse counts.
  absl::Status Note(const SnapshotId& id, const char* verdict, absl::string_view text) {
    const std::string time =
        absl::FormatTime("%Y-%m-%d %H:%M:%S UTC", run::WallTime(), absl::UTCTimeZone());
    RETURN_IF_ERROR(archive_.Put(FolderOf(id) + verdict, Text(time, ": ", View(text))));
    return archive_.Delete(FolderOf(id) + (verdict == kVerified ? kDamaged : kVerified));
  }

  compute::WriterVolume& volume_;
  Archive& archive_;
  const Snapshot& snapshot_;
  ArchivedPoint point_;  // at which the volume is compared; it has no view until then
  const Pace pace_;
  std::string report_;
  // The way from the snapshot before leads elsewhere.
  std::string doubt_;
  SnapshotId suspect_;
};

}  // namespace

absl::Status VerifySnapshot(compute::WriterVolume* volume, Archive* archive,
                            const Snapshot& snapshot, const std::function<ArchivedPoint()>& point,
                            const Pace& pace) {
  return Verifier(volume, archive, snapshot, pace).Verify(point);
}

}  // namespace sextant::backup

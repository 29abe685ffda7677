// See restore.h.
//
// A restore to a time leaves out the WAL that was sent later. It sets no recovery target, because
// PostgreSQL fails to reach a time after its last commit.
#include "cli/postgres/restore.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>

#include "absl/strings/str_format.h"
#include "cli/postgres/core/settings.h"
#include "cli/postgres/core/tar_reader.h"
#include "cli/postgres/data_folder.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"

namespace sextant::postgres {
namespace {

// Where the restored WAL ends.
struct Target {
  Catalog catalog;
  History history;
  uint64_t position = 0;  // of the first record that is left out
  WalLsn lsn = 0;
  absl::Time sent;
};

absl::Status NothingToRestore(const Catalog& catalog) {
  if (catalog.backups.empty()) {
    return absl::FailedPreconditionError(
        "the server has no complete base backup yet. `sextant postgres attach` takes one");
  }
  return absl::OutOfRangeError(Text("no base backup leads to that time. The oldest is of ",
                                    TimeText(catalog.backups.front().time)));
}

absl::StatusOr<Target> FindTarget(Store* store, std::optional<absl::Time> as_of) {
  ASSIGN_OR_RETURN(const Stored stored, store->LoadExisting());
  const Catalog catalog = stored.catalog.value_or(Catalog());
  uint64_t low = as_of.has_value() ? stored.wal_start : stored.wal_end;
  for (uint64_t high = stored.wal_end; low < high;) {
    const uint64_t middle = low + (high - low) / 2;
    ASSIGN_OR_RETURN(const WalChunk chunk, store->ChunkAt(middle));
    if (chunk.sent <= as_of) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  if (low == stored.wal_start) return NothingToRestore(catalog);
  ASSIGN_OR_RETURN(const WalChunk last, store->ChunkAt(low - 1));
  return Target{catalog, HistoryOf(catalog, last.timeline), low, last.end(), last.sent};
}

// Writes the WAL of one history into segment files.
class SegmentFiles {
 public:
  SegmentFiles(DataFolder* folder, const Target* target, WalLsn start)
      : folder_(folder),
        history_(target->history),
        segment_bytes_(target->catalog.segment_bytes),
        end_(SegmentStart(start, segment_bytes_)) {}

  WalLsn end() const { return end_; }

  absl::Status Add(const WalChunk& chunk) {
    const Span* const span = FindSpan(history_, chunk.timeline);
    if (span == nullptr) return absl::OkStatus();
    // A recovery that ends with a segment switch forks after its padding, which may not be stored.
    if (chunk.lsn == span->begin && chunk.lsn == SegmentEnd(end_, segment_bytes_)) end_ = chunk.lsn;
    for (const WalLsn limit = std::min(chunk.end(), span->end); end_ < limit;) {
      if (chunk.lsn > end_) {
        return absl::DataLossError(Text("the stored WAL has a gap at ", LsnText(end_)));
      }
      const uint64_t offset = end_ % segment_bytes_;
      if (offset == 0) {
        RETURN_IF_ERROR(folder_->AddFile(
            Text(kRecoveryFolder, "/", SegmentFileName(history_, end_, segment_bytes_))));
        RETURN_IF_ERROR(folder_->file().Truncate(segment_bytes_));
      }
      const uint64_t size = std::min(limit - end_, segment_bytes_ - offset);
      const std::string_view bytes = std::string_view(chunk.bytes).substr(end_ - chunk.lsn, size);
      RETURN_IF_ERROR(folder_->file().WriteAt(offset, bytes));
      end_ += size;
    }
    return absl::OkStatus();
  }

 private:
  DataFolder* const folder_;
  const History history_;
  const uint64_t segment_bytes_;
  WalLsn end_;
};

class Restorer {
 public:
  Restorer(Store* store, const RestoreOptions& options) : store_(store), options_(options) {}

  bool has_fenced() const { return has_fenced_; }

  absl::StatusOr<Restored> Run() {
    ASSIGN_OR_RETURN(target_, FindTarget(store_, options_.as_of));
    const BaseBackup* const newest = NewestBackupFor(target_.catalog, target_.history, target_.lsn);
    if (newest == nullptr) return NothingToRestore(target_.catalog);
    backup_ = *newest;
    ASSIGN_OR_RETURN(folder_, DataFolder::Create(options_.folder, options_.owner));
    RETURN_IF_ERROR(ExtractBackup());
    RETURN_IF_ERROR(FindTargetAgain());
    new_timeline_ = UnusedTimeline(target_.catalog);
    if (!options_.is_copy) {
      RETURN_IF_ERROR(Fence());
      RETURN_IF_ERROR(FindTargetAgain());
    }
    RETURN_IF_ERROR(WriteWal());
    RETURN_IF_ERROR(WriteHistoryFiles());
    RETURN_IF_ERROR(WriteSettings());
    RETURN_IF_ERROR(folder_->MakeReadOnly(kTablespaceLinks));
    RETURN_IF_ERROR(folder_->Commit());
    return Restored{target_.catalog.major_version, backup_.id, target_.lsn, target_.sent,
                    new_timeline_};
  }

 private:
  void Show(const char* what, uint64_t done, uint64_t all) {
    if (run::Now() < next_progress_) return;
    options_.progress(Text(what, ": ", done >> 20, " of ", all >> 20, " MiB"));
    next_progress_ = run::Now() + absl::Seconds(2);
  }

  static absl::Status Overtaken() {
    return absl::AbortedError("the base backup was replaced during the restore. Repeat it");
  }

  absl::Status ExtractBackup() {
    TarReader tar(folder_.get());
    uint64_t done = 0;
    const absl::Status read = store_->ReadBackup(backup_.id, [&](std::string_view bytes) {
      Show("base backup", done += bytes.size(), backup_.bytes);
      return tar.Read(bytes);
    });
    RETURN_IF_ERROR(absl::IsNotFound(read) ? Overtaken() : read);
    return tar.Finish();
  }

  absl::Status FindTargetAgain() {
    ASSIGN_OR_RETURN(target_, FindTarget(store_, options_.as_of));
    const bool is_usable = std::ranges::count(target_.catalog.backups, backup_) > 0 &&
                           LeadsTo(backup_, target_.history, target_.lsn);
    return is_usable ? absl::OkStatus() : Overtaken();
  }

  // In the order that store.h explains.
  absl::Status Fence() {
    ASSIGN_OR_RETURN(const Store::Writer writer, store_->OpenCatalog());
    ASSIGN_OR_RETURN(std::optional<Catalog> catalog, store_->LoadCatalog());
    if (!catalog.has_value()) return Overtaken();
    catalog->restore_id = restore_id_;
    catalog->restored_timeline = new_timeline_ = UnusedTimeline(*catalog);
    has_fenced_ = true;
    RETURN_IF_ERROR(Store::SaveCatalog(*catalog, writer.get()));
    return store_->OpenWal().status();
  }

  absl::Status WriteWal() {
    RETURN_IF_ERROR(folder_->AddFolder(kRecoveryFolder));
    SegmentFiles files(folder_.get(), &target_, backup_.start);
    const WalLsn start = files.end();
    const absl::Status read =
        store_->ReadWal(backup_.wal_position, target_.position, [&](const WalChunk& chunk) {
          Show("WAL", files.end() - start, target_.lsn - start);
          return files.Add(chunk);
        });
    RETURN_IF_ERROR(absl::IsOutOfRange(read) ? Overtaken() : read);
    if (files.end() == target_.lsn) return absl::OkStatus();
    return absl::DataLossError(Text("the stored WAL has a gap at ", LsnText(files.end())));
  }

  // PostgreSQL takes the first timeline after the target for which it finds no history file.
  absl::Status WriteHistoryFiles() {
    for (Timeline timeline = 2; timeline < new_timeline_; ++timeline) {
      RETURN_IF_ERROR(folder_->Write(Text(kRecoveryFolder, "/", HistoryFileName(timeline)),
                                     HistoryFile(HistoryOf(target_.catalog, timeline))));
    }
    return absl::OkStatus();
  }

  absl::Status WriteSettings() {
    ASSIGN_OR_RETURN(const auto main, folder_->Read("postgresql.conf"));
    RETURN_IF_ERROR(
        folder_->Write("postgresql.conf", MainSettings(main.value_or(backup_.settings))));
    ASSIGN_OR_RETURN(const auto hba, folder_->Read("pg_hba.conf"));
    RETURN_IF_ERROR(folder_->Write("pg_hba.conf", hba.value_or(kDefaultHba)));
    ASSIGN_OR_RETURN(const auto ident, folder_->Read("pg_ident.conf"));
    RETURN_IF_ERROR(folder_->Write("pg_ident.conf", ident.value_or("")));
    const bool waits = !options_.is_copy && !options_.is_unprotected;
    const RestoredRole role{restore_id_, waits ? StandbyName(store_->name()) : "",
                            options_.is_copy};
    ASSIGN_OR_RETURN(const auto automatic, folder_->Read("postgresql.auto.conf"));
    RETURN_IF_ERROR(
        folder_->Write("postgresql.auto.conf", AutoSettings(automatic.value_or(""), role)));
    return folder_->Write(Text(kRecoveryFolder, "/", kRecoverySettingsFile),
                          RecoverySettings(target_.history.back().timeline));
  }

  Store* const store_;
  const RestoreOptions& options_;
  const std::string restore_id_ = absl::StrFormat("%016x", run::Random64());
  Target target_;
  BaseBackup backup_;
  Timeline new_timeline_ = 0;
  std::unique_ptr<DataFolder> folder_;
  bool has_fenced_ = false;
  Instant next_progress_ = run::Now() + absl::Seconds(1);
};

}  // namespace

absl::StatusOr<Restored> Restore(Store* store, const RestoreOptions& options) {
  Restorer restorer(store, options);
  absl::StatusOr<Restored> restored = restorer.Run();
  if (restored.ok() || !restorer.has_fenced()) return restored;
  return absl::Status(restored.status().code(),
                      Text(restored.status().message(),
                           ". The old server may be fenced already: repeat the restore"));
}

std::string TimeText(absl::Time time) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E6SZ", time, absl::UTCTimeZone());
}

}  // namespace sextant::postgres

// See restore.h.
#include "postgres/restore.h"

#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "common/base/format.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "postgres/core/settings.h"
#include "postgres/core/tar_reader.h"
#include "postgres/data_folder.h"
#include "postgres/periods.h"
#include "postgres/recovery_wal.h"
#include "postgres/stored_wal.h"

namespace sextant::postgres {
namespace {

// A server may have been attached during a restore that has taken longer.
constexpr absl::Duration kAskAgainAfter = absl::Seconds(30);

class Restorer {
 public:
  Restorer(Store* store, const RestoreOptions& options) : store_(store), options_(options) {}

  bool has_fenced() const { return has_fenced_; }

  absl::StatusOr<Restored> Run() {
    ASSIGN_OR_RETURN(stored_, store_->LoadExisting());
    ASSIGN_OR_RETURN(plan_, PlanRestore(store_, stored_, options_.target));
    ASSIGN_OR_RETURN(folder_, DataFolder::Create(options_.folder, options_.owner));
    RETURN_IF_ERROR(ConfirmName());
    RETURN_IF_ERROR(ConfirmFence());
    const Instant asked = run::Now();
    RETURN_IF_ERROR(ExtractBackup());
    RETURN_IF_ERROR(folder_->AddFolder(kRecoveryFolder));
    RecoveryWal wal(folder_.get(), &plan_);
    RETURN_IF_ERROR(ExtractWal(&wal));
    fence_.timeline = UnusedTimeline(stored_.catalog.value());
    if (!options_.is_copy) {
      if (run::Now() - asked > kAskAgainAfter) RETURN_IF_ERROR(ConfirmFence());
      RETURN_IF_ERROR(Fence(&wal));
    }
    RETURN_IF_ERROR(wal.Finish(plan_.generation, fence_.timeline));
    ASSIGN_OR_RETURN(const auto hba, folder_->Read("pg_hba.conf"));
    RETURN_IF_ERROR(WriteSettings());
    RETURN_IF_ERROR(folder_->MakeReadOnly(kTablespaceLinks));
    RETURN_IF_ERROR(folder_->Commit());
    return Restored{plan_.generation.major_version,
                    plan_.backup.id,
                    wal.end(),
                    wal.last_commit(),
                    fence_.timeline,
                    hba.has_value()};
  }

 private:
  absl::Status ConfirmName() {
    if (options_.is_copy || !options_.confirm) return absl::OkStatus();
    ASSIGN_OR_RETURN(const std::vector<std::string> newer, store_->NewerNames(stored_));
    if (newer.empty()) return absl::OkStatus();
    return options_.confirm(Text("the volume has later WAL of this server under --name ",
                                 absl::StrJoin(newer, ", "), ", which this restore leaves out"));
  }

  absl::Status ConfirmFence() {
    if (options_.is_copy || !options_.confirm || is_confirmed_) return absl::OkStatus();
    ASSIGN_OR_RETURN(is_confirmed_, store_->IsAttached());
    if (!is_confirmed_) return absl::OkStatus();
    return options_.confirm(Text("the server ", store_->name(),
                                 " is running and attached, and this restore stops its commits; "
                                 "--copy would leave it alone"));
  }

  template <typename... Parts>
  void Show(const Parts&... parts) {
    if (run::Now() < next_progress_) return;
    options_.progress(Text(parts...));
    next_progress_ = run::Now() + absl::Seconds(2);
  }

  static absl::Status Overtaken() {
    return absl::AbortedError(
        "the base backup or the server was replaced during the restore. Repeat it");
  }

  absl::Status ExtractBackup() {
    TarReader tar(folder_.get());
    uint64_t done = 0;
    const absl::Status read = store_->ReadBackup(plan_.backup.id, [&](std::string_view bytes) {
      if (done >= plan_.backup.bytes) return ExtractConfigurationFile(bytes);
      done += bytes.size();
      Show("base backup: ", SizeText(done), " of ", SizeText(plan_.backup.bytes));
      return tar.Read(bytes);
    });
    RETURN_IF_ERROR(absl::IsNotFound(read) ? Overtaken() : read);
    return tar.Finish();
  }

  absl::Status ExtractConfigurationFile(std::string_view record) {
    for (const std::string name : kConfigurationFiles) {
      if (!record.starts_with(name + "\n")) continue;
      return folder_->Write(name, record.substr(name.size() + 1));
    }
    return absl::DataLossError("the base backup is damaged");
  }

  // Goes on where the last call has stopped.
  absl::Status ExtractWal(RecoveryWal* wal) {
    if (wal->has_reached_target()) return absl::OkStatus();
    const WalLsn start = SegmentStart(plan_.backup.start, plan_.generation.segment_bytes);
    // Earlier WAL may be deleted meanwhile, so the search must not touch it.
    stored_.wal_start = plan_.backup.wal_position;
    const absl::Status read =
        StoredWal(store_, stored_, plan_.generation)
            .Read(plan_.history, wal->next(), UINT64_MAX, [&](WalLsn lsn, std::string_view bytes) {
              Show("WAL: ", SizeText(lsn - start));
              return wal->Add(lsn, bytes);
            });
    return absl::IsOutOfRange(read) ? Overtaken() : read;
  }

  // In the order that store.h explains. Only then is the end of the WAL known, and so the target.
  absl::Status Fence(RecoveryWal* wal) {
    RETURN_IF_ERROR(SaveFence());
    RETURN_IF_ERROR(store_->OpenWal().status());
    ASSIGN_OR_RETURN(const Stored now, store_->LoadExisting());
    // The plan would leave out the commits of a standby or a generation that has just begun.
    if (now.catalog.value().current().wal_start > stored_.catalog.value().current().wal_start ||
        now.last.value_or(WalChunk()).timeline != stored_.last.value_or(WalChunk()).timeline) {
      return Overtaken();
    }
    stored_ = now;
    RETURN_IF_ERROR(ExtractWal(wal));
    fence_.target = {plan_.history.back().timeline, wal->end()};
    RETURN_IF_ERROR(SaveFence());
    ASSIGN_OR_RETURN(const std::optional<ServerCatalog> saved, store_->LoadCatalog());
    const bool holds = saved.has_value() && saved->restore_id == fence_.restore_id;
    return holds ? absl::OkStatus() : Overtaken();
  }

  // First without the target, and then with it.
  absl::Status SaveFence() {
    ASSIGN_OR_RETURN(const Store::Writer writer, store_->OpenCatalog());
    ASSIGN_OR_RETURN(const Stored now, store_->LoadExisting());
    ServerCatalog catalog = now.catalog.value();
    // The restored server cannot continue a generation that has ended.
    const bool has_ended = catalog.current().wal_start > plan_.backup.wal_position;
    if (!std::exchange(has_fenced_, true)) {
      fence_.timeline = UnusedTimeline(catalog);
    } else if (catalog.restore_id != fence_.restore_id) {
      return Overtaken();
    } else if (has_ended) {
      BeginGeneration(plan_.generation, now.wal_end, &catalog);
    }
    ApplyFence(fence_, &catalog);
    if (!is_volume_full_ || has_ended) {
      const absl::Status saved = Store::SaveCatalog(catalog, writer.get());
      is_volume_full_ = absl::IsResourceExhausted(saved);
      if (!is_volume_full_ || has_ended) return saved;
    }
    return store_->SaveFenceAsCursor(fence_);
  }

  absl::Status WriteSettings() {
    ASSIGN_OR_RETURN(const auto main, folder_->Read("postgresql.conf"));
    RETURN_IF_ERROR(
        folder_->Write("postgresql.conf", MainSettings(main.value_or(plan_.backup.settings))));
    ASSIGN_OR_RETURN(const auto hba, folder_->Read("pg_hba.conf"));
    RETURN_IF_ERROR(folder_->Write("pg_hba.conf", hba.value_or(kDefaultHba)));
    ASSIGN_OR_RETURN(const auto ident, folder_->Read("pg_ident.conf"));
    RETURN_IF_ERROR(folder_->Write("pg_ident.conf", ident.value_or("")));
    const bool waits = !options_.is_copy && !options_.is_unprotected;
    const RestoredRole role{fence_.restore_id, waits ? StandbyName(store_->name()) : "",
                            options_.is_copy};
    ASSIGN_OR_RETURN(const auto automatic, folder_->Read("postgresql.auto.conf"));
    RETURN_IF_ERROR(
        folder_->Write("postgresql.auto.conf", AutoSettings(automatic.value_or(""), role)));
    return folder_->Write(Text(kRecoveryFolder, "/", kRecoverySettingsFile),
                          RecoverySettings(plan_.history.back().timeline));
  }

  Store* const store_;
  const RestoreOptions& options_;
  RestoreFence fence_{.restore_id =
                          absl::StrFormat("%s%016x", options_.is_copy ? "copy-" : kRestoredPrefix,
                                          run::Random64())};
  Stored stored_;
  RestorePlan plan_;
  std::unique_ptr<DataFolder> folder_;
  bool is_confirmed_ = false, has_fenced_ = false, is_volume_full_ = false;
  Instant next_progress_ = run::Now() + absl::Seconds(1);
};

}  // namespace

absl::StatusOr<Restored> Restore(Store* store, const RestoreOptions& options) {
  Restorer restorer(store, options);
  absl::StatusOr<Restored> restored = restorer.Run();
  if (restored.ok() || !restorer.has_fenced()) return restored;
  const char* const remedy =
      absl::IsResourceExhausted(restored.status())
          ? "free some space and repeat the restore, or use --copy, which needs none in the volume"
          : "repeat the restore";
  return absl::Status(
      restored.status().code(),
      Text(restored.status().message(), ". The old server may be fenced already: ", remedy));
}

}  // namespace sextant::postgres

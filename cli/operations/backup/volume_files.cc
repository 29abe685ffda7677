// See volume_files.h.
#include "cli/operations/backup/volume_files.h"

#include <filesystem>
#include <iostream>
#include <memory>

#include "absl/strings/str_join.h"
#include "backup/files/plain_collations.h"
#include "backup/files/plain_defaults.h"
#include "backup/files/sparse_file.h"
#include "backup/files/sqlite_file.h"
#include "backup/files/volume_export.h"
#include "cli/command/compute_nodes.h"
#include "cli/operations/backup/copy_steps.h"
#include "cli/operations/backup/dormant_settings.h"
#include "cli/operations/backup/import_file.h"
#include "cli/operations/backup/work_folder.h"
#include "cli/operations/databases/shard_access.h"
#include "cli/operations/users/user_table.h"
#include "client/volume.h"
#include "common/base/message_parts.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "status/progress_meter.h"

namespace sextant::cli {
namespace {

using Exported = absl::StatusOr<backup::CopiedDatabase>;

Exported ExportShards(ShardedDatabase* database, const ExportRequest& request) {
  if (!request.copy.as_of.is_now()) {
    return absl::FailedPreconditionError(
        "--as-of does not work with shards: each has LSNs of its own");
  }
  ASSIGN_OR_RETURN(file::AtomicFile file, file::AtomicFile::Create(request.file, request.existing));
  ProgressMeter meter(0);
  ASSIGN_OR_RETURN(const backup::CopiedDatabase merged, database->Export(file, meter.ForBytes()));
  RETURN_IF_ERROR(file.Commit());
  return merged;
}

Exported ExportExactly(const GlobalOptions& options, const ExportRequest& request) {
  if (!request.copy.from_storage) {
    ASSIGN_OR_RETURN(const std::unique_ptr<ShardedDatabase> sharded, OpenIfSharded(options));
    if (sharded != nullptr) return ExportShards(sharded.get(), request);
  }
  Exported copied;
  RETURN_IF_ERROR(CopyDatabase(options, request.copy,
                               [&](const backup::PageSource& pages, VolumeId /*volume*/) {
                                 ProgressMeter meter(0);
                                 copied = backup::ExportPages(pages, request.file, request.existing,
                                                              WithCopyStep(meter.ForBytes()));
                                 return copied.status();
                               }));
  return copied;
}

absl::Status ReplaceCollationsIn(const std::string& file) {
  const absl::StatusOr<backup::PlainCollations> done = backup::UsePlainCollations(file);
  if (!done.ok()) {
    return absl::UnavailableError(
        Text("cannot replace the Unicode collations: ", View(done.status().message()), ". ", file,
             " is an exact copy, as with --keep-collations"));
  }
  if (done->changed.empty()) return absl::OkStatus();
  std::cerr << "note: SQLite lacks the Unicode collations, so the file has " << done->collation
            << " in: " << absl::StrJoin(done->changed, ", ")
            << "\nnote: `sextant volume import` puts them back\n";
  if (!done->fault.empty()) std::cerr << "warning: the file fails a check: " << done->fault << "\n";
  return absl::OkStatus();
}

// The indexes are sorted in a copy, because the file is the user's.
absl::StatusOr<backup::CopiedDatabase> ImportWithCollations(const std::string& writer,
                                                            const std::string& path,
                                                            uint32_t page_bytes) {
  if (backup::SparseFile::IsSparseFile(path)) return ImportAnyFile(writer, path, page_bytes);
  ASSIGN_OR_RETURN(const backup::SqliteFile given, backup::SqliteFile::Open(path, page_bytes));
  ASSIGN_OR_RETURN(const bool has_replaced, backup::HasReplacedCollations(path));
  if (!has_replaced) return ImportAnyFile(writer, path, page_bytes);
  ASSIGN_OR_RETURN(const WorkFolder folder, MakeWorkFolder("import"));
  const std::string copy = folder.path + "/import.db";
  std::error_code error;
  std::filesystem::copy_file(path, copy, error);
  if (!error) std::filesystem::permissions(copy, std::filesystem::perms{0600}, error);
  if (error)
    return WithHint(file::Error("write", copy, error.value()), "TMPDIR needs space for it");
  RETURN_IF_ERROR(given.CheckUnchanged());
  RETURN_IF_ERROR(ErrorAbout(Text("cannot put the Unicode collations of ", path, " back"),
                             backup::UseOriginalCollations(copy)));
  return ImportAnyFile(writer, copy, page_bytes);
}

}  // namespace

Exported ExportDatabase(const GlobalOptions& options, const ExportRequest& request) {
  const Exported copied = ExportExactly(options, request);
  if (IsOutage(copied.status())) return WithHint(copied.status(), kSeeClusterStatus);
  if (absl::IsAlreadyExists(copied.status())) {
    return WithHint(copied.status(), "--overwrite replaces it");
  }
  RETURN_IF_ERROR(copied.status());
  RETURN_IF_ERROR(copy_filled.Hit());
  if (copied->is_sparse || request.keeps_collations) return copied;
  RETURN_IF_ERROR(ReplaceCollationsIn(request.file));
  RETURN_IF_ERROR(backup::UsePlainDefaults(request.file));
  return copied;
}

absl::StatusOr<backup::CopiedDatabase> ImportDatabase(const GlobalOptions& options,
                                                      const std::string& path) {
  ASSIGN_OR_RETURN(const WriterAnswer writer, AskWriterOfVolume(options));
  ASSIGN_OR_RETURN(const client::VolumeFacts volume, client::Volume({writer.address}).Facts());
  ASSIGN_OR_RETURN(const backup::CopiedDatabase imported,
                   ImportWithCollations(writer.address, path, volume.page_bytes));
  RETURN_IF_ERROR(copy_filled.Hit());
  AwaitImportedUsers(writer.address);
  TellDormantSettings(options, /*had_backups=*/false);
  return imported;
}

}  // namespace sextant::cli

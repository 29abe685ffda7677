// See import_file.h.
#include "cli/operations/backup/import_file.h"

#include "backup/files/sparse_file.h"
#include "backup/files/sqlite_file.h"
#include "backup/files/volume_import.h"
#include "cli/operations/backup/copy_steps.h"
#include "common/base/status.h"
#include "status/progress_meter.h"

namespace sextant::cli {

absl::StatusOr<backup::CopiedDatabase> ImportAnyFile(const std::string& writer,
                                                     const std::string& path, uint32_t page_bytes) {
  ProgressMeter meter(0);
  if (!backup::SparseFile::IsSparseFile(path)) {
    ASSIGN_OR_RETURN(const backup::SqliteFile file, backup::SqliteFile::Open(path, page_bytes));
    return backup::ImportVolume(writer, file, WithCopyStep(meter.ForBytes()));
  }
  ASSIGN_OR_RETURN(const backup::SparseFile file, backup::SparseFile::Open(path, meter.ForBytes()));
  return backup::ImportVolume(writer, file, WithCopyStep(meter.ForBytes()));
}

}  // namespace sextant::cli

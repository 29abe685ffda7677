// See import_file.h.
#include "cli/command/import_file.h"

#include "backup/files/sparse_file.h"
#include "backup/files/sqlite_file.h"
#include "backup/files/volume_import.h"
#include "cli/command/engine_option.h"
#include "cli/sql/progress_meter.h"
#include "common/base/status.h"

namespace sextant::cli {

absl::StatusOr<backup::CopiedDatabase> ImportAnyFile(const GlobalOptions& options,
                                                     const std::string& writer,
                                                     const std::string& path, uint32_t page_bytes) {
  ProgressMeter meter(0);
  if (!backup::SparseFile::IsSparseFile(path)) {
    ASSIGN_OR_RETURN(const backup::SqliteFile file, backup::SqliteFile::Open(path, page_bytes));
    return backup::ImportVolume(writer, file, meter.ForBytes());
  }
  ASSIGN_OR_RETURN(const backup::SparseFile file, backup::SparseFile::Open(path, meter.ForBytes()));
  if (file.is_raw()) RETURN_IF_ERROR(PrepareNodesForRaw(options));
  return backup::ImportVolume(writer, file, meter.ForBytes());
}

}  // namespace sextant::cli

// `sextant volume export` and `volume import`: a database as a file, and a file as a database.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "backup/files/database_scan.h"
#include "cli/operations/backup/copy_source.h"
#include "common/file/atomic_file.h"

namespace sextant::cli {

struct ExportRequest {
  std::string file;
  file::Existing existing = file::Existing::kKeep;
  bool keeps_collations = false;
  CopyRequest copy = {};
};
absl::StatusOr<backup::CopiedDatabase> ExportDatabase(const GlobalOptions& options,
                                                      const ExportRequest& request);

// The database gets the collations that an export has replaced. The file stays as it is.
absl::StatusOr<backup::CopiedDatabase> ImportDatabase(const GlobalOptions& options,
                                                      const std::string& path);

}  // namespace sextant::cli

// The database of a volume, as of one moment, as a SQLite file or a sparse file.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "backup/files/database_scan.h"
#include "common/file/atomic_file.h"

namespace sextant::backup {

// Errors: as ScanPages' and file::AtomicFile's. A volume without a database makes an empty
// file, which is an empty database to SQLite.
absl::StatusOr<CopiedDatabase> ExportVolume(const std::string& address, const RestorePoint& moment,
                                            const std::string& path, file::Existing existing,
                                            const Progress& progress);
// The same from any source of pages.
absl::StatusOr<CopiedDatabase> ExportPages(const PageSource& source, const std::string& path,
                                           file::Existing existing, const Progress& progress);

}  // namespace sextant::backup

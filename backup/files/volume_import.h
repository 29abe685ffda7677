// A SQLite file or a sparse file into a volume that holds no database yet, page by page.
//
// The first page goes last and makes the others a database: until then the volume says that it is
// incomplete (page_loader.h), and an import that was cut off can be begun again.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "backup/files/database_scan.h"
#include "backup/files/sparse_file.h"
#include "backup/files/sqlite_file.h"

namespace sextant::backup {

// `address`: of the writer. FAILED_PRECONDITION: the volume holds something already. ABORTED: the
// file, or the volume, was written to meanwhile. DEADLINE_EXCEEDED: it is not known whether the
// last commit is durable.
absl::StatusOr<CopiedDatabase> ImportVolume(const std::string& address, const SqliteFile& file,
                                            const Progress& progress);
// Likewise. The volume becomes raw if the file is. INVALID_ARGUMENT: the page sizes differ.
absl::StatusOr<CopiedDatabase> ImportVolume(const std::string& address, const SparseFile& file,
                                            const Progress& progress);

}  // namespace sextant::backup

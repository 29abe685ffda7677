// Imports a SQLite file or a sparse file, for `volume import` and `backup restore`.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "backup/files/database_scan.h"
#include "cli/command/context.h"

namespace sextant::cli {

// `options` name the database, and `writer` is the address of its writer. Errors as
// backup::ImportVolume.
absl::StatusOr<backup::CopiedDatabase> ImportAnyFile(const GlobalOptions& options,
                                                     const std::string& writer,
                                                     const std::string& path, uint32_t page_bytes);

}  // namespace sextant::cli

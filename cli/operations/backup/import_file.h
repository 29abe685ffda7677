// Imports a SQLite file or a sparse file, for `volume import` and `backup restore`.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "backup/files/database_scan.h"

namespace sextant::cli {

// `writer` is the address of the database's writer. Errors as backup::ImportVolume.
absl::StatusOr<backup::CopiedDatabase> ImportAnyFile(const std::string& writer,
                                                     const std::string& path, uint32_t page_bytes);

}  // namespace sextant::cli

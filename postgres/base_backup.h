// Copies a base backup from PostgreSQL into a log, in bounded memory.
#pragma once

#include <cstdint>
#include <functional>

#include "absl/status/statusor.h"
#include "client/record_logs.h"
#include "postgres/connection.h"
#include "postgres/core/catalog.h"

namespace sextant::postgres {

struct CopiedBackup {
  BaseBackup backup;               // without `id`, `wal_position`, `time` and `is_checked`
  bool has_configuration = false;  // the archive has all of kConfigurationFiles
};

// `progress` gets the bytes copied so far. UNIMPLEMENTED: the server has a tablespace.
absl::StatusOr<CopiedBackup> CopyBaseBackup(Connection* connection, client::RecordWriter* writer,
                                            const std::function<void(uint64_t)>& progress);

}  // namespace sextant::postgres

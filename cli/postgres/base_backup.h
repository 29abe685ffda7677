// Copies a base backup from PostgreSQL into a log, in bounded memory.
#pragma once

#include <cstdint>
#include <functional>

#include "absl/status/statusor.h"
#include "cli/postgres/connection.h"
#include "cli/postgres/core/catalog.h"
#include "client/record_logs.h"

namespace sextant::postgres {

// Sets all fields but `id`, `wal_position` and `time`. `progress` gets the bytes copied so far.
// UNIMPLEMENTED: the server has a tablespace.
absl::StatusOr<BaseBackup> CopyBaseBackup(Connection* connection, client::RecordWriter* writer,
                                          const std::function<void(uint64_t)>& progress);

}  // namespace sextant::postgres

// The end of a SQLite WAL file, as a loss of power leaves it.
//
// The WAL is not synced at each commit, and a disk may keep it where it loses the binlog's end: the
// data then hold transactions that were never answered, and that no binlog tells of.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"

namespace sextant::binlog {

// Cuts the last `count` commits off, or as many as there are; how many. SQLite's own checksums tell
// it later which of them were whole. No connection may be open.
absl::StatusOr<uint64_t> DropLastCommits(const std::string& wal_path, uint64_t count);

}  // namespace sextant::binlog

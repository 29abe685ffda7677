// COM_BINLOG_DUMP: the events from a position on, derived from the redo as they are sent.
//
// The position (sextant-VOLUME.N, p) is byte p of the events of the commits after LSN N. Any commit
// may begin a file, so nodes need not agree on where files end. docs/design/changes.md,
// "Positions".
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "frontend/replication/reply.h"
#include "frontend/replication/source.h"

namespace sextant::replication {

struct DumpRequest {
  std::string file;  // empty: from the first commit
  uint64_t offset = 0;
  bool stops_at_end = false;
  bool expects_checksum = true;  // on the first event; all others have one
  absl::Duration heartbeat;      // zero: none
  std::string consumer;
  sql::SessionClient client;
};

// Returns OK only with `stops_at_end`. Errors: see source.h.
absl::Status DumpBinlog(Source& source, const DumpRequest& request, Reply& reply);
// SHOW BINARY LOGS: every file from which a dump can begin. It reads the log that is kept.
absl::Status ListFiles(Source& source, const sql::SessionClient& client, Reply& reply);

}  // namespace sextant::replication

// WalStream: checks and appends the WAL of one replication stream, and confirms what is durable.
//
// The thread that receives WAL appends it, and the thread that receives the answer confirms it. So
// a commit wakes two threads here. Appends do not wait for earlier ones.
#pragma once

#include <cstdint>
#include <mutex>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "client/record_logs.h"
#include "common/base/instant.h"
#include "postgres/connection.h"
#include "postgres/core/admission.h"
#include "postgres/core/wal_decoder.h"

namespace sextant::postgres {

class WalStream {
 public:
  // The end of the durable WAL.
  struct Durable {
    WalLsn lsn = 0;
    uint64_t position = 0;  // of the next record
    absl::Time sent;        // of the last record
    WalLsn tablespace = 0;  // where the stream has last created one
    Instant confirmed;      // when the volume has last answered an append
  };

  // The connection streams from the admission's LSN, and the decoder is there.
  WalStream(Connection* connection, const Admission& admission, WalDecoder decoder);

  // Returns OK at the end of a timeline and when the server shuts down, after all appends. Returns
  // a gap or a refusal (admission.h) in place of storing WAL that could not be replayed.
  absl::Status Run(client::RecordWriter* writer);
  // From any thread. Its LSN is 0 before Run.
  Durable durable() const;

 private:
  absl::Status Pump(client::RecordWriter* writer);
  // With the mutex. Adds the WAL that has come to `append_`. Returns whether more
  // may have come.
  absl::StatusOr<bool> TakeMessages();
  absl::Status TakeWal(WalChunk chunk);
  void Confirm(const absl::Status& appended, const Durable& end);

  const Timeline timeline_;
  const WalLsn timeline_end_;
  const bool has_backups_;
  // --- of the thread that calls Run
  WalDecoder decoder_;
  Durable received_;
  absl::Status obstacle_;
  client::RecordAppend append_;
  bool has_ended_ = false;

  mutable std::mutex mutex_;  // of what follows
  Connection* const connection_;
  Durable durable_;
  absl::Status failure_;
};

}  // namespace sextant::postgres

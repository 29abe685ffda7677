// WalStream: appends the WAL of one replication connection, and confirms what is durable.
//
// The thread that receives WAL appends it, and the thread that receives the answer confirms it. So
// a commit wakes two threads here. Appends do not wait for earlier ones.
#pragma once

#include <cstdint>
#include <mutex>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "cli/postgres/connection.h"
#include "cli/postgres/core/admission.h"
#include "client/record_logs.h"

namespace sextant::postgres {

class WalStream {
 public:
  // The end of the durable WAL.
  struct Durable {
    WalLsn lsn = 0;
    uint64_t position = 0;  // of the next record
    absl::Time sent;        // of the last record
  };

  WalStream(Connection* connection, const Admission& admission, std::string slot);

  // Takes the slot, and compares the overlap. Stores and confirms nothing.
  absl::Status Start();
  // Returns OK at the end of a timeline and when the server shuts down, after all appends.
  absl::Status Run(client::RecordWriter* writer);
  // From any thread. Its LSN is 0 before Run.
  Durable durable() const;

 private:
  absl::Status Pump(client::RecordWriter* writer);
  // With the mutex, or before Run. Adds the WAL that has come to `append_`. Returns whether more
  // may have come.
  absl::StatusOr<bool> TakeMessages();
  absl::Status TakeWal(WalChunk chunk);
  absl::Status EndOfStream();
  void Confirm(const absl::Status& appended, const Durable& end);

  const Timeline timeline_;
  const std::string slot_;
  const WalLsn first_;
  // --- of the thread that calls Start and Run
  std::string overlap_;  // what is still to be compared
  WalLsn received_;
  absl::Time sent_;
  client::RecordAppend append_;
  bool has_ended_ = false;

  mutable std::mutex mutex_;  // of what follows
  Connection* const connection_;
  Durable durable_;
  absl::Status failure_;
};

}  // namespace sextant::postgres

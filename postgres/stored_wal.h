// StoredWal: the WAL of one generation, read by PostgreSQL's timelines and positions.
//
// Within a generation, the log is sorted by timeline and then by LSN. So a search takes a time that
// grows with the logarithm of its length. Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "postgres/core/wal_decoder.h"
#include "postgres/store.h"

namespace sextant::postgres {

// What the WAL before some LSN ends with.
struct WalTail {
  WalDecoder decoder;               // at that LSN
  WalLsn whole_end = 0;             // of the last whole record; 0 if there is none
  WalLsn content_end = 0;           // after the last byte that is not zero
  std::optional<WalRecord> commit;  // the last one
};

class StoredWal {
 public:
  // It has the records that `stored` knows of.
  StoredWal(Store* store, const Stored& stored, const Generation& generation);

  // Positions in the log.
  uint64_t begin() const { return begin_; }
  uint64_t end() const { return end_; }
  // The first record that has WAL from `lsn` on in that timeline, or WAL of a later one.
  absl::StatusOr<uint64_t> Find(Timeline timeline, WalLsn lsn) const;

  // Passes on what is stored of [from, to) in that history, for as long as `take` returns true.
  // The first bytes may come after `from`. DATA_LOSS: later ones are missing.
  using Take = std::function<absl::StatusOr<bool>(WalLsn lsn, std::string_view bytes)>;
  absl::Status Read(const History& history, WalLsn from, WalLsn to, const Take& take) const;
  // Empty if the first byte is not stored.
  absl::StatusOr<std::string> Bytes(const History& history, WalLsn from, WalLsn to) const;
  // Visits the records in the range, and perhaps some before it. DATA_LOSS: one is invalid.
  absl::Status Scan(const History& history, WalLsn from, WalLsn to,
                    const WalDecoder::Visit& visit) const;
  // Goes back to the last whole record, and for about `commit_reach` bytes to the last commit.
  absl::StatusOr<WalTail> TailAt(const History& history, WalLsn lsn, uint64_t commit_reach) const;

 private:
  Store* const store_;
  const uint64_t segment_bytes_;
  const uint64_t end_, begin_;
};

}  // namespace sextant::postgres

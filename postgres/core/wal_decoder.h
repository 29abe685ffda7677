// WalDecoder: finds the records in PostgreSQL's WAL, and checks their links and checksums. Core.
//
// It follows XLogRecord and XLogPageHeaderData of PostgreSQL, which are the same in versions
// 15 to 18, for little-endian servers. It keeps only the first bytes of a record.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "postgres/core/wal.h"

namespace sextant::postgres {

inline constexpr uint64_t kWalPageBytes = 8192;
// The newest major version whose WAL is known, and its XLOG_PAGE_MAGIC, which grows with each one.
inline constexpr uint64_t kNewestVersion = 18;
inline constexpr uint16_t kNewestPageMagic = 0xD118;

struct WalRecord {
  enum Kind {
    kOther,
    kCommit,        // or a step of a two-phase commit: all records for which a client waits
    kRestorePoint,  // of pg_create_restore_point
    kMinimalLevel,  // the server has started with wal_level=minimal, so no replay gets past it
    kNewTablespace,
  };

  WalLsn start = 0;
  WalLsn end = 0;  // where a timeline would fork after it; a segment switch includes its padding
  Kind kind = kOther;
  absl::Time time;   // of a commit, by the server's clock
  std::string name;  // of a restore point
};

class WalDecoder {
 public:
  // Begins anywhere, and finds the first record that starts after a page header.
  WalDecoder(uint64_t segment_bytes, WalLsn lsn);
  // Begins at the end of a record.
  static WalDecoder AfterRecord(uint64_t segment_bytes, WalLsn lsn);

  // Visits each record that the bytes complete. Returns false at once if `visit` does.
  // DATA_LOSS: a replay would end here. UNIMPLEMENTED: a page of a newer version is not understood.
  // After false or an error, only `lsn` may be called.
  using Visit = std::function<bool(const WalRecord&)>;
  absl::StatusOr<bool> Feed(std::string_view bytes, const Visit& visit);

  // Of the next byte.
  WalLsn lsn() const { return lsn_; }

 private:
  std::string_view Take(std::string_view* bytes, uint64_t most);
  void SeekNextPage();
  absl::Status BeginPage(std::string_view header);
  absl::Status TakeOfRecord(std::string_view* bytes, uint64_t page_left);
  absl::Status CheckRecordHeader();
  absl::StatusOr<WalRecord> EndRecord();
  uint32_t record_bytes() const;

  uint64_t segment_bytes_;
  WalLsn lsn_;
  WalLsn skip_to_ = 0;
  std::string page_header_;         // as much as has come
  bool is_seeking_ = true;          // no page header has told yet where a record starts
  uint64_t unknown_left_ = 0;       // of a record that began before the decoder
  bool may_be_in_padding_ = false;  // that record may have been a segment switch
  WalLsn previous_ = 0;             // the start of the last record, if there was one

  // --- of the record in progress
  WalLsn start_ = 0;
  uint64_t taken_ = 0;
  std::string head_;
  uint32_t crc_ = 0;
};

}  // namespace sextant::postgres

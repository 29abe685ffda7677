// What goes into the log service and comes out of it, in plain C++. LSNs and page numbers are plain
// numbers here; pages count from 0.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"

namespace sextant::client {

struct VolumeFacts {
  uint64_t volume = 0;  // its id
  uint32_t page_bytes = 0;
  uint64_t page_count = 0;  // now; grows when pages beyond it are appended
  uint64_t epoch = 0;       // of the writer
  uint64_t vdl = 0;         // the newest read point
  bool is_raw = false;      // it has record logs (record_logs.h), and all pages are the engine's
};

struct Page {
  std::string bytes;  // the whole page; zeros if it was never written
  uint64_t lsn = 0;   // of its last change: the base_lsn of an edit made on it
  uint64_t read_point = 0;
};

// When to read as of; at most one is set, and neither is now.
struct Moment {
  std::optional<uint64_t> lsn = {};     // the newest commit at or below it
  std::optional<absl::Time> time = {};  // the newest commit that was durable then
};

// One page's part of a mini-transaction.
struct PageEdit {
  struct Range {
    uint32_t offset = 0;
    std::string bytes;
  };
  uint64_t page = 0;
  std::optional<std::string> image = {};  // the whole page, or empty to free it; or else
  std::vector<Range> ranges = {};         // ascending and disjoint
  // The page must still be of this LSN (Page::lsn), or nothing of the mini-transaction is appended.
  std::optional<uint64_t> base_lsn = {};
};

// Appends take a TCP channel of their own where the node offers one and the network passes it.
enum class AppendTransport { kNone, kChannel, kGrpc };

// One page's part of a mini-transaction in the log.
struct LogRecord {
  uint64_t lsn = 0;
  uint64_t page = 0;
  uint64_t prev_page_lsn = 0;  // of the record that changed the page before; 0: none did
  uint64_t epoch = 0;
  bool is_image = false;
  std::string payload;  // for ApplyTo
};
// Makes the page as of record.lsn from that as of record.prev_page_lsn; a page that was never
// written is zeros. DATA_LOSS: the record is damaged, and the page as before.
absl::Status ApplyTo(std::string* page, const LogRecord& record);

// What was appended as one: all of it counts, or nothing.
struct MiniTransaction {
  uint64_t lsn = 0;  // of its last record: the commit LSN, which is a read point
  std::vector<LogRecord> records;
};

}  // namespace sextant::client

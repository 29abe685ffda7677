// What the writers and consumers of one record log were told, and whether that can be true. Core.
//
// The answers of Open say which term owns which positions, and its writer's appends say what lies
// there. So the whole log is known, also where it is trimmed. Trims are never forced.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "fault/history/history.h"

namespace sextant::fault {

// A record's size and checksum.
using RecordDigest = uint64_t;
RecordDigest DigestOfRecord(std::string_view record);

// Appends edit the first bytes of a page, which are an array of numbers.
using Cells = std::array<uint64_t, 64>;
struct CellEdit {
  size_t cell = 0;
  uint64_t value = 0;
};

struct RecordHistory {
  struct Call {
    Nanos invoked = 0;
    Nanos completed = kNever;
    Outcome outcome = Outcome::kUnknown;
  };
  // Only one that was answered.
  struct Open {
    Nanos invoked = 0, completed = 0;
    uint64_t term = 0, end = 0;
  };
  // With all its repetitions. Those of a term are listed in the order of their positions.
  struct Append {
    Call call;
    uint64_t term = 0, position = 0;
    std::vector<RecordDigest> records;
    std::optional<CellEdit> edit;
  };
  // The trim of an append has an unknown outcome, because a cursor may shorten it.
  struct Trim {
    Call call;
    uint64_t before = 0;
  };
  struct CursorMove {
    Call call;
    std::string cursor;
    uint64_t position = 0;
  };
  // Records that a consumer got.
  struct Batch {
    std::string consumer;
    uint64_t position = 0;
    std::vector<RecordDigest> records;
  };
  struct Description {
    std::string source;
    Nanos invoked = 0, completed = 0;
    bool is_current = false;  // it must have all that was acknowledged before it was invoked
    uint64_t start = 0, end = 0;
    std::map<std::string, uint64_t> cursors;
  };
  // The page, as of a time at which the log's end was between the two positions.
  struct Page {
    std::string source;
    uint64_t least_end = 0, most_end = 0;
    Cells cells{};
  };

  std::vector<Open> opens;
  std::vector<Append> appends;
  std::vector<Trim> trims;
  std::vector<CursorMove> cursor_moves;
  std::vector<Batch> batches;
  std::vector<Description> descriptions;
  std::vector<Page> pages;
  std::vector<std::string> errors;  // that a log must never give to these clients
};

// At most one anomaly of each kind, in this order. A history should end with an Open and a read of
// the whole log; otherwise the appends of the last term are checked only as far as they were read.
//   record-fence     a term is not higher than an earlier one; a fenced term has appended
//   record-position  a record is at another position than its writer gave it, or there twice; a
//                    part of an append is in the log, or one that was refused
//   record-lost      a record that was acknowledged or shown is missing or changed; an error
//   record-edit      the page does not have exactly the edits of the appends in the log
//   record-trim      the start is beyond every trim, or beyond a cursor; a trim or a move of a
//                    cursor was acknowledged and is undone; a cursor is where nobody put it
std::vector<Anomaly> CheckRecords(const RecordHistory& history);

}  // namespace sextant::fault

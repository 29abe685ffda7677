// The appends that the writers of a record log send, on real processes and in the simulator. Core.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/prng.h"
#include "fault/history/record_history.h"

namespace sextant::fault {

struct RecordSizes {
  uint64_t large_one_in = 1;  // of the records
  size_t most_bytes = 0;      // of a large one
  size_t stride = 8;          // a record has eight random bytes in so many, and zeros otherwise
};

struct DrawnAppend {
  std::vector<std::string> records;  // some are empty, and some appends have none
  std::optional<CellEdit> edit;
  bool trims = false;

  // Its entry in the history, without an answer.
  RecordHistory::Append Sent(uint64_t term, uint64_t position, Nanos now) const;
};
DrawnAppend DrawAppend(const RecordSizes& sizes, Prng* prng);

// The bytes that an edit changes.
uint32_t OffsetOf(const CellEdit& edit);
std::string BytesOf(const CellEdit& edit);
Cells CellsOf(std::string_view page);

}  // namespace sextant::fault

// See record_draws.h.
#include "fault/history/record_draws.h"

#include <algorithm>
#include <cstring>

namespace sextant::fault {
namespace {

size_t DrawRecordSize(const RecordSizes& sizes, Prng* prng) {
  if (!prng->OneIn(sizes.large_one_in)) return prng->Below(prng->OneIn(4) ? 5000 : 200);
  if (prng->OneIn(16)) return sizes.most_bytes;
  const size_t bound = sizes.most_bytes >> prng->Below(4);
  return prng->Below(bound);
}

std::string DrawRecord(const RecordSizes& sizes, Prng* prng) {
  std::string record(prng->OneIn(16) ? 0 : DrawRecordSize(sizes, prng), '\0');
  for (size_t at = 0; at < record.size(); at += sizes.stride) {
    const uint64_t word = prng->Next();
    std::memcpy(&record[at], &word, std::min(sizeof word, record.size() - at));
  }
  return record;
}

}  // namespace

RecordHistory::Append DrawnAppend::Sent(uint64_t term, uint64_t position, Nanos now) const {
  RecordHistory::Append sent{.call = {.invoked = now}, .term = term, .position = position};
  for (const std::string& record : records) sent.records.push_back(DigestOfRecord(record));
  sent.edit = edit;
  return sent;
}

DrawnAppend DrawAppend(const RecordSizes& sizes, Prng* prng) {
  DrawnAppend append;
  if (prng->OneIn(32)) return append;
  for (uint64_t count = prng->Between(1, 4); count > 0; --count) {
    append.records.push_back(DrawRecord(sizes, prng));
  }
  if (prng->OneIn(4)) append.edit = CellEdit{prng->Below(Cells().size()), prng->Next()};
  append.trims = prng->OneIn(16);
  return append;
}

uint32_t OffsetOf(const CellEdit& edit) {
  return static_cast<uint32_t>(edit.cell * sizeof edit.value);
}

std::string BytesOf(const CellEdit& edit) {
  return {reinterpret_cast<const char*>(&edit.value), sizeof edit.value};
}

Cells CellsOf(std::string_view page) {
  Cells cells{};
  page.copy(reinterpret_cast<char*>(cells.data()), sizeof cells);
  return cells;
}

}  // namespace sextant::fault

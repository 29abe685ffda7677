// See memory_budget.h.
#include "sql/session/memory_budget.h"

#include <algorithm>

#include "common/base/byte_size.h"
#include "common/base/text.h"

namespace sextant::sql {
namespace {

constinit Budget heap_budget(kDefaultHeapBytes);

int64_t CountedBytes(size_t bytes) {
  return static_cast<int64_t>(bytes - std::min(bytes, MemoryReservation::kUncountedBytes));
}

}  // namespace

Budget& HeapBudget() { return heap_budget; }

absl::Status HeapUsedUp() {
  return absl::ResourceExhaustedError(
      Text("SQL on this node is limited to ", FormatByteSize(heap_budget.limit()),
           " of memory in total (--sql-memory), which is used up: try again later, close sessions "
           "that have a transaction or temporary tables, or raise the limit"));
}

absl::Status MemoryReservation::Resize(size_t bytes) {
  const size_t before = bytes_;
  // Counted first, so that two threads cannot both be granted the last free bytes.
  Set(bytes);
  if (CountedBytes(bytes) <= CountedBytes(before) || heap_budget.HasRoom(heap_budget.limit() / 4)) {
    return absl::OkStatus();
  }
  Set(before);
  return HeapUsedUp();
}

void MemoryReservation::Set(size_t bytes) {
  const int64_t change = CountedBytes(bytes) - CountedBytes(std::exchange(bytes_, bytes));
  if (change != 0) heap_budget.Add(change);
}

}  // namespace sextant::sql

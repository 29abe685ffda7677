// See sql_budget.h.
#include "compute-node/sql/guards/sql_budget.h"

#include <sqlite3.h>

#include <cstdlib>
#include <utility>

namespace sextant::sql {
namespace {

constexpr int kLargeBytes = 256 << 10;
constexpr int64_t kToldAtOnce = 64 << 10;
constexpr int64_t kWatchedAtOnce = 1 << 20;

// What this thread has taken and not yet told: one number for all would be fought over.
struct Untold {
  int64_t bytes = 0;
  ~Untold() { HeapBudget().Add(bytes); }
};
thread_local Untold untold;

// Of this thread's MemoryWatch.
constinit thread_local const std::function<bool()>* watch_has_room = nullptr;
constinit thread_local int64_t watch_allowance = 0;
constinit thread_local MemoryCap* memory_cap = nullptr;

bool MayGrow(int64_t bytes) {
  if (memory_cap != nullptr) return bytes <= 0 || memory_cap->MayGrow(bytes);
  if (watch_has_room == nullptr || bytes <= 0 || bytes <= watch_allowance) return true;
  if (!(*watch_has_room)()) return false;
  watch_allowance = bytes + kWatchedAtOnce;
  return true;
}

void Count(int64_t bytes) {
  watch_allowance -= bytes;
  untold.bytes += bytes;
  if (std::abs(untold.bytes) >= kToldAtOnce) HeapBudget().Add(std::exchange(untold.bytes, 0));
}

// SQLite wants 8-byte alignment, and to be told how large a piece is: that stands before it.
int64_t* BlockOf(void* piece) { return static_cast<int64_t*>(piece) - 1; }
int64_t SizeOfPiece(void* piece) { return *BlockOf(piece); }

void* Resize(void* piece, int bytes) {
  const int64_t before = piece == nullptr ? 0 : SizeOfPiece(piece);
  if (bytes >= kLargeBytes && !HeapBudget().HasRoom(bytes - before)) return nullptr;
  if (!MayGrow(bytes - before)) return nullptr;
  int64_t* const block = static_cast<int64_t*>(
      std::realloc(piece == nullptr ? nullptr : BlockOf(piece), sizeof(int64_t) + bytes));
  if (block == nullptr) return nullptr;
  *block = bytes;
  Count(bytes - before);
  return block + 1;
}

}  // namespace

MemoryWatch::MemoryWatch(std::function<bool()> has_room) : has_room_(std::move(has_room)) {
  if (watch_has_room != nullptr) return;
  watch_has_room = &has_room_;
  watch_allowance = kWatchedAtOnce;
}

MemoryWatch::~MemoryWatch() {
  if (watch_has_room == &has_room_) watch_has_room = nullptr;
}

MemoryCap::MemoryCap(std::function<bool(int64_t)> may_take)
    : may_take_(std::move(may_take)),
      outer_(std::exchange(memory_cap, may_take_ ? this : nullptr)),
      allowance_before_(watch_allowance) {}

MemoryCap::~MemoryCap() {
  memory_cap = outer_;
  watch_allowance = allowance_before_;
}

// The allowance falls by what the thread takes.
bool MemoryCap::MayGrow(int64_t bytes) {
  unasked_ += bytes;
  if (unasked_ < kToldAtOnce) return true;
  unasked_ = 0;
  return may_take_(allowance_before_ - watch_allowance + bytes);
}

const sqlite3_mem_methods& CountedHeap() {
  static const sqlite3_mem_methods methods = {
      .xMalloc = [](int bytes) { return Resize(nullptr, bytes); },
      .xFree =
          [](void* piece) {
            Count(-SizeOfPiece(piece));
            std::free(BlockOf(piece));
          },
      .xRealloc = Resize,
      .xSize = [](void* piece) { return static_cast<int>(SizeOfPiece(piece)); },
      .xRoundup = [](int bytes) { return (bytes + 7) & ~7; },
      .xInit = [](void*) { return SQLITE_OK; },
      .xShutdown = [](void*) {},
      .pAppData = nullptr,
  };
  return methods;
}

}  // namespace sextant::sql

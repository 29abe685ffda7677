// How a machine's memory is divided among its nodes. Pure.
//
// The shares are the defaults of --sql-memory and --page-cache. An explicit setting prevails.
#pragma once

#include <cstdint>

namespace sextant::fleet {

// The initial values are those of a machine with plenty of memory.
struct MemoryShares {
  uint64_t sql = 4ull << 30;
  uint64_t page_cache = 256 << 20;
  uint64_t edge_sql = 4ull << 30;
  bool operator==(const MemoryShares&) const = default;
};

struct NodeCounts {
  uint64_t storage = 0;
  uint64_t compute = 0;  // The catalog's small node does not count.
  uint64_t edges = 0;
};

// Returns the shares of a node that knows of no other node on its machine.
MemoryShares SharesOfLoneNode(uint64_t memory);
MemoryShares DivideMemory(uint64_t memory, NodeCounts nodes);
// Whether even the smallest shares that nodes can work with exceed the memory.
bool IsOvercommitted(uint64_t memory, NodeCounts nodes);

}  // namespace sextant::fleet

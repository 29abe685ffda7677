// See memory_shares.h.
#include "common/fleet/memory_shares.h"

#include <algorithm>

namespace sextant::fleet {
namespace {

constexpr uint64_t kAgentAndCatalogBytes = 256 << 20;
constexpr uint64_t kStorageNodeBytes = 512 << 20;
// A compute node gets so many times the part of an edge.
constexpr uint64_t kComputeWeight = 3;
constexpr uint64_t kLeastNodeBytes = 256 << 20;
// A compute node needs this much for its page cache, its redo and the process itself.
constexpr uint64_t kBytesBesideSql = 640 << 20;

uint64_t WholeMebibytes(uint64_t bytes) { return bytes >> 20 << 20; }

uint64_t PartOfEdge(uint64_t memory, NodeCounts nodes) {
  const uint64_t fixed =
      std::min(kAgentAndCatalogBytes + nodes.storage * kStorageNodeBytes, memory / 2);
  return (memory - fixed) / std::max<uint64_t>(1, nodes.compute * kComputeWeight + nodes.edges);
}

}  // namespace

MemoryShares SharesOfLoneNode(uint64_t memory) {
  const MemoryShares most;
  return {.sql = std::min(most.sql, memory / 2),
          .page_cache = std::min(most.page_cache, memory / 4),
          .edge_sql = std::min(most.edge_sql, memory / 2)};
}

MemoryShares DivideMemory(uint64_t memory, NodeCounts nodes) {
  const MemoryShares most = SharesOfLoneNode(memory);
  const uint64_t edge = std::max(PartOfEdge(memory, nodes), kLeastNodeBytes);
  const uint64_t compute = std::max(PartOfEdge(memory, nodes) * kComputeWeight, kLeastNodeBytes);
  return {
      .sql = std::min(most.sql, WholeMebibytes(compute - std::min(compute / 2, kBytesBesideSql))),
      .page_cache = std::min(most.page_cache, WholeMebibytes(compute / 4)),
      .edge_sql = std::min(most.edge_sql, WholeMebibytes(edge / 4 * 3))};
}

bool IsOvercommitted(uint64_t memory, NodeCounts nodes) {
  return nodes.compute > 0 && PartOfEdge(memory, nodes) * kComputeWeight < kLeastNodeBytes;
}

}  // namespace sextant::fleet

// Tests of memory_shares.h.
#include "common/fleet/memory_shares.h"

#include <gtest/gtest.h>

#include "common/fleet/fleet_file.h"

namespace sextant::fleet {
namespace {

TEST(MemoryShares, ALargeMachineGivesTheFullDefaults) {
  EXPECT_EQ(SharesOfLoneNode(8ull << 30), MemoryShares());
  EXPECT_EQ(DivideMemory(64ull << 30, {.storage = 2, .compute = 3, .edges = 1}), MemoryShares());
}

TEST(MemoryShares, LeaveRoomForStorageNodesUnlessTheMachineIsOvercommitted) {
  for (const uint64_t memory : {2ull << 30, 4ull << 30, 8ull << 30, 32ull << 30}) {
    NodeCounts nodes{.storage = 2, .compute = 1, .edges = 1};
    for (; !IsOvercommitted(memory, nodes); ++nodes.compute) {
      const MemoryShares shares = DivideMemory(memory, nodes);
      EXPECT_LE(nodes.compute * (shares.sql + shares.page_cache) + shares.edge_sql,
                memory - (1 << 30));
    }
    EXPECT_GT(nodes.compute, memory >> 30);
    EXPECT_EQ(DivideMemory(memory, nodes).sql, 128u << 20);
  }
}

TEST(MemoryShares, PassThroughTheFleetFile) {
  const FleetFile file{.memory = MemoryShares{5ull << 30, 2, 3}};
  EXPECT_EQ(ParseFleetFile(FleetFileText(file)).value_or(FleetFile()), file);
}

}  // namespace
}  // namespace sextant::fleet

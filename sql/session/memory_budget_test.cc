// MemoryReservation: what is counted, refused and returned.
#include "sql/session/memory_budget.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>

#include "tests/support/sql/memory_limit.h"

namespace sextant::sql {
namespace {

TEST(MemoryReservationTest, LeavesAQuarterAndReturnsWhatItTook) {
  const ScopedMemoryLimit limit(4 << 20);
  {
    MemoryReservation first, second;
    ASSERT_TRUE(first.Resize(2 << 20).ok());
    const absl::Status refused = second.Resize(3 << 19);
    EXPECT_TRUE(absl::IsResourceExhausted(refused));
    EXPECT_THAT(std::string(refused.message()), ::testing::HasSubstr("4MiB"));
    EXPECT_EQ(second.bytes(), 0u);
    EXPECT_TRUE(second.Resize(1 << 20).ok());
    const MemoryReservation moved = std::move(first);
    EXPECT_GT(HeapBudget().used(), 2 << 20);
  }
  EXPECT_EQ(HeapBudget().used(), 0);
}

TEST(MemoryReservationTest, NeverRefusesSmallRequestsOrShrinking) {
  const ScopedMemoryLimit limit(1 << 20);
  MemoryReservation large, small;
  large.Set(8 << 20);
  EXPECT_TRUE(small.Resize(MemoryReservation::kUncountedBytes).ok());
  EXPECT_FALSE(small.Grow(1).ok());
  EXPECT_TRUE(large.Resize(4 << 20).ok());
}

}  // namespace
}  // namespace sextant::sql

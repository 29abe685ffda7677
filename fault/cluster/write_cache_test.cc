// A power loss spares what was flushed, and keeps, drops or tears the rest by whole sectors.
#include "fault/cluster/write_cache.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

namespace sextant::fault {
namespace {

// One letter for each sector of a disk that has "aaa" flushed, and then these writes at sector 1.
std::string SectorsAfterPowerLoss(const std::string& writes, uint64_t seed) {
  constexpr size_t kSector = WriteCache::kSectorBytes;
  std::string disk(3 * kSector, '0');
  WriteCache cache(disk);
  cache.Write(0, std::string(3 * kSector, 'a'));
  cache.Flush();
  for (const char letter : writes) {
    cache.Write(kSector, std::string(2 * kSector, letter));
    EXPECT_EQ(disk.back(), letter);
  }
  Prng prng(seed);
  cache.LosePower(&prng);
  std::string letters;
  for (size_t at = 0; at < disk.size(); at += kSector) {
    EXPECT_EQ(disk.substr(at, kSector), std::string(kSector, disk[at]));
    letters += disk[at];
  }
  return letters;
}

std::set<std::string> OutcomesOf(const std::string& writes) {
  std::set<std::string> outcomes;
  for (uint64_t seed = 1; seed <= 1000; ++seed)
    outcomes.insert(SectorsAfterPowerLoss(writes, seed));
  return outcomes;
}

TEST(WriteCacheTest, FlushedWritesSurvive) {
  EXPECT_THAT(OutcomesOf(""), ::testing::ElementsAre("aaa"));
}

TEST(WriteCacheTest, AnUnflushedWriteIsKeptDroppedOrTorn) {
  EXPECT_THAT(OutcomesOf("b"), ::testing::ElementsAre("aaa", "aab", "aba", "abb"));
}

TEST(WriteCacheTest, EachSectorMayHoldAnyOfItsUnflushedVersions) {
  EXPECT_THAT(OutcomesOf("bc"), ::testing::ElementsAre("aaa", "aab", "aac", "aba", "abb", "abc",
                                                       "aca", "acb", "acc"));
}

}  // namespace
}  // namespace sextant::fault

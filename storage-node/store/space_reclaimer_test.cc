// The tables of a store shrink when one of the segments that share them is dropped.
#include <gtest/gtest.h>

#include <system_error>

#include "tests/support/await.h"
#include "tests/support/rocksdb_store_testing.h"
#include "tests/support/status_matchers.h"

namespace sextant::storage {
namespace {

// Two segments with 4 MiB of log and 4 MiB of pages each, mixed in several tables.
class SpaceReclaimerTest : public RocksDbStoreTest {
 protected:
  static constexpr uint64_t kItems = 256, kItemBytes = 16 << 10, kPartBytes = kItems * kItemBytes;

  void SetUp() override {
    options_.log_memtable_bytes = 2 << 20;
    options_.free_bytes = [this] { return free_bytes_.load(); };
    ASSERT_OK(Open());
    ASSERT_OK(store_->Commit({.states = {StateOf(segment_), StateOf(neighbour_)}}));
    Prng prng(9);
    for (uint64_t i = 1; i <= kItems; ++i) {
      for (const SegmentId id : {segment_, neighbour_}) {
        const auto bytes = std::make_shared<const std::string>(Noise(&prng, kItemBytes));
        if (id == segment_) kept_[i] = *bytes;
        ASSERT_OK(store_->Commit(
            {.log = {{id, LogPosition(i), bytes}}, .high_water = {{id, LogPosition(i), Lsn(i)}}}));
        ASSERT_OK(store_->WritePage(id, PageNo(i), {Lsn(i), *bytes}));
      }
    }
  }
  void TearDown() override { store_.reset(); }

  static SegmentState StateOf(SegmentId id) {
    SegmentState state{.segment = id, .incarnation = IncarnationId(1)};
    state.descriptor = {id.volume, {kItemBytes, 1000, 8, GeometryEpoch(1)}};
    state.membership.members = {{"node", "az1"}};
    return state;
  }
  // Of tables and write-ahead logs.
  uint64_t FileBytes() {
    uint64_t bytes = 0;
    for (const char* suffix : {".sst", ".log"}) {
      for (const fs::path& file : Files(suffix)) {
        std::error_code is_gone;
        const uint64_t size = fs::file_size(file, is_gone);
        if (!is_gone) bytes += size;
      }
    }
    return bytes;
  }
  void ExpectTheOtherSegmentWhole() {
    ASSERT_OK(Open());
    EXPECT_TRUE(Scan() == kept_);
    for (const auto& [page, bytes] : kept_) {
      const auto read = store_->ReadPage(segment_, PageNo(page), Lsn(kItems));
      ASSERT_OK(read);
      EXPECT_TRUE(read->value_or(page::PageImage()).bytes == bytes) << "page " << page;
    }
  }

  const SegmentId neighbour_{segment_.volume, PgId(2)};
  std::atomic<uint64_t> free_bytes_{8ull << 30};
  std::map<uint64_t, std::string> kept_;
};

TEST_F(SpaceReclaimerTest, ADroppedSegmentGivesItsSpaceBack) {
  EXPECT_GT(store_->EstimatePageBytes(neighbour_), 0u) << "also before a flush";
  ASSERT_OK(store_->FlushPages());
  EXPECT_NEAR(store_->EstimatePageBytes(neighbour_), kPartBytes, kPartBytes / 10.0);
  SegmentState remains = StateOf(neighbour_);
  remains.is_dropped = true;
  ASSERT_OK(store_->Commit({.dropped_segments = {neighbour_}, .remains = {remains}}));
  EXPECT_TRUE(sextant::testing::Await([&] { return FileBytes() < 2.25 * kPartBytes; }))
      << FileBytes();
  EXPECT_EQ(store_->EstimatePageBytes(neighbour_), 0u);
  ExpectTheOtherSegmentWhole();
}

TEST_F(SpaceReclaimerTest, OnAShortDiskAnIdleSegmentDoesNotKeepTheLogOfAnother) {
  free_bytes_ = options_.disk_reserve_bytes + kPartBytes;
  ASSERT_OK(Open());
  SegmentState collected = StateOf(neighbour_);
  collected.first_position = LogPosition(kItems);
  ASSERT_OK(
      store_->Commit({.states = {collected}, .log_drops = {{neighbour_, LogPosition(kItems)}}}));
  EXPECT_TRUE(sextant::testing::Await([&] { return FileBytes() < 3.25 * kPartBytes; }))
      << FileBytes();
  ExpectTheOtherSegmentWhole();
  EXPECT_OK(store_->ReadBatch(neighbour_, LogPosition(kItems)));
}

}  // namespace
}  // namespace sextant::storage

// The tables of a store shrink without further writes when segments are dropped or pages erased.
#include <gtest/gtest.h>

#include <system_error>

#include "storage-node/store/rocksdb_open.h"
#include "storage-node/store/rocksdb_store_impl.h"
#include "tests/support/await.h"
#include "tests/support/rocksdb_store_testing.h"
#include "tests/support/status_matchers.h"

namespace sextant::storage {
namespace {

class SpaceReclaimerTest : public RocksDbStoreTest {
 protected:
  static constexpr uint64_t kItems = 256, kItemBytes = 16 << 10, kPartBytes = kItems * kItemBytes;

  SpaceReclaimerTest() {
    options_.log_memtable_bytes = 2 << 20;
    options_.free_bytes = [this] { return free_bytes_.load(); };
  }
  // Two segments with 4 MiB of log and 4 MiB of pages each, mixed in several tables.
  void WriteTwoSegments() {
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
  absl::Status Drop(const std::vector<SegmentId>& segments) {
    StoreWrite write{.dropped_segments = segments};
    for (const SegmentId id : segments) write.remains.emplace_back(StateOf(id)).is_dropped = true;
    return store_->Commit(write);
  }
  absl::Status CollectLog(SegmentId id, uint64_t before, Lsn log_start = {}) {
    SegmentState collected = StateOf(id);
    collected.first_position = LogPosition(before);
    collected.log_start = log_start;
    return store_->Commit({.states = {collected}, .log_drops = {{id, LogPosition(before)}}});
  }
  static std::string BytesOf(SegmentId id, uint64_t page) {
    Prng prng(uint64_t{id.pg.value()} << 32 | page);
    return Noise(&prng, kItemBytes);
  }
  void WritePages(SegmentId id, uint64_t count) {
    for (uint64_t page = 0; page < count; ++page) {
      ASSERT_OK(store_->WritePage(id, PageNo(page), {Lsn(1), BytesOf(id, page)}));
    }
  }
  std::string Page(SegmentId id, uint64_t page) {
    const FoundPage found = store_->ReadPage(id, PageNo(page), Lsn(kItems));
    return found.ok() ? found->value_or(page::PageImage()).bytes : found.status().ToString();
  }
  // As a round of collection does, for the first `count` pages.
  void Replace(SegmentId id, uint64_t count, const std::string& bytes) {
    std::vector<PageVersion> kept;
    for (uint64_t page = 0; page < count; ++page) {
      ASSERT_OK(store_->WritePage(id, PageNo(page), {Lsn(kItems), bytes}));
      kept.push_back({PageNo(page), Lsn(kItems)});
    }
    ASSERT_OK(store_->FlushPages());
    ASSERT_OK(CollectLog(id, kItems, Lsn(kItems)));
    ASSERT_OK(store_->DropOlderVersions(id, kept));
  }
  // Flushes zeros for the pages of both segments. Only the neighbour's log start reaches them, so
  // the other segment still needs its older versions.
  void EraseTheNeighbourWithoutDrops() {
    ASSERT_NO_FATAL_FAILURE(WriteTwoSegments());
    ASSERT_OK(store_->FlushPages());
    const page::PageImage zeros{Lsn(kItems + 1), std::string(kItemBytes, '\0')};
    for (uint64_t page = 1; page <= kItems; ++page) {
      ASSERT_OK(store_->WritePage(segment_, PageNo(page), zeros));
      ASSERT_OK(store_->WritePage(neighbour_, PageNo(page), zeros));
    }
    ASSERT_OK(store_->FlushPages());
    ASSERT_OK(Open());  // which makes the store forget the erasure, however slow the test is
    ASSERT_OK(CollectLog(segment_, 1, Lsn(kItems)));
    ASSERT_OK(CollectLog(neighbour_, kItems, zeros.lsn));
  }
  void ExpectTheNeighboursSpaceAfterARestart() {
    ASSERT_OK(Open());
    ExpectLessThan(2.25);
    ExpectTheOtherSegmentWhole();
    for (uint64_t page = 1; page <= kItems; ++page) {
      const FoundPage found = store_->ReadPage(neighbour_, PageNo(page), Lsn(kItems + 1));
      ASSERT_OK(found);
      EXPECT_EQ(found->value_or(page::PageImage()).lsn, Lsn(kItems + 1)) << "page " << page;
    }
  }
  // Leaves less space than a compaction of all pages needs.
  void OpenOnAFullDisk() {
    options_.disk_reserve_bytes = 1 << 20;
    free_bytes_ = 6 << 20;
    ASSERT_OK(Open());
  }
  // Moves all tables to the last level, as RocksDB does with many of them. It gives them no
  // samples.
  void MergeAsAnEarlierRelease() {
    store_.reset();
    std::vector<rocksdb::ColumnFamilyDescriptor> families = Families(options_);
    for (auto& family : families) family.options.table_properties_collector_factories.clear();
    RocksDatabase database;
    const auto listener = std::make_shared<rocksdb::EventListener>();
    ASSERT_TRUE(OpenDb(&database.db, DatabaseOptions(options_, /*create=*/false, listener),
                       options_.directory + "/rocksdb", families, &database.families)
                    .ok());
    rocksdb::DB* const db = database.db.get();
    rocksdb::CompactRangeOptions all;
    all.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
    for (const Family which : {kLog, kPages}) {
      ASSERT_TRUE(db->CompactRange(all, database.families[which], nullptr, nullptr).ok());
    }
  }
  void ExpectLessThan(double parts) {
    EXPECT_TRUE(sextant::testing::Await([&] { return FileBytes() < parts * kPartBytes; }))
        << FileBytes();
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
  ASSERT_NO_FATAL_FAILURE(WriteTwoSegments());
  EXPECT_GT(store_->EstimatePageBytes(neighbour_), 0u) << "also before a flush";
  ASSERT_OK(store_->FlushPages());
  EXPECT_NEAR(store_->EstimatePageBytes(neighbour_), kPartBytes, kPartBytes / 10.0);
  ASSERT_OK(Drop({neighbour_}));
  ExpectLessThan(2.25);
  EXPECT_LT(store_->EstimatePageBytes(neighbour_), kItemBytes) << "no page, only the tombstone";
  ExpectTheOtherSegmentWhole();
}

TEST_F(SpaceReclaimerTest, OnAShortDiskAnIdleSegmentDoesNotKeepTheLogOfAnother) {
  ASSERT_NO_FATAL_FAILURE(WriteTwoSegments());
  free_bytes_ = options_.disk_reserve_bytes + kPartBytes;
  ASSERT_OK(Open());
  ASSERT_OK(CollectLog(neighbour_, kItems));
  ExpectLessThan(3.25);
  ExpectTheOtherSegmentWhole();
  EXPECT_OK(store_->ReadBatch(neighbour_, LogPosition(kItems)));
}

TEST_F(SpaceReclaimerTest, MergedTablesOfAnEarlierReleaseAreRewrittenToo) {
  ASSERT_NO_FATAL_FAILURE(WriteTwoSegments());
  ASSERT_NO_FATAL_FAILURE(MergeAsAnEarlierRelease());
  ASSERT_OK(Open());
  ASSERT_OK(Drop({neighbour_}));
  ExpectLessThan(2.25);
  ExpectTheOtherSegmentWhole();
}

TEST_F(SpaceReclaimerTest, SegmentsThatLeaveAFullDiskNeedSpaceForOneTableOnly) {
  constexpr uint64_t kPages = 32;
  ASSERT_OK(Open());
  std::vector<SegmentId> leaving, staying;
  for (uint32_t pg = 0; pg < 32; pg += 2) {
    WritePages(staying.emplace_back(SegmentId{segment_.volume, PgId(pg)}), kPages);
    WritePages(leaving.emplace_back(SegmentId{segment_.volume, PgId(pg + 1)}), kPages);
    ASSERT_OK(store_->FlushPages());
  }
  ASSERT_NO_FATAL_FAILURE(OpenOnAFullDisk());
  ASSERT_GT(FileBytes(), 4 * kPartBytes);
  ASSERT_OK(Drop(leaving));
  ExpectLessThan(2.1);
  ASSERT_OK(Open());
  for (uint64_t page = 0; page < kPages; ++page) {
    for (const SegmentId id : staying) EXPECT_TRUE(Page(id, page) == BytesOf(id, page));
    for (const SegmentId id : leaving) EXPECT_EQ(Page(id, page), "");
  }
}

TEST_F(SpaceReclaimerTest, ASegmentThatIsMadeAgainKeepsItsNewPages) {
  ASSERT_NO_FATAL_FAILURE(WriteTwoSegments());
  ASSERT_OK(store_->FlushPages());
  ASSERT_OK(store_->Commit({.states = {StateOf(neighbour_)}, .dropped_segments = {neighbour_}}));
  WritePages(neighbour_, 16);
  ASSERT_OK(store_->FlushPages());
  EXPECT_TRUE(sextant::testing::Await(
      [&] { return store_->EstimatePageBytes(neighbour_) < kPartBytes / 4; }));
  ExpectTheOtherSegmentWhole();
  for (uint64_t page = 0; page < 16; ++page)
    EXPECT_TRUE(Page(neighbour_, page) == BytesOf(neighbour_, page));
  EXPECT_EQ(Page(neighbour_, 16), "");
}

TEST_F(SpaceReclaimerTest, ErasedPagesAndTheirLogGiveTheirSpaceBack) {
  ASSERT_NO_FATAL_FAILURE(WriteTwoSegments());
  ASSERT_OK(store_->FlushPages());
  const std::string zeros(kItemBytes, '\0');
  ASSERT_OK(CollectLog(neighbour_, kItems));
  ASSERT_NO_FATAL_FAILURE(Replace(neighbour_, kItems + 1, zeros));
  ExpectLessThan(2.25);
  EXPECT_LT(store_->EstimatePageBytes(neighbour_), kPartBytes / 16);
  ExpectTheOtherSegmentWhole();
  EXPECT_EQ(Page(neighbour_, kItems), zeros);
}

TEST_F(SpaceReclaimerTest, AStopAfterAnErasureOnlyPostponesItsSpace) {
  ASSERT_NO_FATAL_FAILURE(EraseTheNeighbourWithoutDrops());
  for (uint64_t page = 1; page <= kItems; ++page) {
    ASSERT_OK(store_->DropPageVersions(neighbour_, PageNo(page), Lsn(kItems + 1)));
  }
  ExpectTheNeighboursSpaceAfterARestart();
}

TEST_F(SpaceReclaimerTest, SoDoesAStopBeforeTheOlderVersionsAreDropped) {
  ASSERT_NO_FATAL_FAILURE(EraseTheNeighbourWithoutDrops());
  ExpectTheNeighboursSpaceAfterARestart();
}

TEST_F(SpaceReclaimerTest, PagesThatARunErasesGiveTheirSpaceBack) {
  ASSERT_NO_FATAL_FAILURE(WriteTwoSegments());
  ASSERT_OK(CollectLog(neighbour_, kItems));
  const std::string zeros(kItemBytes, '\0');
  const std::unique_ptr<PageRun> run = store_->BeginPageRun(neighbour_);
  std::vector<PageVersion> kept;
  for (uint64_t page = 0; page < kItems; ++page) {
    ASSERT_OK(run->Add(PageNo(page), {Lsn(kItems), zeros}));
    kept.push_back({PageNo(page), Lsn(kItems)});
  }
  ASSERT_OK(run->Finish());
  ASSERT_OK(CollectLog(neighbour_, kItems, Lsn(kItems)));
  ASSERT_OK(store_->DropOlderVersions(neighbour_, kept));
  ExpectLessThan(2.25);
  EXPECT_EQ(Page(neighbour_, 1), zeros);
}

TEST_F(SpaceReclaimerTest, ATableThatIsLargerThanTheFreeSpaceIsRewrittenIfTheRestFits) {
  constexpr uint64_t kPages = 3 * kItems, kErased = kPages - 16;
  ASSERT_OK(Open());
  WritePages(segment_, kPages);
  ASSERT_NO_FATAL_FAILURE(Replace(segment_, kErased, std::string(kItemBytes, '\0')));
  free_bytes_ = 0;  // so the work is left for the next start
  ASSERT_OK(store_->FlushPages());
  ASSERT_NO_FATAL_FAILURE(OpenOnAFullDisk());
  ExpectLessThan(0.25);
  EXPECT_EQ(Page(segment_, 0), std::string(kItemBytes, '\0'));
  for (uint64_t page = kErased; page < kPages; ++page)
    EXPECT_TRUE(Page(segment_, page) == BytesOf(segment_, page));
}

TEST_F(SpaceReclaimerTest, ATableThatAnErasureEmptiesInPartIsRewrittenWhenThatHasEnded) {
  constexpr uint64_t kErased = kItems / 2;
  ASSERT_OK(Open());
  WritePages(segment_, kItems);
  ASSERT_OK(store_->FlushPages());
  ASSERT_OK(Open());
  ASSERT_NO_FATAL_FAILURE(Replace(segment_, kErased, std::string(kItemBytes, '\0')));
  ExpectLessThan(0.6);
  for (uint64_t page = kErased; page < kItems; ++page)
    EXPECT_TRUE(Page(segment_, page) == BytesOf(segment_, page));
}

// The table has pages of two segments, which are erased, erased above the floor, and untouched in
// turn. Tombstones make the walk check its keys.
TEST_F(SpaceReclaimerTest, ARewriteKeepsEveryVersionThatAReadCanReach) {
  const std::string zeros(kItemBytes, '\0');
  ASSERT_OK(Open());
  WritePages(neighbour_, 2 * kItems);
  ASSERT_OK(store_->FlushPages());
  ASSERT_OK(store_->Commit({.states = {StateOf(neighbour_)}, .dropped_segments = {neighbour_}}));
  for (const SegmentId id : {segment_, neighbour_}) WritePages(id, kItems);
  ASSERT_OK(store_->FlushPages());
  for (const SegmentId id : {segment_, neighbour_}) {
    for (uint64_t page = 0; page < kItems; ++page) {
      if (page % 7 == 6) continue;
      ASSERT_OK(store_->WritePage(id, PageNo(page), {Lsn(kItems + page % 7 / 5), zeros}));
    }
    ASSERT_OK(store_->FlushPages());
    ASSERT_OK(CollectLog(id, kItems, Lsn(kItems)));
  }
  ASSERT_OK(Open());
  ExpectLessThan(1);
  for (const SegmentId id : {segment_, neighbour_}) {
    for (uint64_t page = 0; page < kItems; ++page)
      EXPECT_TRUE(Page(id, page) == (page % 7 < 5 ? zeros : BytesOf(id, page))) << page;
  }
  EXPECT_EQ(Page(neighbour_, kItems), "");
}

TEST_F(SpaceReclaimerTest, AVacuumAlsoGivesBackThePagesThatItHasReplaced) {
  constexpr uint64_t kKept = kItems * 5 / 8;
  ASSERT_OK(Open());
  // No erased page lies in the table of the replaced ones.
  WritePages(segment_, kKept);
  ASSERT_OK(store_->FlushPages());
  for (uint64_t page = kKept; page < kItems; ++page)
    ASSERT_OK(
        store_->WritePage(segment_, PageNo(page), {Lsn(kItems), std::string(kItemBytes, '\0')}));
  ASSERT_NO_FATAL_FAILURE(Replace(segment_, kKept, BytesOf(neighbour_, 0)));
  ExpectLessThan(0.75);
  EXPECT_TRUE(Page(segment_, 7) == BytesOf(neighbour_, 0));
}

TEST_F(SpaceReclaimerTest, OnADiskThatFillsReplacedVersionsDoNotWaitForACompaction) {
  free_bytes_ = options_.disk_reserve_bytes + 16 * kPartBytes;
  ASSERT_OK(Open());
  WritePages(segment_, kItems);
  ASSERT_OK(store_->FlushPages());
  ASSERT_NO_FATAL_FAILURE(Replace(segment_, kItems, BytesOf(neighbour_, 0)));
  ExpectLessThan(1.1);
  EXPECT_TRUE(Page(segment_, 7) == BytesOf(neighbour_, 0));
}

}  // namespace
}  // namespace sextant::storage

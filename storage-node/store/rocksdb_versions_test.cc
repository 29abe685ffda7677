// Which page versions the RocksDB store relies on, which it drops, and how it reads many.
#include <gtest/gtest.h>

#include <atomic>

#include "rocksdb/file_system.h"
#include "storage-node/segment/read_back.h"
#include "storage-node/store/parallel_reads.h"
#include "storage-node/store/rocksdb_options.h"
#include "tests/support/await.h"
#include "tests/support/rocksdb_store_testing.h"
#include "tests/support/status_matchers.h"

namespace sextant::storage {
namespace {

void ZeroBytes(const fs::path& path, uint64_t offset, size_t count) {
  std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
  file.seekp(static_cast<std::streamoff>(offset)) << std::string(count, '\0');
}

// The disk lacks a sector of each table. Only a direct read shows that.
class ForgetfulDisk final : public rocksdb::FileSystemWrapper {
 public:
  ForgetfulDisk() : FileSystemWrapper(FileSystem::Default()) {}
  const char* Name() const override { return "ForgetfulDisk"; }
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override {
    if (!loses || !options.use_direct_reads)
      return target()->NewRandomAccessFile(path, options, file, debug);
    const std::string on_disk = path + ".disk";
    fs::copy_file(path, on_disk, fs::copy_options::overwrite_existing);
    ZeroBytes(on_disk, 0, 512);
    return target()->NewRandomAccessFile(on_disk, {}, file, debug);
  }

  std::atomic<bool> loses = false;
};

class RocksDbVersionsTest : public RocksDbStoreTest {
 protected:
  static constexpr uint64_t kFirst = 300, kEnd = 400;

  void SetUp() override {
    env_ = rocksdb::NewCompositeEnv(disk_);
    options_.env = env_.get();
    options_.free_bytes = [] { return uint64_t{1} << 40; };
    ASSERT_OK(Open());
    ASSERT_OK(Promise(1));
  }
  static page::PageImage Version(uint64_t page, uint64_t lsn) {
    Prng prng(page * 1000 + lsn);
    return {Lsn(lsn), Noise(&prng, 600)};
  }
  // One table gets these versions of all pages.
  void Flush(uint64_t first_lsn, uint64_t count = 1) {
    for (uint64_t page = kFirst; page < kEnd; ++page) {
      for (uint64_t lsn = first_lsn; lsn < first_lsn + count; ++lsn)
        ASSERT_OK(store_->WritePage(segment_, PageNo(page), Version(page, lsn)));
    }
    ASSERT_OK(store_->FlushPages());
  }
  void Release(uint64_t lsn) {
    ASSERT_OK(
        store_->DropOlderVersions(segment_, std::vector<PageVersion>{{PageNo(kFirst), Lsn(lsn)}}));
  }
  void Compact() {
    const uint64_t before = Files(".sst").size();
    for (int i = 0; i < kMergedPageTables; ++i) Flush(900);
    ASSERT_TRUE(sextant::testing::Await([&] { return Files(".sst").size() < before + 6; }));
  }
  // Zero means that there is no version, and -1 that it is damaged.
  static int64_t LsnOf(const FoundPage& found) {
    return found.ok() ? static_cast<int64_t>(found->value_or(page::PageImage()).lsn.value()) : -1;
  }
  int64_t LsnAt(uint64_t at, uint64_t page = kFirst + 7) {
    return LsnOf(store_->ReadPage(segment_, PageNo(page), Lsn(at)));
  }
  void ExpectVersionOrLoss(int64_t lsn) {
    // A segment whose tables were given up has no log start, and copies all pages again.
    if (store_->LoadStates()->front().log_start == Lsn()) return;
    std::vector<PageNo> pages;
    for (uint64_t page = kFirst; page < kEnd; ++page) pages.emplace_back(page);
    const std::vector<FoundPage> walked = store_->ReadPages(segment_, pages, Lsn(lsn));
    for (uint64_t page = kFirst; page < kEnd; ++page) {
      for (const int64_t found : {LsnAt(lsn, page), LsnOf(walked[page - kFirst])})
        ASSERT_TRUE(found == lsn || found == -1) << "page " << page << " at lsn " << found;
    }
  }

  const std::shared_ptr<ForgetfulDisk> disk_ = std::make_shared<ForgetfulDisk>();
};

TEST_F(RocksDbVersionsTest, AFlushThatOnlyTheKernelHasFailsEveryReadBackUntilTheNextStart) {
  const PageVersion version{PageNo(kFirst), Lsn(5)};
  disk_->loses = true;
  Flush(5);
  disk_->loses = false;
  Flush(6);
  EXPECT_EQ(LsnAt(5, kFirst), 5);
  EXPECT_TRUE(absl::IsDataLoss(ReadBackPage(store_.get(), segment_, version, version.lsn)));
  EXPECT_TRUE(store_->IsMendedByOpening());
  EXPECT_OK(Append(1, "commits go on"));
  ASSERT_OK(Open());
  EXPECT_OK(ReadBackPage(store_.get(), segment_, version, version.lsn));
}

TEST_F(RocksDbVersionsTest, ARunThatOnlyTheKernelHasDoesNotCount) {
  for (const bool loses : {true, false}) {
    disk_->loses = loses;
    const std::unique_ptr<PageRun> run = store_->BeginPageRun(segment_);
    ASSERT_OK(run->Add(PageNo(kFirst), Version(kFirst, 5)));
    EXPECT_EQ(run->Finish().code(), loses ? absl::StatusCode::kCancelled : absl::StatusCode::kOk);
    EXPECT_EQ(LsnAt(5, kFirst), loses ? 0 : 5);
  }
}

TEST_F(RocksDbVersionsTest, ACompactionDropsOnlyWhatTheLogStartAndTheSegmentHaveReleased) {
  Flush(1, 5);
  ASSERT_OK(Promise(1, "node", Lsn(3)));
  Compact();
  EXPECT_EQ(LsnAt(2), 2);
  Release(5);
  Compact();
  EXPECT_EQ(LsnAt(2), 0);
  for (const int lsn : {3, 4, 5}) EXPECT_EQ(LsnAt(lsn), lsn);
}

TEST_F(RocksDbVersionsTest, AVersionOfADroppedSegmentReplacesNothing) {
  Flush(7);
  ASSERT_OK(store_->Commit({.dropped_segments = {segment_}}));
  Flush(2, 2);
  ASSERT_OK(Promise(1, "node", Lsn(9)));
  Release(9);
  Compact();
  EXPECT_EQ(LsnAt(9), 3);
  EXPECT_EQ(LsnAt(2), 0);
}

TEST_F(RocksDbVersionsTest, EachVersionIsFoundAcrossThePartitionsOfIndexAndFilter) {
  for (uint64_t page = 0; page < 20'000; ++page) {
    for (const uint64_t lsn : {2, 4, 6})
      ASSERT_OK(store_->WritePage(segment_, PageNo(page), Version(page, lsn)));
  }
  ASSERT_OK(store_->FlushPages());
  for (uint64_t page = 0; page < 20'000; ++page) {
    for (const int at : {3, 4, 7}) ASSERT_EQ(LsnAt(at, page), at / 2 * 2) << page;
  }
}

// The end of a table has its filter, its index, its properties and its footer.
TEST_F(RocksDbVersionsTest, NoOlderVersionAnswersForADamagedOrSalvagedOne) {
  Flush(1);
  Flush(2, 3);
  const fs::path newer = std::ranges::max(Files(".sst"));
  ASSERT_OK(Promise(1, "node", Lsn(3)));
  Release(3);
  store_.reset();
  const uint64_t size = fs::file_size(newer);
  const std::string intact = parent_ + "/intact";
  fs::copy(options_.directory, intact, fs::copy_options::recursive);
  for (uint64_t before_end = 8; before_end < size; before_end += 200 + before_end / 4) {
    SCOPED_TRACE(before_end);
    ZeroBytes(newer, size - before_end, 8);
    for (int start = 0; start < 2; ++start) {
      ASSERT_OK(Open());
      ASSERT_NO_FATAL_FAILURE(ExpectVersionOrLoss(3));
      for (const FileCheck& check : store_->PlanFileChecks()) check();
    }
    store_.reset();
    fs::remove_all(options_.directory);
    fs::copy(intact, options_.directory, fs::copy_options::recursive);
  }
}

TEST(ParallelReadsTest, ReadsThatSleepAreUnderWayTogether) {
  ParallelReads reads;
  std::atomic<int> waiting = 0;
  std::vector<int> calls(100);
  reads.Run(calls.size(), [&](size_t index) {
    ++calls[index];
    // The thread blocks between two polls, as it does for a disk.
    int polls = 0;
    EXPECT_TRUE(sextant::testing::Await([&] { return ++polls > 1; }));
    if (index < 90) return;
    ++waiting;
    EXPECT_TRUE(sextant::testing::Await([&] { return waiting == 10; }));
  });
  EXPECT_EQ(calls, std::vector<int>(100, 1));
}

}  // namespace
}  // namespace sextant::storage

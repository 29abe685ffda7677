// Runs of new pages, which RocksDB takes as finished tables.
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>

#include "storage-node/store/rocksdb_options.h"
#include "tests/support/live_folder.h"
#include "tests/support/rocksdb_store_testing.h"

namespace sextant::storage {
namespace {

class RocksDbPageRunTest : public RocksDbStoreTest {
 protected:
  static constexpr uint64_t kFirstPage = 300, kPagesOfRun = 40;

  void SetUp() override {
    options_.free_bytes = [this] { return free_bytes_.load(); };
    ASSERT_TRUE(Open().ok());
    ASSERT_TRUE(Promise(1).ok());
  }
  void TearDown() override { store_.reset(); }

  static page::PageImage ImageOf(uint64_t page, uint64_t lsn) {
    Prng prng(page + lsn);
    return {Lsn(lsn), Text("page ", page, ".", Noise(&prng, 4000))};
  }
  std::unique_ptr<PageRun> FilledRun(uint64_t lsn) {
    std::unique_ptr<PageRun> run = store_->BeginPageRun(segment_);
    for (uint64_t page = kFirstPage; page < kFirstPage + kPagesOfRun; ++page) {
      EXPECT_TRUE(run->Add(PageNo(page), ImageOf(page, lsn)).ok());
    }
    return run;
  }
  // How many of the run's pages have that version as their newest one.
  uint64_t PagesAt(uint64_t lsn) {
    uint64_t count = 0;
    for (uint64_t page = kFirstPage; page < kFirstPage + kPagesOfRun; ++page) {
      const FoundPage found = store_->ReadPage(segment_, PageNo(page), Lsn(1000));
      count += found.ok() && found->has_value() && (*found)->bytes == ImageOf(page, lsn).bytes;
    }
    return count;
  }
  std::string Draft() const { return options_.directory + "/rocksdb/pages.draft"; }

  std::atomic<uint64_t> free_bytes_ = 1ull << 40;
};

TEST_F(RocksDbPageRunTest, AFinishedRunSurvivesACrash) {
  ASSERT_TRUE(FilledRun(5)->Finish().ok());
  ASSERT_TRUE(store_->FlushPages().ok());
  const std::string copy = parent_ + "/crash";
  testing::CopyLiveFolder(options_.directory, copy);
  store_.reset();
  options_.directory = copy;
  ASSERT_TRUE(Open().ok());
  EXPECT_EQ(PagesAt(5), kPagesOfRun);
}

TEST_F(RocksDbPageRunTest, CollectionAndARebuildHaveARunEachAndAStartDeletesBothDrafts) {
  std::unique_ptr<PageRun> first = FilledRun(5), second = FilledRun(6);
  EXPECT_EQ(store_->BeginPageRun(segment_), nullptr);
  const std::string copy = parent_ + "/crash";
  testing::CopyLiveFolder(options_.directory, copy);
  ASSERT_TRUE(first->Finish().ok());
  first.reset();
  EXPECT_EQ(PagesAt(5), kPagesOfRun);
  EXPECT_NE(store_->BeginPageRun(segment_), nullptr);
  ASSERT_TRUE(second->Finish().ok());
  second.reset();
  EXPECT_EQ(PagesAt(6), kPagesOfRun);

  store_.reset();
  options_.directory = copy;
  ASSERT_TRUE(fs::exists(Draft() + "2"));
  ASSERT_TRUE(Open().ok());
  EXPECT_FALSE(fs::exists(Draft()) || fs::exists(Draft() + "2"));
}

TEST_F(RocksDbPageRunTest, ARunThatIsGivenUpLeavesNothing) {
  FilledRun(5).reset();
  EXPECT_FALSE(fs::exists(Draft()));
  EXPECT_EQ(PagesAt(5), 0u);
}

TEST_F(RocksDbPageRunTest, ADraftThatACrashLeftAsASecondNameIsNotOverwritten) {
  ASSERT_TRUE(FilledRun(5)->Finish().ok());
  const fs::path table =
      std::ranges::max(Files(".sst"), {}, [](const fs::path& path) { return fs::file_size(path); });
  fs::create_hard_link(table, Draft());
  FilledRun(6).reset();
  ASSERT_TRUE(Open().ok());
  EXPECT_EQ(PagesAt(5), kPagesOfRun);
}

TEST_F(RocksDbPageRunTest, ADropEndsARunAndHidesNoLaterOne) {
  ASSERT_TRUE(FilledRun(4)->Finish().ok());
  std::unique_ptr<PageRun> overtaken = FilledRun(5);
  ASSERT_TRUE(store_->Commit({.dropped_segments = {segment_}}).ok());
  ASSERT_TRUE(Promise(2).ok());
  EXPECT_TRUE(absl::IsNotFound(overtaken->Finish()));
  overtaken.reset();
  EXPECT_EQ(PagesAt(4) + PagesAt(5), 0u);
  ASSERT_TRUE(FilledRun(3)->Finish().ok());
  EXPECT_EQ(PagesAt(3), kPagesOfRun);
  ASSERT_TRUE(Open().ok());
  EXPECT_EQ(PagesAt(3), kPagesOfRun);
}

TEST_F(RocksDbPageRunTest, ItsVersionsAreReplacedAndDroppedLikeOthers) {
  const PageNo page(kFirstPage + 7);
  ASSERT_TRUE(store_->WritePage(segment_, page, ImageOf(page.value(), 9)).ok());
  ASSERT_TRUE(FilledRun(5)->Finish().ok());
  EXPECT_EQ(PagesAt(9), 1u);
  EXPECT_EQ(store_->ReadPage(segment_, page, Lsn(8)).value().value().lsn, Lsn(5));
  ASSERT_TRUE(store_->DropPageVersions(segment_, page, Lsn(9)).ok());
  EXPECT_FALSE(store_->ReadPage(segment_, page, Lsn(8)).value().has_value());
}

TEST_F(RocksDbPageRunTest, DamageToOneVersionIsDamageToOne) {
  ASSERT_TRUE(FilledRun(5)->Finish().ok());
  store_.reset();
  ASSERT_TRUE(Damage(Files(".sst"), Text("page ", kFirstPage + 20, ".")));
  ASSERT_TRUE(Open().ok());
  EXPECT_TRUE(
      absl::IsDataLoss(store_->ReadPage(segment_, PageNo(kFirstPage + 20), Lsn(5)).status()));
  EXPECT_EQ(PagesAt(5), kPagesOfRun - 1);
}

TEST_F(RocksDbPageRunTest, DamageThatARunMeetsIsRepairedByTheNextStart) {
  ASSERT_TRUE(FilledRun(5)->Finish().ok());
  store_.reset();
  ASSERT_TRUE(Damage(Files(".sst"), Text("page ", kFirstPage, ".")));
  ASSERT_TRUE(Open().ok());
  ASSERT_TRUE(absl::IsDataLoss(FilledRun(6)->Finish()));
  ASSERT_TRUE(Open().ok());
  EXPECT_TRUE(FilledRun(6)->Finish().ok());
}

TEST_F(RocksDbPageRunTest, ARunNeedsNoHardLinks) {
  struct WithoutLinks : rocksdb::FileSystemWrapper {
    WithoutLinks() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}
    const char* Name() const override { return "WithoutLinks"; }
    rocksdb::IOStatus LinkFile(const std::string&, const std::string& target,
                               const rocksdb::IOOptions&, rocksdb::IODebugContext*) override {
      return rocksdb::IOStatus::IOError("while link file to " + target, "Operation not permitted");
    }
  };
  env_ = rocksdb::NewCompositeEnv(std::make_shared<WithoutLinks>());
  options_.env = env_.get();
  ASSERT_TRUE(Open().ok());
  ASSERT_TRUE(FilledRun(5)->Finish().ok());
  EXPECT_EQ(PagesAt(5), kPagesOfRun);
  EXPECT_FALSE(fs::exists(Draft()));
}

TEST_F(RocksDbPageRunTest, AShortDiskGetsNoRun) {
  free_bytes_ = 500 << 20;
  EXPECT_EQ(store_->BeginPageRun(segment_), nullptr);
}

}  // namespace
}  // namespace sextant::storage

// PageFile alone: its limits, and a disk that fails. The cache's models test what it may hold.
#include "compute-node/pages/page_file.h"

#include <fcntl.h>

#include <memory>
#include <string>

#include "common/run/outcome.h"
#include "compute-node/pages/page_cache_testing.h"
#include "gtest/gtest.h"
#include "tests/support/await.h"
#include "tests/support/temporary_folder.h"

namespace sextant::compute {
namespace {

class PageFileTest : public ::testing::Test {
 protected:
  static PageRef ImageOf(uint64_t page) {
    return std::make_shared<const page::PageImage>(
        page::PageImage{Lsn(10 + page), std::string(512, static_cast<char>('a' + page))});
  }
  void Open(const PageFileOptions& options, int access = O_RDWR) {
    file_ = std::make_unique<PageFile>(*file::File::Open(path_, access | O_CREAT), options);
  }
  // Returns when the page is written, or that has failed.
  void Write(uint64_t page) {
    const auto tries = [this] { return file_->counters().writes + file_->counters().errors; };
    const uint64_t before = tries();
    file_->Put(PageNo(page), ImageOf(page));
    ASSERT_TRUE(sextant::testing::Await([&] { return tries() > before; }));
  }
  PageRef Load(uint64_t page, uint64_t at = 100) {
    const run::Outcome<PageRef> loaded;
    const auto done = [loaded](PageRef image) { loaded.Set(std::move(image)); };
    return file_->Load(PageNo(page), Lsn(at), done) ? loaded.Take() : nullptr;
  }
  file::File Raw() const { return *file::File::Open(path_, O_RDWR); }

  sextant::testing::TemporaryFolder folder_;
  const std::string path_ = folder_.path() + "/pages";
  std::unique_ptr<PageFile> file_;
};

TEST_F(PageFileTest, HasAVersionFromItsLsnUntilItIsForgotten) {
  Open(FileOf(4));
  Write(1);
  Write(2);
  EXPECT_EQ(Load(1, /*at=*/10), nullptr);
  ASSERT_EQ(LsnOf(Load(1, /*at=*/11)), 11u);
  EXPECT_EQ(Load(1)->bytes, ImageOf(1)->bytes);
  file_->Forget(PageNo(1));
  EXPECT_EQ(Load(1), nullptr);
  EXPECT_EQ(file_->counters().bytes, 512u);
  file_->Clear();
  EXPECT_EQ(Load(2), nullptr);
  EXPECT_EQ(file_->counters().bytes, 0u);
}

TEST_F(PageFileTest, KeepsItsSizeAndThePagesThatAreRead) {
  Open(FileOf(4));
  for (uint64_t page = 0; page < 20; ++page) {
    Write(page);
    ASSERT_EQ(LsnOf(Load(0)), 10u) << page;
  }
  EXPECT_EQ(*Raw().Size(), 4 * 512u);
  EXPECT_EQ(Load(1), nullptr);
  EXPECT_EQ(Load(19)->bytes, ImageOf(19)->bytes);
}

TEST_F(PageFileTest, ADamagedOrMissingPageIsAMiss) {
  Open(FileOf(4));
  for (uint64_t page = 0; page < 3; ++page) Write(page);
  ASSERT_TRUE(Raw().WriteAt(100, "x").ok());
  ASSERT_TRUE(Raw().Truncate(2 * 512 + 7).ok());
  for (const uint64_t page : {0, 2}) {
    EXPECT_EQ(file_->Get(PageNo(page), Lsn(100)), nullptr);
    EXPECT_EQ(Load(page), nullptr);
  }
  EXPECT_EQ(file_->counters().errors, 2u);
  EXPECT_EQ(LsnOf(Load(1)), 11u);
  Write(0);
  EXPECT_EQ(Load(0)->bytes, ImageOf(0)->bytes);
}

TEST_F(PageFileTest, APageThatCannotBeWrittenIsDropped) {
  Open(FileOf(4), O_RDONLY);
  for (uint64_t page = 0; page < 9; ++page) Write(page);
  EXPECT_EQ(Load(8), nullptr);
  EXPECT_EQ(file_->counters().errors, 9u);
  EXPECT_EQ(file_->counters().bytes, 0u);
}

TEST_F(PageFileTest, WhatWaitsForTheDiskIsBounded) {
  Open({.bytes = 1 << 30, .batch_pages = SIZE_MAX});
  constexpr uint64_t kFit = (4 << 20) / 512;
  for (uint64_t page = 0; page <= kFit; ++page) file_->Put(PageNo(page), ImageOf(0));
  EXPECT_NE(file_->Get(PageNo(kFit - 1), Lsn(100)), nullptr);
  EXPECT_EQ(file_->Get(PageNo(kFit), Lsn(100)), nullptr);
}

TEST_F(PageFileTest, LoadsNothingAfterItHasStopped) {
  Open(FileOf(4));
  Write(1);
  file_->Stop();
  EXPECT_FALSE(file_->Load(PageNo(1), Lsn(100), [](const PageRef&) {}));
}

TEST(PageCacheWithFile, DoesWithoutAFileThatCannotBeCreated) {
  PageCache cache(1, 1, 0, {.bytes = 1 << 20, .folder = "/dev/null/none"});
  ASSERT_TRUE(cache.InsertRead(kPage, std::make_shared<const page::PageImage>(), Lsn(1)).ok());
  EXPECT_EQ(cache.Get(kPage, Lsn(1)), nullptr);
}

}  // namespace
}  // namespace sextant::compute

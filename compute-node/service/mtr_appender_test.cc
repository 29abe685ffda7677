// MtrAppender on pages that are not cached: how they are fetched, and who waits for them.
#include "compute-node/volume/mtr_appender.h"

#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "common/run/outcome.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/embedded/embedded_cluster.h"
#include "tests/support/embedded/embedded_testing.h"
#include "tests/support/status_matchers.h"

namespace sextant::compute {
namespace {

class MtrAppenderTest : public ::testing::Test {
 protected:
  using Results = std::vector<absl::StatusOr<Lsn>>;

  void Start(uint64_t cache_bytes) {
    embedded::EmbeddedOptions options;
    options.geometry = {.page_bytes = 4096, .pages_per_pg = 1024, .pg_count = 1};
    options.adjust_writer = [cache_bytes](WriterVolumeOptions* writer) {
      writer->page_cache_bytes = cache_bytes;
    };
    cluster_ = *embedded::EmbeddedCluster::Create(std::move(options));
    ASSERT_OK(cluster_->StartNodes());
    ASSERT_OK(cluster_->StartWriter(embedded::kLong));
  }
  WriterVolume& volume() { return cluster_->writer(); }
  void SetAllConnected(bool is_connected) {
    for (const auto& member : embedded::EmbeddedCluster::Members()) {
      cluster_->SetConnected(member.node, is_connected);
    }
  }

  static void AddWrite(page::EditBatch* batch, uint64_t page, uint32_t offset, const char* text) {
    batch->AddEdit(PageNo(page), std::nullopt, /*is_image=*/false);
    batch->AddRange(offset, text);
  }
  // One mini-transaction for each page.
  static page::EditBatch WritesOf(const std::vector<uint64_t>& pages, const char* text) {
    page::EditBatch batch;
    for (const uint64_t page : pages) {
      batch.AddMtr(page, /*timeout_ms=*/0);
      AddWrite(&batch, page, 0, text);
    }
    return batch;
  }
  run::Outcome<Results> Begin(page::EditBatch batch) {
    const run::Outcome<Results> all;
    const size_t count = batch.mtrs().size();
    MtrAppender(&volume(), &cluster_->write_lock())
        .AppendAll(std::make_shared<const page::EditBatch>(std::move(batch)), embedded::kLong,
                   [all, count, results = Results()](auto more) mutable {
                     results.insert(results.end(), more.begin(), more.end());
                     if (results.size() == count) all.Set(results);
                   });
    return all;
  }
  void ExpectAppended(const Results& results) {
    Lsn last;
    for (const absl::StatusOr<Lsn>& lsn : results) {
      ASSERT_OK(lsn.status());
      EXPECT_GT(*lsn, std::exchange(last, *lsn));
    }
    ASSERT_OK(volume().Drain(embedded::kLong));
  }
  std::string Read(uint64_t page, size_t size) {
    const auto view = volume().OpenView(volume().head());
    return (*volume().ReadPage(**view, PageNo(page)))->bytes.substr(0, size);
  }

  std::unique_ptr<embedded::EmbeddedCluster> cluster_;
};

TEST_F(MtrAppenderTest, TheMissingPagesOfABatchShareOneFetch) {
  Start(/*cache_bytes=*/64 << 20);
  std::vector<uint64_t> pages;
  for (uint64_t page = 0; page < 100; ++page) pages.push_back(page);
  ExpectAppended(Begin(WritesOf(pages, "new")).Take());
  EXPECT_EQ(volume().fetch_counters().fetches, 1u);
  EXPECT_EQ(Read(99, 3), "new");
}

TEST_F(MtrAppenderTest, AMissHoldsNeitherTheLockNorWhatCameBeforeIt) {
  Start(/*cache_bytes=*/64 << 20);
  ExpectAppended(Begin(WritesOf({1}, "old")).Take());
  const Lsn before = volume().head();
  SetAllConnected(false);
  const run::Outcome<Results> waiting = Begin(WritesOf({1, 2, 1}, "new"));
  EXPECT_OK(cluster_->write_lock().AcquireBlocking(embedded::kLong).status());
  EXPECT_EQ(volume().head(), before.Next());
  SetAllConnected(true);
  const Results results = waiting.Take();
  ASSERT_OK(results[1].status());
  EXPECT_EQ(*results[1], before + 2);
  EXPECT_EQ(results[2], results[1]) << "the third changes nothing";
}

TEST_F(MtrAppenderTest, AMiniTransactionMayHaveMorePagesThanTheCache) {
  Start(/*cache_bytes=*/128 << 10);
  page::EditBatch batch;
  batch.AddMtr(0, /*timeout_ms=*/0);
  for (uint64_t page = 0; page < 500; ++page) AddWrite(&batch, page, 0, "all");
  ExpectAppended(Begin(std::move(batch)).Take());
  EXPECT_EQ(Read(0, 3) + Read(499, 3), "allall");
}

// Without a cache, a page is evicted between its fetch and the lock, also after another append.
TEST_F(MtrAppenderTest, AFetchedPageThatAnotherAppendChangesIsFetchedAgain) {
  Start(/*cache_bytes=*/1);
  absl::StatusOr<WriteLock::Guard> guard = cluster_->write_lock().AcquireBlocking(embedded::kLong);
  page::EditBatch batch;
  batch.AddMtr(0, /*timeout_ms=*/0);
  batch.AddEdit(PageNo(1), /*base_lsn=*/Lsn(), /*is_image=*/false);  // only checks the version
  const run::Outcome<Results> check = Begin(std::move(batch));
  while (cluster_->write_lock().waiting() == 0) std::this_thread::yield();

  const PageRef zeros = *volume().ReadPage(**volume().OpenView(volume().head()), PageNo(1));
  ASSERT_OK(volume().Append({{PageNo(1), zeros, std::string(4096, 'x')}}).status());
  ASSERT_OK(volume().Drain(embedded::kLong));
  for (uint64_t other = 2; volume().HasHead(PageNo(1)); ++other) Read(2 + other % 1000, 1);
  guard->Release();
  EXPECT_THAT(check.Take()[0], testing::StatusIs(absl::StatusCode::kAborted));
}

}  // namespace
}  // namespace sextant::compute

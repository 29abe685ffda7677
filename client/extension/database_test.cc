// The pages that connections share: the cache, what is fetched ahead, holds.
#include "client/extension/database.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/extension/fake_source_testing.h"
#include "tests/support/await.h"
#include "tests/support/status_matchers.h"

namespace sextant::extension {
namespace {

using ::sextant::testing::Await;
using ::sextant::testing::HasCode;

PageRef Version(uint64_t lsn, uint64_t read_point) {
  return std::make_shared<const client::Page>(client::Page{std::string(100, 'x'), lsn, read_point});
}

TEST(PageCacheTest, AVersionIsRightFromItsLsnToItsReadPoint) {
  PageCache cache(1000);
  cache.Keep(7, Version(20, 40));
  EXPECT_EQ(cache.Find(7, 19), nullptr);
  EXPECT_NE(cache.Find(7, 20), nullptr);
  EXPECT_NE(cache.Find(7, 40), nullptr);
  EXPECT_EQ(cache.Find(7, 41), nullptr);
  EXPECT_EQ(cache.Find(8, 30), nullptr);
}

TEST(PageCacheTest, WhatWasUsedLastStays) {
  PageCache cache(300);
  for (const uint64_t page : {1, 2, 3}) cache.Keep(page, Version(1, 1));
  EXPECT_NE(cache.Find(1, 1), nullptr);
  cache.Keep(4, Version(1, 1));
  EXPECT_NE(cache.Find(1, 1), nullptr);
  EXPECT_EQ(cache.Find(2, 1), nullptr);
  EXPECT_NE(cache.Find(4, 1), nullptr);
}

class DatabaseTest : public ::testing::Test {
 protected:
  DatabaseTest() {
    source_->Commit("CREATE TABLE t(a); INSERT INTO t VALUES(1)");
    source_->Commit("INSERT INTO t VALUES(2)");
  }

  const std::shared_ptr<FakeSource> source_ = std::make_shared<FakeSource>();
  Database database_{source_, {.hold_after = absl::Milliseconds(1)}};
};

TEST_F(DatabaseTest, PagesAreReadOnce) {
  ASSERT_OK(database_.Read(1, 20).status());
  const int reads = source_->reads();
  ASSERT_OK(database_.Read(1, 20).status());
  EXPECT_EQ(source_->reads(), reads);
}

std::vector<PageNo> PagesFrom(uint64_t first, uint64_t count) {
  std::vector<PageNo> pages(count);
  for (PageNo& page : pages) page = PageNo(first++);
  return pages;
}

TEST_F(DatabaseTest, PagesThatWereFetchedAheadAreNotReadAgain) {
  database_.FetchAhead(PagesFrom(1, 8), 20);
  for (uint64_t page = 1; page < 9; ++page) ASSERT_OK(database_.Read(page, 20).status());
  database_.FetchAhead(PagesFrom(1, 8), 20);  // all there
  EXPECT_EQ(source_->reads(), 0);
  EXPECT_EQ(source_->ranges(), 1);
}

TEST_F(DatabaseTest, NoFetchIsUnderWayOrBeginsAfterAStop) {
  for (const uint64_t first : {1, 1001, 2001}) database_.FetchAhead(PagesFrom(first, 1000), 20);
  database_.StopFetchingAhead(Instant::Max());
  EXPECT_EQ(source_->ranges(), 3);
  database_.FetchAhead(PagesFrom(3001, 8), 20);
  ASSERT_OK(database_.Read(3001, 20).status());
  EXPECT_EQ(source_->ranges(), 3);
}

TEST_F(DatabaseTest, ANodeThatLagsTakesNobodyBack) {
  source_->Show(10);
  run::Thread later([this] {
    Await([this] { return source_->reads() > 2; });
    source_->Show(20);
  });
  const absl::StatusOr<PageRef> newest = database_.ReadNewest(20);
  later.join();
  ASSERT_OK(newest.status());
  EXPECT_EQ((*newest)->read_point, 20);
}

TEST_F(DatabaseTest, TransactionsThatLastAreHeldUntilTheyEnd) {
  database_.holds().Begin(10);
  database_.holds().Begin(10);
  EXPECT_TRUE(Await([this] { return source_->holds() == 1; }));
  source_->ForgetBelow(20);
  EXPECT_OK(database_.Read(1, 10).status());
  database_.holds().End(10);
  EXPECT_EQ(source_->holds(), 1);
  database_.holds().End(10);
  EXPECT_TRUE(Await([this] { return source_->holds() == 0; }));
  EXPECT_THAT(database_.Read(0, 10).status(), HasCode(absl::StatusCode::kOutOfRange));
}

}  // namespace
}  // namespace sextant::extension

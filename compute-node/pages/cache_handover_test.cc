// Which pages a cache keeps: during a scan, for the writer, and at a change of role.
#include "compute-node/pages/cache_handover.h"

#include "compute-node/pages/page_cache_testing.h"
#include "gtest/gtest.h"

namespace sextant::compute {
namespace {

constexpr uint64_t kTenPages = uint64_t{10} * (512 + 192);
constexpr Lsn kReadAt{50};

void FetchInto(PageCache* cache, uint64_t first, uint64_t end, PageUse use) {
  cache->Advance(kReadAt, kReadAt);
  for (PageNo page(first); page < PageNo(end); page = page.Next()) {
    const auto image =
        std::make_shared<page::PageImage>(page::PageImage{Lsn(1), std::string(512, 'x')});
    ASSERT_TRUE(cache->InsertRead(page, image, kReadAt, use).ok());
    if (use != PageUse::kWarming) cache->Get(page, kReadAt);
  }
}

int CountHeld(const PageCache& cache, uint64_t first, uint64_t end) {
  int held = 0;
  for (uint64_t page = first; page < end; ++page)
    held += cache.Peek(PageNo(page), kReadAt) != nullptr;
  return held;
}

TEST(ScannedPages, LeaveBeforeOthers) {
  for (const auto& [use, kept] : {std::pair(PageUse::kScan, 8), {PageUse::kOrdinary, 0}}) {
    PageCache cache(kTenPages, 1);
    FetchInto(&cache, 0, 8, PageUse::kOrdinary);
    FetchInto(&cache, 100, 200, use);
    EXPECT_EQ(CountHeld(cache, 0, 8), kept);
  }
}

TEST(ScannedPages, StayIfASmallTableIsScannedAgain) {
  PageCache cache(kTenPages, 1);
  FetchInto(&cache, 0, 10, PageUse::kOrdinary);
  for (int scans = 0; scans < 4; ++scans) FetchInto(&cache, 100, 105, PageUse::kScan);
  EXPECT_EQ(CountHeld(cache, 100, 105), 5);
}

TEST(HotPages, ReplaceOnlyThoseThatTheWriterListsNoMore) {
  using enum PageCache::Offered;
  PageCache cache(kTenPages, 1);
  FetchInto(&cache, 0, 9, PageUse::kOrdinary);
  EXPECT_EQ(cache.Offer(PageNo(100), 1), kFits);
  FetchInto(&cache, 100, 101, PageUse::kWarming);
  EXPECT_EQ(cache.Offer(PageNo(100), 2), kHeld);
  // Each of the next pages is offered in the round of its turn.
  EXPECT_EQ(cache.Offer(PageNo(131), 3), kNoRoom);
  EXPECT_EQ(cache.Offer(PageNo(132), 4), kReplaces);
  FetchInto(&cache, 132, 133, PageUse::kWarming);
  FetchInto(&cache, 9, 10, PageUse::kOrdinary);
  EXPECT_EQ(CountHeld(cache, 0, 10), 10);
  EXPECT_EQ(cache.Offer(PageNo(137), 9), kNoRoom);
}

TEST(HotPages, ReplaceOthersIfTheyStayListedButRarelyIfTheyAreListedOnce) {
  PageCache cache(kTenPages, 1);
  FetchInto(&cache, 0, 10, PageUse::kWarming);
  const auto replaces = [&](uint64_t page, uint32_t round) {
    return cache.Offer(PageNo(page), round) == PageCache::Offered::kReplaces;
  };
  int fleeting = 0;
  for (uint64_t page = 1000; page < 1640; ++page) fleeting += replaces(page, 2);
  EXPECT_EQ(fleeting, 10);
  for (uint64_t page = 100; page < 200; ++page) {
    int turns = 0;
    for (uint32_t round = 2; round < 66; ++round) turns += replaces(page, round);
    EXPECT_EQ(turns, 1) << "page " << page;
  }
}

TEST(CacheHandover, ThePageFileAnswersOnlyForPagesThatAreKnownToBeUnchanged) {
  const absl::flat_hash_set<PageNo> changed = {PageNo(1)};
  for (const bool is_known : {true, false}) {
    PageFileOptions file = FileOf(100);
    file.batch_pages = 32;
    PageCache former(kTenPages, 1, 0, file);
    FetchInto(&former, 0, 14, PageUse::kWarming);
    former.StopLoads();
    PageCache cache(kTenPages, 1, 0, file, &former);
    cache.Begin(kReadAt);
    EXPECT_EQ(LsnOf(cache.Get(PageNo(0), kReadAt)), kMiss);
    cache.ResumeFile(is_known ? &changed : nullptr);
    EXPECT_EQ(LsnOf(cache.Get(PageNo(0), kReadAt)), is_known ? 1 : kMiss);
    EXPECT_EQ(LsnOf(cache.Get(PageNo(1), kReadAt)), kMiss);
  }
}

TEST(CacheHandover, HeadsAreKeptOnlyWithoutDoubt) {
  const CacheHandover reader{nullptr, VolumeId(1), VolumeEpoch(3), kReadAt};
  RecoveredVolume recovered;
  recovered.descriptor.volume = reader.volume;
  recovered.epoch = VolumeEpoch(5);
  recovered.truncations = {{VolumeEpoch(3), Lsn(10), Lsn(20)}, {VolumeEpoch(4), kReadAt, Lsn(90)}};
  EXPECT_TRUE(IsOfThisHistory(reader, {}, recovered));
  EXPECT_FALSE(IsOfThisHistory(reader, {.takes_region = true}, recovered));
  EXPECT_FALSE(IsOfThisHistory(reader, {.lost = {"az1-a"}}, recovered));
  EXPECT_FALSE(IsOfThisHistory(reader, {.accepts_loss_after = kReadAt}, recovered));
  EXPECT_FALSE(IsOfThisHistory({nullptr, VolumeId(2), reader.epoch, kReadAt}, {}, recovered));
  EXPECT_FALSE(
      IsOfThisHistory({nullptr, reader.volume, reader.epoch, std::nullopt}, {}, recovered));
  EXPECT_FALSE(
      IsOfThisHistory({nullptr, reader.volume, reader.epoch, kReadAt.Next()}, {}, recovered));
}

}  // namespace
}  // namespace sextant::compute

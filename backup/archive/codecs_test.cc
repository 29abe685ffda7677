// What an archive's objects hold comes back as it was, and nothing that is damaged comes back at
// all.
#include <gmock/gmock.h>

#include "backup/archive/log_run.h"
#include "backup/archive/object_names.h"
#include "backup/archive/page_index.h"
#include "backup/archive/setting.h"
#include "tests/support/status_matchers.h"

namespace sextant::backup {
namespace {

using testing::StatusIs;

constexpr VolumeId kVolume{7};

// Commits of two records each, from LSN 11 on.
LogRun SomeRun(int commits) {
  LogRun run;
  for (int i = 0; i < commits; ++i) {
    for (int j = 0; j < 2; ++j) {
      const Lsn lsn(static_cast<uint64_t>(11 + 2 * i + j));
      run.Append(kVolume,
                 {.lsn = lsn,
                  .prev_volume_lsn = Lsn(lsn.value() - 1),
                  .prev_pg_lsn = Lsn(3),
                  .page = PageNo(static_cast<uint64_t>(j)),
                  .epoch = VolumeEpoch(2),
                  .is_cpl = j == 1},
                 "payload");
    }
  }
  run.times = {{Lsn(12), 1000}, {Lsn(16), 2000}};
  return run;
}

TEST(LogRunTest, ComesBackWithItsCommitsAndTheirTimes) {
  const auto run = DecodeLogRun(EncodeLogRun(SomeRun(3)));
  ASSERT_OK(run);
  std::vector<CommitTime> commits;
  ASSERT_OK(VisitCommits(kVolume, *run, [&](const LoggedCommit& commit) {
    EXPECT_EQ(commit.records.size(), 2u);
    EXPECT_EQ(commit.records[0].payload, "payload");
    commits.push_back({commit.lsn, commit.time.time_us});
    return true;
  }));
  // The second became durable with the third.
  const std::vector<CommitTime> expected = {{Lsn(12), 1000}, {Lsn(14), 2000}, {Lsn(16), 2000}};
  EXPECT_EQ(commits, expected);
}

TEST(LogRunTest, IsRefusedWithAHoleOrOfAnotherVolume) {
  const auto ignore = [](const LoggedCommit&) { return true; };
  LogRun holed = SomeRun(1);
  LogRun later;
  later.Append(kVolume, {.lsn = Lsn(15), .prev_volume_lsn = Lsn(14), .is_cpl = true}, "");
  holed.Append(later);
  EXPECT_THAT(VisitCommits(kVolume, holed, ignore), StatusIs(absl::StatusCode::kDataLoss));
  EXPECT_THAT(VisitCommits(VolumeId(8), SomeRun(1), ignore), StatusIs(absl::StatusCode::kDataLoss));
  const std::string bytes = EncodeLogRun(SomeRun(2));
  for (size_t size = 0; size < bytes.size(); ++size) {
    const auto cut = DecodeLogRun(std::string_view(bytes).substr(0, size));
    if (!cut.ok()) continue;  // within the times
    if (cut->records.size() == SomeRun(1).records.size() || cut->records.empty()) continue;
    EXPECT_THAT(VisitCommits(kVolume, *cut, ignore), StatusIs(absl::StatusCode::kDataLoss)) << size;
  }
}

TEST(PageIndexTest, ComesBackAsItWas) {
  PageIndex index{.page_bytes = 4096, .pages = 1025, .pages_in_chunk = 1024};
  index.chunks = {{"pages/a/00000000", {1, 2}}, {"pages/b/00000001", {3}}};
  const std::string bytes = EncodePageIndex(index);
  const auto read = DecodePageIndex(bytes);
  ASSERT_OK(read);
  EXPECT_EQ(read->chunks, index.chunks);
  EXPECT_EQ(read->PagesIn(0), 1024u);
  EXPECT_EQ(read->PagesIn(1), 1u);
  for (size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(DecodePageIndex(std::string_view(bytes).substr(0, size)).ok()) << size;
  }
  ASSERT_OK(DecodePageIndex(EncodePageIndex({.page_bytes = 4096, .pages_in_chunk = 1024})));
}

TEST(PageIndexTest, ASparseOneKeepsTheNumbersOfItsChunks) {
  const PageIndex index{.page_bytes = 4096,
                        .pages = 3,
                        .pages_in_chunk = 1024,
                        .chunks = {{"pages/a/00000000", {1}, 0}, {"pages/a/00000900", {2}, 900}},
                        .is_sparse = true};
  const std::string bytes = EncodePageIndex(index);
  const auto read = DecodePageIndex(bytes);
  ASSERT_OK(read);
  EXPECT_TRUE(read->is_sparse);
  EXPECT_EQ(read->chunks, index.chunks);
  for (size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(DecodePageIndex(std::string_view(bytes).substr(0, size)).ok()) << size;
  }
}

TEST(ObjectNamesTest, SayWhatTheObjectsAre) {
  const LogChunk chunk{Lsn(10), Lsn(300), VolumeEpoch(4), 1'766'000'000'123'456};
  EXPECT_EQ(ParseName(NameOf(chunk))->log, chunk);
  EXPECT_TRUE(ParseName(DamagedNameOf(chunk))->is_damaged);
  EXPECT_TRUE(ParseName(NameOf(chunk) + ".partial")->is_half);
  const SnapshotId snapshot{Lsn(300), VolumeEpoch(4), 1'766'000'000'123'456, 17};
  EXPECT_EQ(ParseName(PagesName(snapshot, 3))->snapshot, snapshot);
  EXPECT_EQ(ParseName(FolderOf(snapshot) + kIndex)->part, kIndex);
  for (const std::string& other :
       {std::string("proof.db"), std::string("log/1-2-3-4"), NameOf(chunk) + "x",
        FolderOf(snapshot), std::string("2026-12-19T23-42-19Z/manifest.json")}) {
    EXPECT_FALSE(ParseName(other)) << other;
  }
}

TEST(SettingTest, BelongsToOneVolume) {
  const ArchiveSetting setting{"s3://bucket/a b\n", absl::Hours(168), "/keys/ä"};
  const auto page = EncodeSetting(kVolume, setting, 4096);
  ASSERT_OK(page);
  EXPECT_EQ(page->size(), 4096u);
  EXPECT_EQ(*DecodeSetting(kVolume, *page), setting);
  EXPECT_EQ(*DecodeSetting(VolumeId(8), *page), std::nullopt);
  EXPECT_EQ(*DecodeSetting(kVolume, *EncodeSetting(kVolume, std::nullopt, 512)), std::nullopt);
  EXPECT_THAT(DecodeSetting(kVolume, "something else"), StatusIs(absl::StatusCode::kDataLoss));
  EXPECT_THAT(EncodeSetting(kVolume, ArchiveSetting{.to = std::string(600, 'x')}, 512),
              StatusIs(absl::StatusCode::kInvalidArgument));
}

TEST(SettingTest, KeepsTheNewestTimelinesAfterAStop) {
  Lineage lineage{.copy_ids = {5, 6}, .copied_at = VolumeEpoch(3), .place = 9};
  for (uint32_t i = 1; i <= 200; ++i) lineage.timelines.push_back({VolumeEpoch(i), i + 1000});
  const std::string page = *EncodeSetting(kVolume, std::nullopt, 512, lineage);
  EXPECT_EQ(*DecodeSetting(kVolume, page), std::nullopt);
  const Lineage read = DecodeLineage(kVolume, page);
  ASSERT_GT(read.timelines.size(), 40u);
  lineage.timelines.erase(lineage.timelines.begin(),
                          lineage.timelines.end() - std::ssize(read.timelines));
  EXPECT_EQ(read, lineage);
  EXPECT_EQ(DecodeLineage(VolumeId(8), page), Lineage());
}

TEST(SettingTest, CountsOnlyCopiesThatWereNotAccepted) {
  Lineage lineage;
  EXPECT_EQ(lineage.CountNewCopies({0, 0, 11, 12, 0, 0}), 2u);
  // Each member moves to a new disk many times, but the first stays where it is.
  std::vector<uint64_t> members = {7, 0, 0, 0, 0, 0};
  for (uint64_t move = 0; move < 50; ++move) {
    members[1 + move % 5] = 100 + move;
    lineage.AcceptCopies(members);
    EXPECT_EQ(lineage.CountNewCopies(members), 0u);
  }
  EXPECT_EQ(lineage.CountNewCopies({21, 22, 23, 24, 25, 26}), 6u);
}

}  // namespace
}  // namespace sextant::backup

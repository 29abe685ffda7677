// A point in time means the same commit at the writer, after its restart, at a reader and at a
// mirror; a node that cannot know says so.
#include <map>

#include "compute-node/volume/log_tail.h"
#include "gmock/gmock.h"
#include "tests/support/await.h"
#include "tests/support/embedded/embedded_cluster.h"
#include "tests/support/embedded/embedded_testing.h"
#include "tests/support/status_matchers.h"

namespace sextant::embedded {
namespace {

class CommitTimeTest : public ::testing::Test {
 protected:
  CommitTimeTest() : origin_(MakeCluster(/*is_mirror=*/false)) {
    EXPECT_OK(origin_->StartWriter(kLong));
  }

  std::unique_ptr<EmbeddedCluster> MakeCluster(bool is_mirror) {
    EmbeddedOptions options{.geometry = {.page_bytes = 4096, .pages_per_pg = 4, .pg_count = 3},
                            .create_volume = !is_mirror};
    options.adjust_writer = [this, is_mirror](compute::WriterVolumeOptions* writer) {
      writer->retain = absl::Hours(1);
      if (is_mirror) writer->recovery.adoption = adoption_;
      writer->recovery.takes_region = is_mirror && !adoption_;
    };
    std::unique_ptr<EmbeddedCluster> cluster = *EmbeddedCluster::Create(std::move(options));
    EXPECT_OK(cluster->StartNodes());
    return cluster;
  }

  // Notes a time after each acknowledgement. Every other commit replaces a whole page.
  void CommitSome(int count) {
    compute::WriterVolume& volume = origin_->writer();
    for (int i = 0; i < count; ++i) {
      const PageNo page(commits_.size() % 12);
      const auto base = volume.ReadPage(**volume.OpenView(volume.head()), page);
      ASSERT_OK(base);
      std::string after = (*base)->bytes;
      std::fill_n(after.begin(), i % 2 == 0 ? 5 : 4096, static_cast<char>(commits_.size() + 1));
      const absl::StatusOr<Lsn> lsn = volume.Append({{page, *base, std::move(after)}});
      ASSERT_OK(lsn);
      ASSERT_OK(volume.Drain(kLong));
      // Strictly between this commit and the next, in the microseconds that the log records.
      commits_[*lsn] = NextMicrosecond();
      NextMicrosecond();
    }
  }
  static absl::Time NextMicrosecond() {
    const int64_t now_us = absl::ToUnixMicros(absl::Now());
    while (absl::ToUnixMicros(absl::Now()) <= now_us) {
    }
    return absl::FromUnixMicros(now_us + 1);
  }

  void ExpectExact(const compute::ServedVolume& volume) {
    for (const auto& [lsn, commit_time] : commits_) {
      const auto time = commit_time;  // clang-tidy 14 lets no lambda capture a binding
      absl::StatusOr<Lsn> found;
      ASSERT_TRUE(testing::Await([&] {
        found = volume.AsOfTime(time);
        return !absl::IsUnavailable(found.status());
      }));
      ASSERT_OK(found);
      EXPECT_EQ(*found, lsn);
    }
  }

  void CopyLogTo(compute::WriterVolume* mirror) {
    for (compute::LogTail tail(&origin_->writer(), Lsn());
         mirror->head() < origin_->writer().vdl();) {
      const auto records = tail.Next(kLong);
      ASSERT_OK(records);
      for (const auto& [header, payload] : *records) {
        std::vector<page::PageChange> changes = {
            {header.page, header.prev_page_lsn, header.is_full_image, payload}};
        ASSERT_OK(mirror->AppendCopy(header.lsn, &changes));
      }
    }
    ASSERT_OK(mirror->Drain(kLong));
  }

  std::optional<compute::Adoption> adoption_;
  std::unique_ptr<EmbeddedCluster> origin_;
  std::map<Lsn, absl::Time> commits_;
};

TEST_F(CommitTimeTest, SurvivesRestartsOfTheWriter) {
  for (int writer = 0; writer < 3; ++writer) {
    CommitSome(10);
    origin_->KillWriter();
    ASSERT_OK(origin_->StartWriter(kLong));
    ExpectExact(origin_->writer());
  }
  ASSERT_OK(origin_->StartReader("reader-1", kLong));
  ExpectExact(origin_->reader("reader-1"));
}

TEST_F(CommitTimeTest, AReaderWithoutAWriterDoesNotAnswerForLaterTimes) {
  CommitSome(1);
  ASSERT_OK(origin_->StartReader("reader-1", kLong));
  CommitSome(10);
  ExpectExact(origin_->reader("reader-1"));
  origin_->KillWriter();
  EXPECT_THAT(origin_->reader("reader-1").AsOfTime(NextMicrosecond()),
              testing::StatusIs(absl::StatusCode::kUnavailable));
}

TEST_F(CommitTimeTest, IsTheSameAtAMirrorAndAfterItsPromotion) {
  CommitSome(10);
  adoption_ = compute::Adoption{.claim = *origin_->writer().Claim()};
  const std::unique_ptr<EmbeddedCluster> mirror = MakeCluster(/*is_mirror=*/true);
  ASSERT_OK(mirror->StartWriter(kLong));
  CopyLogTo(&mirror->writer());
  EXPECT_THAT(mirror->writer().AsOfTime(commits_.rbegin()->second),
              testing::StatusIs(absl::StatusCode::kUnavailable));
  mirror->writer().history().NoteOriginComplete(
      origin_->writer().history().CompleteThrough().time_us);
  ExpectExact(mirror->writer());
  adoption_.reset();
  ASSERT_OK(mirror->StartWriter(kLong));
  ExpectExact(mirror->writer());
}

}  // namespace
}  // namespace sextant::embedded

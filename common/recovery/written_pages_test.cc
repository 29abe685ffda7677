// ReadWrittenPages, with a segment whose listing is older or newer than the read point.
#include "common/recovery/written_pages.h"

#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace sextant::compute {
namespace {

// The record at LSN n changes page kPages[n - 1]. A listing gives two pages at a time.
class WrittenPagesTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kPages[] = {7, 3, 90, 3, 50, 7, 1};
  using Versions = std::vector<std::pair<uint64_t, uint64_t>>;  // page and LSN

  static page::PageImage ImageAt(PageNo page, Lsn at) {
    page::PageImage image;
    for (uint64_t lsn = 1; lsn <= at.value(); ++lsn) {
      if (kPages[lsn - 1] == page.value()) image.lsn = Lsn(lsn);
    }
    return image;
  }

  protocol::CopyPagesReply Copy(const protocol::CopyPagesRequest& request) const {
    protocol::CopyPagesReply reply{.read_point = told_, .next = request.from};
    for (; reply.next < PageNo(100) && reply.pages.size() < 2; reply.next = reply.next.Next()) {
      const page::PageImage image = ImageAt(reply.next, told_);
      if (image.lsn > Lsn()) reply.pages.push_back({reply.next, image});
    }
    reply.is_last = reply.next == PageNo(100);
    return reply;
  }

  SegmentReads Segment() const {
    return {.copy_pages = [this](const auto& request) { return Copy(request); },
            .read_log =
                [this](const protocol::ReadLogRequest& request) {
                  const Lsn lsn = request.after.Next();
                  protocol::ReadLogReply reply{.scl = scl_, .is_last = lsn == request.through};
                  reply.records.push_back(
                      {.header = {.lsn = lsn, .page = PageNo(kPages[lsn.value() - 1])}});
                  return reply;
                },
            .read_pages =
                [](const protocol::ReadPagesRequest& request) {
                  protocol::ReadPagesReply reply;
                  for (const PageNo page : request.pages) {
                    reply.pages.push_back(ImageAt(page, request.read_point));
                  }
                  return reply;
                }};
  }

  absl::StatusOr<Versions> ReadAll(Lsn at, PageNo from) const {
    Versions versions;
    while (from < PageNo(100)) {
      const auto written = ReadWrittenPages(
          Segment(), {.read_point = at, .pg_lsn = at, .from = from, .group_end = PageNo(100)});
      if (!written.ok()) return written.status();
      for (const auto& [page, image] : written->pages) {
        versions.emplace_back(page.value(), image.lsn.value());
      }
      from = written->next;
    }
    return versions;
  }

  Lsn told_;
  Lsn scl_{7};
};

TEST_F(WrittenPagesTest, TheResultDoesNotDependOnWhatTheSegmentWasTold) {
  for (told_ = Lsn(); told_ <= scl_; told_ = told_.Next()) {
    EXPECT_EQ(*ReadAll(Lsn(4), PageNo(0)), (Versions{{3, 4}, {7, 1}, {90, 3}})) << told_;
    EXPECT_EQ(*ReadAll(Lsn(6), PageNo(4)), (Versions{{7, 6}, {50, 5}, {90, 3}})) << told_;
    EXPECT_EQ(*ReadAll(Lsn(), PageNo(0)), Versions()) << told_;
  }
}

TEST_F(WrittenPagesTest, ASegmentThatIsBehindIsRefused) {
  scl_ = Lsn(3);
  EXPECT_TRUE(absl::IsUnavailable(ReadAll(Lsn(4), PageNo(0)).status()));
}

}  // namespace
}  // namespace sextant::compute

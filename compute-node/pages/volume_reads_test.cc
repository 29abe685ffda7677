// VolumeReads over a fake peer: readers that want one page, each for as long as it may wait.
#include "compute-node/pages/volume_reads.h"

#include <future>
#include <optional>

#include "common/rpc/clock.h"
#include "common/run/outcome.h"
#include "compute-node/pages/fake_peer_testing.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace sextant::compute {
namespace {

using testing::FakePeer;
using testing::PageAt;

constexpr PgId kPg(0);
constexpr PageNo kPage(7);

class VolumeReadsTest : public ::testing::Test, private ReadSource {
 protected:
  VolumeReadsTest() : fetcher_({&peer_}, &timers_, {}, 1), reads_(&cache_, &fetcher_, this) {}
  ~VolumeReadsTest() override {
    peer_.Shutdown();
    timers_.Shutdown();
    reads_.Shutdown();
  }
  static Instant In(absl::Duration time) { return rpc::SteadyNow() + time; }

  FakePeer peer_{"az1-a"};
  run::TimerQueue timers_;
  PageCache cache_{1 << 20};
  PageFetcher fetcher_;
  VolumeReads reads_;

 private:
  absl::StatusOr<ReadGrant> BeginRead(PgId, Lsn at) override {
    return ReadGrant{.read_point = at, .pg_lsn = at, .page_bytes = 512};
  }
  void EndRead(const ReadGrant&) override {}
  std::vector<NodeIndex> CompleteNodes(const ReadGrant&) override { return {NodeIndex(0)}; }
  void Fetched(absl::Duration) override {}
  void Fenced() override {}
};

TEST_F(VolumeReadsTest, WhoMayWaitLongerGoesOnWhenAnotherGivesUp) {
  peer_.Answer(absl::DeadlineExceededError("slow"));
  std::promise<absl::StatusCode> first;
  reads_.Read(kPg, kPage, Lsn(100), In(absl::Milliseconds(200)),
              [&](const absl::StatusOr<PageRef>& page) {
                peer_.Answer(PageAt(50));
                first.set_value(page.status().code());
              });
  const auto second = reads_.ReadBlocking(kPg, kPage, Lsn(100), In(absl::Minutes(10)));
  EXPECT_EQ(first.get_future().get(), absl::StatusCode::kDeadlineExceeded);
  ASSERT_TRUE(second.ok()) << second.status();
  EXPECT_EQ((*second)->lsn, Lsn(50));
}

TEST_F(VolumeReadsTest, DamageToAnotherPageOfAPrefetchDoesNotFailARead) {
  peer_.StaySilent();
  struct View : ReadView {
    Lsn read_point() const override { return Lsn(100); }
  } view;
  view.SetPatience(absl::Minutes(10));
  reads_.Prefetch({.page_bytes = 512}, view, {kPage, kPage.Next()});
  const run::Outcome<absl::Status> read;
  reads_.Read(kPg, kPage, Lsn(100), In(absl::Minutes(10)),
              [read](const absl::StatusOr<PageRef>& page) { read.Set(page.status()); });
  peer_.Answer(PageAt(50));
  peer_.FailHeld(absl::DataLossError("page 8 is damaged"));
  EXPECT_EQ(read.Take(), absl::OkStatus());
}

TEST_F(VolumeReadsTest, WhoMayNotWaitSoLongDoesNotWaitForAnothersFetch) {
  peer_.StaySilent();
  reads_.Read(kPg, kPage, Lsn(100), In(absl::Minutes(10)), [](const absl::StatusOr<PageRef>&) {});
  const auto page = reads_.ReadBlocking(kPg, kPage, Lsn(100), In(absl::Milliseconds(1)));
  EXPECT_EQ(page.status().code(), absl::StatusCode::kDeadlineExceeded);
  EXPECT_THAT(std::string(page.status().message()), ::testing::HasSubstr("page 7"));
}

TEST_F(VolumeReadsTest, AnAsynchronousReadThatJoinsAFetchKeepsItsOwnDeadline) {
  peer_.StaySilent();
  reads_.Read(kPg, kPage, Lsn(100), In(absl::Hours(1)), [](const absl::StatusOr<PageRef>&) {});
  const run::Outcome<absl::StatusCode> late;
  reads_.Read(kPg, kPage, Lsn(100), In(absl::Milliseconds(1)),
              [late](const absl::StatusOr<PageRef>& page) { late.Set(page.status().code()); });
  EXPECT_EQ(late.Take(), absl::StatusCode::kDeadlineExceeded);
  EXPECT_EQ(peer_.reads(), 1);
}

}  // namespace
}  // namespace sextant::compute

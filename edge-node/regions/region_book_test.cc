// What an edge concludes from the status of a compute node.
#include "edge-node/regions/region_book.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>
#include <string>

#include "client/node_report.h"
#include "common/rpc/release_wire.h"

namespace sextant::edge {
namespace {

TEST(RegionBook, ANodeThatRefusesTheEdgeIsShownWithItsReason) {
  v1::ComputeStatus status;
  status.set_role("writer");
  status.set_phase("open");
  status.mutable_refusal()->set_code(static_cast<uint32_t>(absl::StatusCode::kUnauthenticated));
  status.mutable_refusal()->set_message("wrong user or password");
  RegionBook book({"a:1"});
  book.Heard(client::ReportOf({"a:1", status}), absl::Milliseconds(1));
  EXPECT_FALSE(book.EndRound().has_value());
  EXPECT_EQ(book.reports().at("a:1").said, "refuses this edge: wrong user or password");
}

TEST(RegionBook, AnEdgeWhoseOwnLoginHasATargetUsesNoNode) {
  v1::ComputeStatus status;
  status.set_role("writer");
  status.set_phase("open");
  rpc::TellRelease(&status);
  RegionBook book({"a:1"});
  for (const std::string target : {"any", "primary"}) {
    status.set_login_target(target);
    book.Heard(client::ReportOf({"a:1", status}), absl::Milliseconds(1));
    EXPECT_EQ(book.EndRound().has_value(), target == "any");
  }
  EXPECT_THAT(book.reports().at("a:1").said, testing::HasSubstr("own login has a target"));
}

TEST(RegionBook, ANodeThatIsTooOldIsNotUsed) {
  v1::ComputeStatus status;
  status.set_node("w");
  status.set_role("writer");
  status.set_phase("open");
  RegionBook book({"a:1"});
  book.Heard(client::ReportOf({"a:1", status}), absl::Milliseconds(1));
  EXPECT_FALSE(book.EndRound().has_value());
  EXPECT_THAT(book.reports().at("a:1").said, testing::HasSubstr("node w has a release before"));
  status.mutable_clock();
  book.Heard(client::ReportOf({"a:1", status}), absl::Milliseconds(1));
  EXPECT_TRUE(book.EndRound().has_value()) << "the previous release does not tell its name";
}

TEST(RegionBook, AfterAPromotionARegionMustShowItsEpochBeforeItGetsReads) {
  const auto gets_reads = [](const char* region, uint64_t epoch, uint64_t newest) {
    v1::ComputeStatus status;
    status.set_region(region);
    status.set_role("reader");
    rpc::TellRelease(&status);
    status.set_volume(epoch == 0 ? 0 : 9);
    status.set_epoch(epoch);
    RegionBook book({"a:1"});
    book.Heard(client::ReportOf({"a:1", status}), absl::Milliseconds(1));
    Router router;
    router.AddRegion("us");
    router.Learn(VolumeId(9), {VolumeEpoch(newest)});
    router.Heard("us", book.EndRound());
    return router.Choose({.is_for_edge = true}, Instant()).kind == Decision::kGo;
  };
  EXPECT_FALSE(gets_reads("us", 0, 490'000));
  EXPECT_FALSE(gets_reads("us", 1, 490'000));
  EXPECT_TRUE(gets_reads("us", 490'000, 490'000));
  EXPECT_TRUE(gets_reads("us", 0, 2)) << "a failover is no promotion";
  EXPECT_TRUE(gets_reads("", 0, 490'000)) << "a cluster without regions cannot miss one";
}

TEST(RegionBook, ReadsGoToFollowingReadersThenToTheWriterThenToCutOffReaders) {
  RegionBook book({"w:1", "a:1", "b:1"});
  const auto says = [&](const std::string& address, const char* role, const char* phase) {
    v1::ComputeStatus status;
    status.set_role(role);
    status.set_phase(phase);
    rpc::TellRelease(&status);
    book.Heard(client::ReportOf({address, status}), absl::Milliseconds(1));
  };
  const auto picks = [&](auth::Target target = auth::Target::kAny) {
    Prng prng(1);
    std::set<std::string> picked;
    for (int i = 0; i < 50; ++i) picked.insert(book.Pick(false, &prng, target)->address);
    return picked;
  };
  using ::testing::ElementsAre;
  says("w:1", "writer", "open");
  says("a:1", "reader", "cut-off");
  says("b:1", "reader", "following");
  EXPECT_THAT(picks(), ElementsAre("b:1"));
  EXPECT_THAT(picks(auth::Target::kReplica), ElementsAre("b:1"));
  EXPECT_THAT(book.EndRound()->cut_off, ElementsAre());

  says("b:1", "reader", "cut-off");
  EXPECT_THAT(picks(), ElementsAre("w:1"));
  EXPECT_THAT(picks(auth::Target::kReplica), ElementsAre("a:1", "b:1")) << "never the writer";
  EXPECT_THAT(book.EndRound()->cut_off, ElementsAre(auth::Target::kReplica));

  says("w:1", "writer", "fenced");
  EXPECT_THAT(picks(), ElementsAre("a:1", "b:1"));
  EXPECT_THAT(book.EndRound()->cut_off,
              ::testing::UnorderedElementsAre(auth::Target::kAny, auth::Target::kReplica));
}

}  // namespace
}  // namespace sextant::edge

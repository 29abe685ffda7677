// The order of a rolling restart, and where it stops.
#include "cli/operations/cluster/rolling_restart.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cli/operations/cluster/cluster_testing.h"
#include "tests/support/status_matchers.h"

namespace sextant::cli {
namespace {

using ::sextant::testing::IsOkAndHolds;
using ::sextant::testing::StatusIs;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

class RollingRestartTest : public ::testing::Test {
 protected:
  RollingRestartTest() {
    cluster_.AddServer(fleet::ServerReport::EDGE, "edge");
    cluster_.AddLeader("first", "main", "writer");
    cluster_.AddServer(fleet::ServerReport::COMPUTE, "second", "main");
    cluster_.AddServer(fleet::ServerReport::STORAGE, "a");
    cluster_.AddServer(fleet::ServerReport::STORAGE, "b");
  }

  absl::Status Restart() { return RestartServersInTurn(cluster_, {}); }

  // The writer reports that "b" is making a copy to replace "a", beside five streaming members.
  void BeginCopy() {
    v1::PgProgress& pg = *cluster_.leaders["main"].status.add_pgs();
    for (const std::string node : {"a", "b", "c", "d", "e", "f"}) {
      v1::MemberProgress& member = *pg.add_members();
      member.set_node(node);
      member.set_state(
          std::string(NameOf(node == "b" ? MemberState::kBehind : MemberState::kStreaming)));
    }
    v1::ChangeProgress& change = *pg.add_changes();
    change.set_from("a");
    change.set_to("b");
    cluster_.steps.failures["await all"] = absl::UnavailableError("b is behind");
  }

  FakeCluster cluster_;
};

TEST_F(RollingRestartTest, GoesFromStorageToEdgesAndReplacesTheWriterBeforeItStops) {
  ASSERT_OK(Restart());
  EXPECT_THAT(
      cluster_.steps.taken,
      ElementsAre("await all", "restart a", "await all", "restart b", "await all", "restart second",
                  "await main", "promote in main", "restart first", "await main", "restart edge"));
}

TEST_F(RollingRestartTest, StopsAMirrorBeforeItIsReplaced) {
  cluster_.leaders["main"].status.set_role("mirror");
  ASSERT_OK(Restart());
  EXPECT_THAT(
      cluster_.steps.taken,
      ElementsAre("await all", "restart a", "await all", "restart b", "await all", "restart second",
                  "await main", "restart the mirror first", "await main", "restart edge"));
}

TEST_F(RollingRestartTest, TouchesNoNodeOfAnUnhealthyCluster) {
  cluster_.steps.failures["await all"] = absl::UnavailableError("b is behind");
  EXPECT_THAT(Restart(), StatusIs(absl::StatusCode::kUnavailable, "b is behind"));
  EXPECT_THAT(cluster_.steps.taken, ElementsAre("await all"));
}

TEST_F(RollingRestartTest, StopsAtAStorageNodeThatDoesNotReturn) {
  cluster_.steps.failures["restart a"] = absl::UnavailableError("a does not serve");
  EXPECT_THAT(Restart(), StatusIs(absl::StatusCode::kUnavailable, "a does not serve"));
  EXPECT_THAT(cluster_.steps.taken, ElementsAre("await all", "restart a"));
}

TEST_F(RollingRestartTest, KeepsTheWriterIfThePromotionFails) {
  cluster_.steps.failures["promote in main"] = absl::PermissionDeniedError("no admin");
  EXPECT_THAT(Restart(), StatusIs(absl::StatusCode::kPermissionDenied, HasSubstr("main")));
  EXPECT_EQ(cluster_.steps.taken.back(), "promote in main");
}

TEST_F(RollingRestartTest, RestartsOnlyOutdatedServersIfAsked) {
  cluster_.AddServer(fleet::ServerReport::STORAGE, "c").set_needs_restart(true);
  ASSERT_OK(RestartServersInTurn(cluster_, {.only_outdated = true}));
  EXPECT_THAT(cluster_.steps.taken, ElementsAre("await all", "restart c", "await all"));
}

TEST_F(RollingRestartTest, ANodeThatIsMakingACopyNeedNotWaitForIt) {
  BeginCopy();
  EXPECT_THAT(AwaitTurn(cluster_, {{"a"}, {"b"}}, absl::ZeroDuration()), IsOkAndHolds(1U));
}

TEST_F(RollingRestartTest, AMachineWaitsIfTheWriteQuorumNeedsItsOtherNodes) {
  BeginCopy();
  EXPECT_THAT(AwaitTurn(cluster_, {{"a"}, {"b", "c", "d"}}, absl::ZeroDuration()),
              StatusIs(absl::StatusCode::kUnavailable));
}

}  // namespace
}  // namespace sextant::cli

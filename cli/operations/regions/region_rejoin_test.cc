// The order of a rejoin, and what it needs before it destroys commits.
#include "cli/operations/regions/region_rejoin.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>

#include "cli/operations/cluster/cluster_testing.h"
#include "common/base/text.h"
#include "tests/support/status_matchers.h"

namespace sextant::cli {
namespace {

using ::sextant::testing::StatusIs;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr compute::RejoinPlan kCanFollow{};
constexpr compute::RejoinPlan kMustBeEmptied{.must_empty = true};
constexpr compute::RejoinPlan kHasOwnCommits{
    .must_empty = true, .loses_commits = true, .epoch = VolumeEpoch(7)};

enum class Mirror { kFollows, kIsBehind, kIsReplaced };

// What the region "eu" answers, one call after the other. The last answer stays.
struct RegionScript {
  bool is_given_up = false;
  std::deque<compute::RejoinPlan> plans = {kCanFollow};
  std::deque<Mirror> mirrors = {Mirror::kFollows};
};

class FakeRegion final : public RejoiningRegion {
 public:
  FakeRegion(FakeSteps* steps, RegionScript script) : steps_(*steps), script_(std::move(script)) {
    primary_.claim.vdl = Lsn(100);
  }

  const PrimaryRegion& primary() const override { return primary_; }
  absl::StatusOr<bool> BeginRound() override { return script_.is_given_up; }
  absl::StatusOr<compute::RejoinPlan> Plan() override {
    RETURN_IF_ERROR(steps_.Take("plan"));
    return Next(&script_.plans);
  }
  absl::Status StopComputeNodes() override { return steps_.Take("stop"); }
  absl::Status Export(VolumeEpoch epoch) override {
    return steps_.Take(Text("export ", epoch.value()));
  }
  absl::Status EmptyStorage() override { return steps_.Take("empty"); }
  void Abandon() override { steps_.taken.emplace_back("abandon"); }
  absl::Status StartNodes() override { return steps_.Take("start"); }
  absl::StatusOr<admin::RegionViews> Observe() override {
    const Mirror mirror = Next(&script_.mirrors);
    admin::RegionViews views;
    v1::ComputeStatus& status = views["eu"].status;
    status.set_role(NameOf(RoleKind::kMirror));
    status.set_phase(NameOf(NodePhase::kOpen));
    status.set_vdl(mirror == Mirror::kFollows ? 100 : 99);
    if (mirror == Mirror::kIsReplaced) status.set_replaced_by(9);
    return views;
  }
  void Finish() override { steps_.taken.emplace_back("finish"); }

 private:
  template <typename Answer>
  static Answer Next(std::deque<Answer>* answers) {
    const Answer answer = answers->front();
    if (answers->size() > 1) answers->pop_front();
    return answer;
  }

  FakeSteps& steps_;
  RegionScript script_;
  PrimaryRegion primary_{.name = "us"};
};

class RejoinTest : public ::testing::Test {
 protected:
  absl::StatusOr<Rejoined> Rejoin(const RegionScript& script) {
    cluster_.rejoining = std::make_unique<FakeRegion>(&cluster_.steps, script);
    return RejoinRegion(cluster_, flags_);
  }

  FakeCluster cluster_;
  RejoinFlags flags_{.region = "eu", .timeout_ms = 0};
};

TEST_F(RejoinTest, KeepsTheDataOfARegionThatCanFollow) {
  flags_.file = "eu.db";
  const absl::StatusOr<Rejoined> done = Rejoin({});
  ASSERT_OK(done);
  EXPECT_EQ(done->primary, "us");
  EXPECT_FALSE(done->has_emptied || done->has_exported);
  EXPECT_THAT(cluster_.steps.taken, ElementsAre("plan", "start", "finish"));
}

TEST_F(RejoinTest, DestroysNoCommitWithoutConsent) {
  EXPECT_THAT(Rejoin({.plans = {kHasOwnCommits}}),
              StatusIs(absl::StatusCode::kFailedPrecondition,
                       HasSubstr("region eu may have commits that us lacks")));
  EXPECT_THAT(cluster_.steps.taken, ElementsAre("plan", "abandon"));
}

TEST_F(RejoinTest, ACommitBeforeTheStopNeedsConsentToo) {
  EXPECT_THAT(Rejoin({.plans = {kMustBeEmptied, kHasOwnCommits}}),
              StatusIs(absl::StatusCode::kFailedPrecondition));
  EXPECT_THAT(cluster_.steps.taken, ElementsAre("plan", "stop", "plan", "abandon"));
}

TEST_F(RejoinTest, ExportsWhatTheStoppedRegionHoldsBeforeItIsEmptied) {
  flags_.file = "eu.db";
  const absl::StatusOr<Rejoined> done = Rejoin({.plans = {kMustBeEmptied, kHasOwnCommits}});
  ASSERT_OK(done);
  EXPECT_TRUE(done->has_emptied && done->has_exported);
  EXPECT_THAT(cluster_.steps.taken,
              ElementsAre("plan", "stop", "plan", "export 7", "empty", "start", "finish"));
}

TEST_F(RejoinTest, KeepsTheDataIfTheExportFails) {
  flags_.file = "eu.db";
  cluster_.steps.failures["export 7"] = absl::ResourceExhaustedError("the disk is full");
  EXPECT_THAT(Rejoin({.plans = {kHasOwnCommits}}), StatusIs(absl::StatusCode::kResourceExhausted));
  EXPECT_THAT(cluster_.steps.taken, ElementsAre("plan", "stop", "plan", "export 7", "abandon"));
}

TEST_F(RejoinTest, StartsNoNodeOnHalfEmptiedStorage) {
  flags_.discards = true;
  cluster_.steps.failures["empty"] = absl::UnavailableError("az1-a does not stop");
  EXPECT_THAT(Rejoin({.plans = {kHasOwnCommits}}), StatusIs(absl::StatusCode::kUnavailable));
  EXPECT_THAT(cluster_.steps.taken, ElementsAre("plan", "stop", "plan", "empty", "abandon"));
}

TEST_F(RejoinTest, FinishesAnInterruptedEmptyingWithoutExportingTheRest) {
  flags_.file = "eu.db";
  const absl::StatusOr<Rejoined> done = Rejoin({.is_given_up = true});
  ASSERT_OK(done);
  EXPECT_FALSE(done->has_exported);
  EXPECT_THAT(cluster_.steps.taken, ElementsAre("empty", "start", "finish"));
}

TEST_F(RejoinTest, AFollowerThatWasAheadTakesASecondRound) {
  flags_.discards = true;
  ASSERT_OK(Rejoin(
      {.plans = {kCanFollow, kHasOwnCommits}, .mirrors = {Mirror::kIsReplaced, Mirror::kFollows}}));
  EXPECT_THAT(cluster_.steps.taken,
              ElementsAre("plan", "start", "plan", "stop", "plan", "empty", "start", "finish"));
}

TEST_F(RejoinTest, EmptiesOnlyOnce) {
  EXPECT_THAT(Rejoin({.plans = {kMustBeEmptied}, .mirrors = {Mirror::kIsReplaced}}),
              StatusIs(absl::StatusCode::kUnavailable, HasSubstr("was replaced again")));
  EXPECT_THAT(cluster_.steps.taken, ElementsAre("plan", "stop", "plan", "empty", "start"));
}

TEST_F(RejoinTest, ReportsNoSuccessBeforeTheRegionHasCaughtUp) {
  EXPECT_THAT(Rejoin({.mirrors = {Mirror::kIsBehind}}),
              StatusIs(absl::StatusCode::kUnavailable, HasSubstr("at lsn 99 of 100")));
  EXPECT_THAT(cluster_.steps.taken, ElementsAre("plan", "start"));
}

}  // namespace
}  // namespace sextant::cli

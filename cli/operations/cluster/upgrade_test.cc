// The downgrade check: an upgrade touches no node before it knows that nothing is lost.
#include "cli/operations/cluster/upgrade.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_split.h"
#include "cli/operations/cluster/cluster_testing.h"
#include "common/base/features.h"
#include "tests/support/status_matchers.h"

namespace sextant::cli {
namespace {

using ::sextant::testing::StatusIs;
using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class FakeProgramChange final : public ProgramChange {
 public:
  FakeProgramChange(FakeSteps* steps, std::vector<ProgramComparison> parts)
      : steps_(*steps), parts_(std::move(parts)) {}

  absl::StatusOr<std::vector<ProgramComparison>> Compare() override {
    RETURN_IF_ERROR(steps_.Take("compare"));
    return parts_;
  }
  absl::Status AwaitReady() override { return steps_.Take("await"); }
  std::string NameOfTarget() const override { return "version 1.2.3"; }
  absl::StatusOr<Upgraded> Apply() override {
    RETURN_IF_ERROR(steps_.Take("apply"));
    return Upgraded{.summary = "done\n"};
  }

 private:
  FakeSteps& steps_;
  const std::vector<ProgramComparison> parts_;
};

class DowngradeCheckTest : public ::testing::Test {
 protected:
  static ProgramComparison LikeThisRelease(const std::string& part) {
    const FeatureSet all = absl::StrSplit(feature::kAll, ' ');
    return {.part = part, .folder = "/other", .has = all};
  }

  absl::StatusOr<Upgraded> Upgrade(const UpgradeFlags& flags = {}) {
    cluster_.program_change = std::make_unique<FakeProgramChange>(&cluster_.steps, parts_);
    return UpgradeCluster(cluster_, flags);
  }

  FakeCluster cluster_;
  std::vector<ProgramComparison> parts_ = {LikeThisRelease("")};
};

TEST_F(DowngradeCheckTest, AdmitsProgramsThatHaveEverything) {
  parts_[0].has.insert("newer");
  ASSERT_OK(Upgrade());
  EXPECT_THAT(cluster_.steps.taken, ElementsAre("compare", "await", "apply"));
}

TEST_F(DowngradeCheckTest, RefusesProgramsWithoutAFeatureOfThisRelease) {
  parts_[0].has.erase("branches");
  EXPECT_THAT(Upgrade(), StatusIs(absl::StatusCode::kFailedPrecondition,
                                  "the programs in /other lack features that this cluster may "
                                  "need:\n  the programs lack: branches\nNo node was changed. Stop "
                                  "using these features first, or accept the loss with --force"));
  EXPECT_THAT(cluster_.steps.taken, ElementsAre("compare"));
}

TEST_F(DowngradeCheckTest, KnowsTheFeaturesOfNewerProgramsThatTheClusterRan) {
  parts_[0].had.insert("newer");
  EXPECT_THAT(Upgrade(), StatusIs(absl::StatusCode::kFailedPrecondition,
                                  HasSubstr("the programs lack: newer\n")));
}

TEST_F(DowngradeCheckTest, ASettingThatOneRegionWouldLoseStopsAllRegions) {
  parts_ = {LikeThisRelease("eu"), LikeThisRelease("us")};
  parts_[1].ignored_settings = {"edge nodes run with SEXTANT_NEW=1"};
  EXPECT_THAT(Upgrade(), StatusIs(absl::StatusCode::kFailedPrecondition,
                                  AllOf(StartsWith("us: "), HasSubstr("SEXTANT_NEW=1"))));
  EXPECT_THAT(cluster_.steps.taken, ElementsAre("compare"));
}

TEST_F(DowngradeCheckTest, ForceAcceptsALoss) {
  parts_[0].has.erase("branches");
  ASSERT_OK(Upgrade({.is_forced = true}));
  EXPECT_THAT(cluster_.steps.taken, ElementsAre("compare", "await", "apply"));
}

TEST_F(DowngradeCheckTest, ForceDoesNotOverrideTheRefusalOfAnOldRelease) {
  cluster_.steps.failures["compare"] = absl::FailedPreconditionError("too old");
  EXPECT_THAT(Upgrade({.is_forced = true}), StatusIs(absl::StatusCode::kFailedPrecondition));
  EXPECT_THAT(cluster_.steps.taken, ElementsAre("compare"));
}

TEST_F(DowngradeCheckTest, AnUnhealthyClusterIsNotChanged) {
  cluster_.steps.failures["await"] = absl::UnavailableError("a is behind");
  EXPECT_THAT(Upgrade(), StatusIs(absl::StatusCode::kUnavailable));
  EXPECT_THAT(cluster_.steps.taken, ElementsAre("compare", "await"));
}

TEST_F(DowngradeCheckTest, ACheckChangesNothing) {
  const absl::StatusOr<Upgraded> checked = Upgrade({.only_checks = true});
  ASSERT_OK(checked);
  EXPECT_EQ(checked->summary, "the cluster can change to version 1.2.3\n");
  EXPECT_THAT(cluster_.steps.taken, ElementsAre("compare", "await"));
}

}  // namespace
}  // namespace sextant::cli

// When an unfit writer of epoch 5 steps down.
#include "compute-node/failover/step_down.h"

#include <gtest/gtest.h>

namespace sextant::compute {
namespace {

TEST(StepDownTest, OneNodeMustMissTwoPollsInARow) {
  StepDown rule(VolumeEpoch(5), /*may_lead_again=*/true);
  EXPECT_FALSE(rule.IsDueAfter({{"a", std::nullopt}, {"b", VolumeEpoch(5)}}, false));
  EXPECT_FALSE(rule.IsDueAfter({{"a", VolumeEpoch(5)}, {"b", std::nullopt}}, false));
  EXPECT_FALSE(rule.IsDueAfter({{"a", std::nullopt}}, false));
  EXPECT_FALSE(rule.IsDueAfter({{"b", std::nullopt}}, false));
  EXPECT_TRUE(rule.IsDueAfter({{"b", std::nullopt}}, false));
}

TEST(StepDownTest, AConfirmationOutweighsThePollsSoFar) {
  StepDown rule(VolumeEpoch(5), /*may_lead_again=*/true);
  EXPECT_FALSE(rule.IsDueAfter({{"a", std::nullopt}}, false));
  EXPECT_FALSE(rule.IsDueAfter({{"a", std::nullopt}, {"b", VolumeEpoch(6)}}, true));
  EXPECT_FALSE(rule.IsDueAfter({{"a", std::nullopt}}, false));
  EXPECT_TRUE(rule.IsDueAfter({{"b", VolumeEpoch(6)}}, false));
}

}  // namespace
}  // namespace sextant::compute

// Tests of disruption.h.
#include "agent/core/disruption.h"

#include <gtest/gtest.h>

namespace sextant::fleet {
namespace {

TEST(Disruption, NeedsARecentReportThatNoMemberIsMissing) {
  FleetState state;
  MachineReport& controller = *state.add_machines();
  controller.set_was_heard(true);
  EXPECT_FALSE(CheckMachineMayStop(state).ok());
  v1::PlacementReport& report = *controller.mutable_placement();
  EXPECT_FALSE(CheckMachineMayStop(state).ok()) << "silence is no proof";
  report.set_missing_member("shop: pg 0 on m1-a is behind");
  EXPECT_EQ(CheckMachineMayStop(state).message(), report.missing_member());
  report.set_missing_member("");
  EXPECT_TRUE(CheckMachineMayStop(state).ok());
  controller.set_silence_ms(6000);
  EXPECT_FALSE(CheckMachineMayStop(state).ok());
}

}  // namespace
}  // namespace sextant::fleet

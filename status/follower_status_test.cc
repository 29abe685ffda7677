// What the commands conclude from the status of a mirror: how a replacement has ended, and whether
// its region could write.
#include <gmock/gmock.h>

#include "client/admin/change_outcome.h"
#include "client/admin/region_readiness.h"

namespace sextant::cli {
namespace {

v1::PgProgress StreamingGroup() {
  v1::PgProgress pg;
  for (const char* node : {"az1-a", "az1-b", "az2-a", "az2-b", "az3-a", "az3-b"}) {
    v1::MemberProgress* member = pg.add_members();
    member->set_node(node);
    member->set_state("streaming");
    member->set_slot(static_cast<uint32_t>(pg.members_size() - 1));
  }
  return pg;
}

TEST(ChangeOutcome, OnlyAnotherSlotShowsThatANodeHasReplacedItself) {
  const admin::SegmentReplacement wish{.from = "az1-a", .to = "az1-a"};
  v1::PgProgress pg = StreamingGroup();
  const std::optional<uint32_t> slot = admin::SlotToReplace(pg, wish.from);
  EXPECT_THAT(std::string(admin::CheckOutcome(pg, wish, false, slot).message()),
              ::testing::HasSubstr("was undone"));
  EXPECT_TRUE(admin::CheckOutcome(pg, wish, /*is_undo=*/true, slot).ok());
  pg.mutable_members(0)->set_slot(6);
  EXPECT_TRUE(admin::CheckOutcome(pg, wish, false, slot).ok());
  EXPECT_FALSE(admin::CheckOutcome(pg, wish, /*is_undo=*/true, slot).ok())
      << "it was finished first";
}

TEST(ChangeOutcome, AReplacementByAnotherNodeIsNotTheOneThatWasAskedFor) {
  v1::PgProgress pg = StreamingGroup();
  pg.mutable_members(0)->set_node("az1-d");
  EXPECT_FALSE(admin::CheckOutcome(pg, {.from = "az1-a", .to = "az1-c"}, false, 0).ok());
  EXPECT_TRUE(admin::CheckOutcome(pg, {.from = "az1-a", .to = "az1-d"}, false, 0).ok());
}

TEST(RegionReadiness, EveryGroupNeedsAWriteQuorumWithAndWithoutItsCandidate) {
  v1::ComputeStatus mirror;
  mirror.set_role("mirror");
  mirror.set_phase("open");
  *mirror.add_pgs() = StreamingGroup();
  v1::PgProgress* second = mirror.add_pgs();
  *second = StreamingGroup();
  second->set_pg(1);
  second->mutable_members(0)->set_state("lost");
  second->mutable_members(2)->set_state("down");
  EXPECT_EQ(admin::WhyNotWritable(mirror, {}), "");
  EXPECT_EQ(admin::WhyNotWritable(mirror, {"az3-a"}),
            "protection group 1 has no write quorum (az1-a is lost, az2-a is down, az3-a does not "
            "answer)");

  v1::MemberProgress* candidate = second->add_members();
  candidate->set_node("az3-c");
  candidate->set_state("down");
  v1::ChangeProgress* change = second->add_changes();
  change->set_from("az3-b");
  change->set_to("az3-c");
  EXPECT_THAT(admin::WhyNotWritable(mirror, {}), ::testing::HasSubstr("az3-c is down"));
}

}  // namespace
}  // namespace sextant::cli

// The checker of restores and exports accepts the right copy, and names each wrong one.
#include "fault/history/copies.h"

#include <gtest/gtest.h>

namespace sextant::fault {
namespace {

ListTransaction AppendAt(int64_t number, std::vector<ListOp> ops) {
  return {.invoked = number * 100,
          .completed = number * 100 + 50,
          .outcome = Outcome::kCommitted,
          .lsn = Lsn(static_cast<uint64_t>(number) * 10),
          .ops = std::move(ops)};
}

class CopiesTest : public ::testing::Test {
 protected:
  std::string FaultOf(DatabaseCopy copy) const {
    copy.original = {{0, {1, 2, 5}}, {1, {3}}};
    return CheckCopy(copy, history_).value_or(Anomaly()).kind;
  }

  // A forced promotion has lost the third.
  const std::vector<ListTransaction> history_ = {
      AppendAt(1, {ListOp::Append(0, 1), ListOp::Undone(0, 9)}),
      AppendAt(2, {ListOp::Append(0, 2), ListOp::Append(1, 3)}),
      AppendAt(3, {ListOp::Append(0, 4)}),
      AppendAt(4, {ListOp::Append(0, 5)}),
  };
  const Lists first_ = {{0, {1}}};
  const Lists second_ = {{0, {1, 2}}, {1, {3}}};
};

TEST_F(CopiesTest, AsOfAnLsnItHasExactlyTheCommitsUpToThere) {
  EXPECT_EQ(FaultOf({.lists = second_, .as_of_lsn = Lsn(20)}), "");
  EXPECT_EQ(FaultOf({.lists = second_, .as_of_lsn = Lsn(39)}), "");
  EXPECT_EQ(FaultOf({.lists = second_, .as_of_lsn = Lsn(19)}), "copy-ahead");
  EXPECT_EQ(FaultOf({.lists = first_, .as_of_lsn = Lsn(20)}), "copy-lacks");
}

TEST_F(CopiesTest, AsOfATimeOnlyACommitUnderWayMayBeEither) {
  EXPECT_EQ(FaultOf({.lists = first_, .as_of_time = 220}), "");
  EXPECT_EQ(FaultOf({.lists = second_, .as_of_time = 220}), "");
  EXPECT_EQ(FaultOf({.lists = second_, .as_of_time = 190}), "copy-ahead");
  EXPECT_EQ(FaultOf({.lists = first_, .as_of_time = 260}), "copy-lacks");
  EXPECT_EQ(FaultOf({.lists = first_, .complete_at = 260}), "copy-lacks");
  EXPECT_EQ(FaultOf({.lists = second_, .complete_at = 190}), "");
}

TEST_F(CopiesTest, ASpliceOfTwoHistoriesAndHalfATransactionAreFound) {
  EXPECT_EQ(FaultOf({.lists = {{0, {1, 2, 4, 5}}, {1, {3}}}}), "copy-diverges");
  EXPECT_EQ(FaultOf({.lists = {{0, {1}}, {7, {8}}}}), "copy-diverges");
  EXPECT_EQ(FaultOf({.lists = {{0, {1, 2}}}}), "copy-torn");
}

TEST_F(CopiesTest, WhatIsSavedOfALostRegionHasItsLastCommits) {
  EXPECT_FALSE(CheckSavedCommits("eu", {{0, {1, 2, 4}}, {1, {3}}}, 0, 380, history_));
  EXPECT_TRUE(CheckSavedCommits("eu", second_, 0, 380, history_));
}

}  // namespace
}  // namespace sextant::fault

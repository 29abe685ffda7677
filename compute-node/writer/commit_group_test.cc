// When commits wait for others, and that they never wait long.
#include "compute-node/writer/commit_group.h"

#include "gtest/gtest.h"

namespace sextant::compute {
namespace {

class CommitGroupTest : public ::testing::Test {
 protected:
  static Instant AtMs(int ms) { return Instant() + absl::Milliseconds(ms); }
  CommitGroup group_{absl::Milliseconds(5)};
};

TEST_F(CommitGroupTest, ACommitDoesNotWaitForNobodyOrForOneTransaction) {
  for (const size_t waiting : {0, 1}) {
    group_.Add(100, waiting, AtMs(0));
    EXPECT_FALSE(group_.is_open()) << waiting;
  }
}

TEST_F(CommitGroupTest, ClosesWithTheLastCommitOfTheQueue) {
  for (const size_t waiting : {3, 2, 1}) {
    group_.Add(100, waiting, AtMs(1));
    EXPECT_TRUE(group_.is_open()) << waiting;
  }
  group_.Add(100, 0, AtMs(1));
  EXPECT_FALSE(group_.is_open());
}

TEST_F(CommitGroupTest, LaterCommitsDoNotMoveTheDeadline) {
  group_.Add(100, 9, AtMs(10));
  group_.Add(100, 9, AtMs(14));
  group_.Tick(AtMs(14));
  EXPECT_TRUE(group_.is_open());
  group_.Tick(AtMs(15));
  EXPECT_FALSE(group_.is_open());

  group_.Add(100, 9, AtMs(20));
  group_.Add(100, 9, AtMs(25));
  EXPECT_FALSE(group_.is_open());
}

TEST_F(CommitGroupTest, ManyCommitsWaitOnlyForALongQueue) {
  const auto commits_in_group = [this](size_t waiting) {
    int commits = 0;
    for (; commits == 0 || group_.is_open(); ++commits) group_.Add(100, waiting, AtMs(0));
    return commits;
  };
  EXPECT_EQ(commits_in_group(200), 100);
  EXPECT_EQ(commits_in_group(40), 24);
}

TEST_F(CommitGroupTest, MuchRedoLeavesAtOnce) {
  group_.Add(40'000, 9, AtMs(0));
  EXPECT_TRUE(group_.is_open());
  group_.Add(40'000, 9, AtMs(0));
  EXPECT_FALSE(group_.is_open());
  group_.Add(40'000, 9, AtMs(0));
  EXPECT_TRUE(group_.is_open()) << "each group counts its own bytes";
}

}  // namespace
}  // namespace sextant::compute

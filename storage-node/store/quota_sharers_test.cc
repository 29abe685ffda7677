// Nodes on one file system count each other and take turns. The nodes of other tests may be among
// them, so a count is only a lower bound, and a turn may have to be awaited.
#include "storage-node/store/quota_sharers.h"

#include <gtest/gtest.h>

#include <array>
#include <thread>

#include "tests/support/temporary_folder.h"

namespace sextant::storage {
namespace {

class QuotaSharersTest : public ::testing::Test {
 protected:
  struct Node {
    Node() { sharers.Join(folder.path()); }
    void AwaitTurn() {
      while (!sharers.TryTakeTurn()) std::this_thread::yield();
    }

    const sextant::testing::TemporaryFolder folder;
    QuotaSharers sharers;
  };

  std::array<Node, 6> nodes_;
};

TEST_F(QuotaSharersTest, EachNodeCountsAllOthers) {
  for (const Node& node : nodes_) EXPECT_GE(node.sharers.CountOthers(), nodes_.size() - 1);
}

TEST_F(QuotaSharersTest, OneNodeHasTheTurnUntilItEndsItOrLeaves) {
  nodes_[0].AwaitTurn();
  EXPECT_FALSE(nodes_[1].sharers.TryTakeTurn());
  nodes_[0].sharers.EndTurn();

  nodes_[1].AwaitTurn();
  EXPECT_FALSE(nodes_[0].sharers.TryTakeTurn());
  nodes_[1].sharers.Leave();
  nodes_[0].AwaitTurn();
}

TEST_F(QuotaSharersTest, ANodeWithoutTheFolderIsAloneAndNeverWaits) {
  nodes_[0].AwaitTurn();
  QuotaSharers outside;
  outside.Join(nodes_[0].folder.path() + "/missing");
  EXPECT_EQ(outside.CountOthers(), 0);
  EXPECT_TRUE(outside.TryTakeTurn());
}

}  // namespace
}  // namespace sextant::storage

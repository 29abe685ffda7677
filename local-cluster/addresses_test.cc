// Addresses for a cluster: nobody else gets them, also while nobody listens there.
#include "local-cluster/addresses.h"

#include <gtest/gtest.h>

#include <set>

#include "tests/support/status_matchers.h"

namespace sextant::cli {
namespace {

TEST(AddressesTest, NoTwoClustersShareOne) {
  std::set<std::string> all;
  for (int cluster = 0; cluster < 100; ++cluster) {
    const auto addresses = PickAddresses(14);
    ASSERT_OK(addresses);
    all.insert(addresses->begin(), addresses->end());
  }
  EXPECT_EQ(all.size(), 1400u);
}

TEST(AddressesTest, EveryNodeGetsTwo) {
  ClusterState state = NewClusterState({.readers = 2});
  ASSERT_OK(GiveAddresses(&state));
  std::set<std::string> all;
  for (const NodeState& node : state.nodes) {
    EXPECT_TRUE(CanListen(node.listen)) << node.listen;
    all.insert({node.listen, node.metrics});
  }
  EXPECT_EQ(all.size(), 18u);
}

}  // namespace
}  // namespace sextant::cli

// Addresses that name a node.
#include "common/base/node_address.h"

#include <gtest/gtest.h>

namespace sextant {
namespace {

TEST(NodeAddress, NamesANodeBehindAnyKindOfAddress) {
  for (const char* plain : {"db:7200", "[::1]:7200", "unix:/run/a@b", "dns:///db:7200"}) {
    EXPECT_FALSE(NamesNode(plain)) << plain;
    EXPECT_EQ(WithoutNode(plain), plain);
    const std::string named = AtNode("reader-1", AtNode("writer", plain));
    EXPECT_EQ(NodeIn(named), "reader-1");
    EXPECT_EQ(WithoutNode(named), plain);
  }
}

TEST(NodeAddress, AnyNameSurvives) {
  for (const char* name : {"a@b", "a:b", "100%", "caf\xc3\xa9 1"}) {
    const std::string address = AtNode(name, "db:7200");
    EXPECT_EQ(NodeIn(address), NodeLabel(name));
    EXPECT_EQ(WithoutNode(address), "db:7200");
  }
  EXPECT_EQ(NodeIn("caf\xc3\xa9@db:7200"), "caf%C3%A9");
}

TEST(NodeAddress, ASearchGoesOnLongerBehindMoreNodes) {
  const auto connections = [](int nodes) {
    Redials redials;
    int count = 1;
    while (redials.Missed(std::to_string(count % nodes))) ++count;
    return count;
  };
  EXPECT_EQ(connections(1), 10);
  EXPECT_EQ(connections(15), 150);
}

}  // namespace
}  // namespace sextant

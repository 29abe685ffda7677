// HOST:PORT, with and without the brackets of IPv6.
#include "common/base/host_port.h"

#include <gtest/gtest.h>

namespace sextant {
namespace {

TEST(HostPortTest, ParsesNamesAndAddresses) {
  const struct {
    const char *text, *host;
    int port;
  } cases[] = {{"db1:7200", "db1", 7200},
               {"10.0.0.1:0", "10.0.0.1", 0},
               {"[::1]:65535", "::1", 65535},
               {"[fe80::1%eth0]:1", "fe80::1%eth0", 1}};
  for (const auto& expected : cases) {
    const HostPort parsed = ParseHostPort(expected.text).value_or(HostPort());
    EXPECT_EQ(parsed.host, expected.host);
    EXPECT_EQ(parsed.port, expected.port);
  }
}

TEST(HostPortTest, RefusesAMissingPartAndAWrongPort) {
  for (const char* text :
       {"", "db1", "db1:", ":7200", "[]:7200", "[::1]", "db1:65536", "db1:-1", "db1:72x"}) {
    EXPECT_FALSE(ParseHostPort(text).has_value()) << text;
    EXPECT_FALSE(IsGrpcTarget(text)) << text;
  }
  EXPECT_TRUE(IsGrpcTarget("unix:/run/sextant.sock"));
  EXPECT_TRUE(IsGrpcTarget("dns:///db1:7200"));
}

TEST(HostPortTest, TakesTheHostAndReplacesThePort) {
  EXPECT_EQ(HostOf("db1"), "db1");
  EXPECT_EQ(HostOf("[::1]"), "::1");
  EXPECT_EQ(HostOf("[::1]:80"), "::1");
  EXPECT_EQ(WithPort("[::]:0", 7200), "[::]:7200");
  EXPECT_EQ(WithPort("db1", 7200), "db1:7200");
}

}  // namespace
}  // namespace sextant

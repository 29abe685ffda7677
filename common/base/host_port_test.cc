// HOST:PORT, with and without the brackets of IPv6.
#include "common/base/host_port.h"

#include <gtest/gtest.h>

namespace sextant {
namespace {

TEST(HostPortTest, ParsesWhatItPrints) {
  for (const HostPort& address : {HostPort{"db1", 7200}, HostPort{"10.0.0.1", 0},
                                  HostPort{"::1", 65535}, HostPort{"fe80::1%eth0", 1}}) {
    const HostPort parsed = ParseHostPort(address.ToString()).value_or(HostPort());
    EXPECT_EQ(parsed.host, address.host);
    EXPECT_EQ(parsed.port, address.port);
  }
  EXPECT_EQ((HostPort{"::1", 7200}).ToString(), "[::1]:7200");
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

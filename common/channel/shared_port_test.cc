// SharedPort: each connection goes to whom its first byte names, with that byte unread.
#include "common/channel/shared_port.h"

#include <sys/socket.h>
#include <unistd.h>

#include "common/base/text.h"
#include "common/channel/sockets.h"
#include "common/run/outcome.h"
#include "gtest/gtest.h"
#include "tests/support/await.h"
#include "tests/support/status_matchers.h"

namespace sextant::channel {
namespace {

char FirstOf(int fd) {
  char first = 0;
  EXPECT_EQ(::recv(fd, &first, 1, 0), 1);
  ::close(fd);
  return first;
}

TEST(SharedPortTest, TellsRedoChannelsFromGrpc) {
  const run::Outcome<int> redo, grpc;
  auto port = SharedPort::Listen("127.0.0.1:0");
  ASSERT_OK(port);
  (*port)->Serve([&](int fd) { redo.Set(fd); }, [&](int fd) { grpc.Set(fd); });
  const std::string address = Text("ipv4:127.0.0.1:", (*port)->port());
  for (const char first : {'P', '\xd7'}) {
    const auto client = ConnectTo(address);
    ASSERT_OK(client);
    ASSERT_TRUE(sextant::testing::Await(
        [&] { return ::send(*client, &first, 1, MSG_NOSIGNAL | MSG_DONTWAIT) == 1; }));
    EXPECT_EQ(FirstOf((first == 'P' ? grpc : redo).Take()), first);
    ::close(*client);
  }
}

TEST(SharedPortTest, ListensWhereItIsTold) {
  const auto port = SharedPort::Listen("127.0.0.1:0");
  ASSERT_OK(port);
  const std::string number = Text((*port)->port());
  EXPECT_TRUE(absl::IsUnavailable(SharedPort::Listen("127.0.0.1:" + number).status()));
  EXPECT_TRUE(absl::IsUnavailable(SharedPort::Listen("192.0.2.1:0").status()));
  for (const char* everywhere : {"0.0.0.0:0", "localhost:0"}) {
    const auto other = SharedPort::Listen(everywhere);
    ASSERT_OK(other);
    const auto client = ConnectTo(Text("ipv4:127.0.0.1:", (*other)->port()));
    ASSERT_OK(client);
    ::close(*client);
  }
}

}  // namespace
}  // namespace sextant::channel

// The owner of a connection's other end, as the kernel tells it.
#include "common/channel/peer_account.h"

#include <gtest/gtest.h>
#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <string>

namespace sextant::channel {
namespace {

class PeerAccountTest : public ::testing::TestWithParam<const char*> {
 protected:
  void SetUp() override {
    addrinfo hints{};
    hints.ai_flags = AI_NUMERICHOST;
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* at = nullptr;
    ASSERT_EQ(::getaddrinfo(GetParam(), "0", &hints, &at), 0);
    listener_ = ::socket(at->ai_family, SOCK_STREAM, 0);
    client_ = ::socket(at->ai_family, SOCK_STREAM, 0);
    const bool is_connected = ::bind(listener_, at->ai_addr, at->ai_addrlen) == 0 &&
                              ::listen(listener_, 1) == 0 &&
                              ::getsockname(listener_, at->ai_addr, &at->ai_addrlen) == 0 &&
                              ::connect(client_, at->ai_addr, at->ai_addrlen) == 0;
    ::freeaddrinfo(at);
    if (!is_connected) GTEST_SKIP() << "this host does not have " << GetParam();
    server_ = ::accept(listener_, nullptr, nullptr);
  }
  void TearDown() override {
    for (const int fd : {listener_, client_, server_}) ::close(fd);
  }

  int listener_ = -1, client_ = -1, server_ = -1;
};

TEST_P(PeerAccountTest, IsTheOwnerOfTheOtherSocket) {
  EXPECT_TRUE(CheckAccountsAreKnown().ok());
  EXPECT_EQ(AccountOfPeer(server_), ::geteuid());
  if (::geteuid() != 0) return;
  constexpr uid_t kNobody = 65534;
  if (::fchown(client_, kNobody, kNobody) != 0) return;  // A user namespace may lack that account.
  EXPECT_EQ(AccountOfPeer(server_), kNobody);
}

TEST_P(PeerAccountTest, IsKnownAfterTheClientHasSentAll) {
  ASSERT_EQ(::shutdown(client_, SHUT_WR), 0);
  EXPECT_EQ(AccountOfPeer(server_), ::geteuid());
}

// The kernel reports a closed socket as root's, and its last bytes can still be read.
TEST_P(PeerAccountTest, IsUnknownOnceTheClientHasClosed) {
  ::close(client_);
  client_ = -1;
  EXPECT_EQ(AccountOfPeer(server_), std::nullopt);
  EXPECT_EQ(AccountOfPeer(listener_), std::nullopt);
}

INSTANTIATE_TEST_SUITE_P(Families, PeerAccountTest,
                         ::testing::Values("127.0.0.1", "::1", "::ffff:127.0.0.1"));

}  // namespace
}  // namespace sextant::channel

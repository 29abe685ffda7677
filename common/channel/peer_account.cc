// See peer_account.h. The kernel finds a socket by its two addresses (sock_diag(7)).
#include "common/channel/peer_account.h"

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdlib>
#include <cstring>
#include <mutex>

namespace sextant::channel {
namespace {

union TcpEnd {
  sockaddr_in6 v6;
  sockaddr_in v4;
  sockaddr any;
};

bool ReadEnd(int (*name_of)(int, sockaddr*, socklen_t*), int fd, TcpEnd* end) {
  socklen_t size = sizeof *end;
  return name_of(fd, &end->any, &size) == 0 &&
         (end->any.sa_family == AF_INET || end->any.sa_family == AF_INET6);
}

void CopyEnd(const TcpEnd& end, __be32* host, __be16* port) {
  *port = end.v4.sin_port;  // It is at the same place in both families.
  if (end.any.sa_family == AF_INET) {
    *host = end.v4.sin_addr.s_addr;
  } else {
    std::memcpy(host, &end.v6.sin6_addr, sizeof end.v6.sin6_addr);
  }
}

// The socket at `from` that is connected to `to`, or else the one that listens at `from`.
std::optional<inet_diag_msg> FindTcpSocket(const TcpEnd& from, const TcpEnd& to) {
  struct {
    nlmsghdr header;
    inet_diag_req_v2 body;
  } request{};
  request.header.nlmsg_len = sizeof request;
  request.header.nlmsg_type = SOCK_DIAG_BY_FAMILY;
  request.header.nlmsg_flags = NLM_F_REQUEST;
  request.body.sdiag_family = static_cast<uint8_t>(from.any.sa_family);
  request.body.sdiag_protocol = IPPROTO_TCP;
  request.body.idiag_states = ~0U;
  inet_diag_sockid& id = request.body.id;
  id.idiag_cookie[0] = id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;
  CopyEnd(from, id.idiag_src, &id.idiag_sport);
  CopyEnd(to, id.idiag_dst, &id.idiag_dport);

  // The socket stays open, so that the owner is still known when descriptors have run out.
  static std::mutex mutex;
  static int kernel = -1;
  static uint32_t sequence = 0;
  const std::lock_guard lock(mutex);
  if (kernel < 0) {
    kernel = ::socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG);
  }
  request.header.nlmsg_seq = ++sequence;
  if (kernel < 0 || ::send(kernel, &request, sizeof request, 0) < 0) return std::nullopt;
  struct {
    nlmsghdr header;
    inet_diag_msg body;
  } reply{};
  // The kernel has answered when `send` returns.
  while (::recv(kernel, &reply, sizeof reply, MSG_DONTWAIT) > 0) {
    if (reply.header.nlmsg_seq != sequence) continue;
    if (reply.header.nlmsg_type == SOCK_DIAG_BY_FAMILY) return reply.body;
    break;
  }
  return std::nullopt;
}

}  // namespace

bool IsOwnerOnly() {
  static const bool kIsSet = std::getenv(kOwnerOnlyVariable) != nullptr;
  return kIsSet;
}

std::optional<uid_t> AccountOfPeer(int fd) {
  TcpEnd own{}, peer{};
  if (!ReadEnd(::getsockname, fd, &own) || !ReadEnd(::getpeername, fd, &peer)) return std::nullopt;
  const std::optional<inet_diag_msg> found = FindTcpSocket(peer, own);
  // A listener only shares the peer's port. A closed socket has no inode, and seems to be root's.
  if (!found || found->idiag_state == TCP_LISTEN || found->idiag_inode == 0) return std::nullopt;
  return found->idiag_uid;
}

bool IsStranger(int fd) {
  if (!IsOwnerOnly()) return false;
  const std::optional<uid_t> account = AccountOfPeer(fd);
  return account != uid_t{0} && account != ::geteuid();
}

absl::Status CheckAccountsAreKnown() {
  TcpEnd end{};
  end.v4.sin_family = AF_INET;
  end.v4.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const bool is_found = fd >= 0 && ::bind(fd, &end.any, sizeof end.v4) == 0 &&
                        ::listen(fd, 1) == 0 && ReadEnd(::getsockname, fd, &end) &&
                        FindTcpSocket(end, end).has_value();
  if (fd >= 0) ::close(fd);
  if (is_found) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "this system does not tell which account a connection belongs to (NETLINK_SOCK_DIAG), so "
      "other accounts cannot be kept out: run `sextant cluster up` with --secure for TLS, or with "
      "--insecure to admit them");
}

}  // namespace sextant::channel

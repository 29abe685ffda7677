// See sockets.h.
#include "common/channel/sockets.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "absl/strings/str_replace.h"
#include "common/base/host_port.h"
#include "common/base/text.h"

namespace sextant::channel {
namespace {

// "ipv4:127.0.0.1:7001", "ipv6:%5B::1%5D:7001" or "ipv6:[::1]:7001"
std::optional<HostPort> ParsePeer(const std::string& peer) {
  return ParseHostPort(absl::StrReplaceAll(
      peer, {{"ipv4:", ""}, {"ipv6:", ""}, {"%5B", "["}, {"%5D", "]"}, {"%25", "%"}}));
}

}  // namespace

void PrepareSocket(int fd) {
  const int on = 1, idle_s = 10, interval_s = 5, count = 3;
  const unsigned patience_ms = 60'000;
  ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  ::setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
  ::setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_s, sizeof idle_s);
  ::setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval_s, sizeof interval_s);
  ::setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &count, sizeof count);
  ::setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &patience_ms, sizeof patience_ms);
}

absl::StatusOr<int> ConnectTo(const std::string& peer) {
  const std::optional<HostPort> to = ParsePeer(peer);
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (!to || ::getaddrinfo(to->host.c_str(), Text(to->port).c_str(), &hints, &found) != 0) {
    return absl::UnavailableError(Text("not a TCP address: ", peer));
  }
  const int fd = ::socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  const bool is_well =
      fd >= 0 && (::connect(fd, found->ai_addr, found->ai_addrlen) == 0 || errno == EINPROGRESS);
  const int error = errno;
  ::freeaddrinfo(found);
  if (is_well) {
    PrepareSocket(fd);
    return fd;
  }
  if (fd >= 0) ::close(fd);
  return absl::UnavailableError(Text("cannot connect to ", peer, ": ", std::strerror(error)));
}

bool TakePrefix(int fd, char prefix) {
  char first = 0;
  return ::recv(fd, &first, 1, MSG_PEEK | MSG_DONTWAIT) == 1 && first == prefix &&
         ::recv(fd, &first, 1, MSG_DONTWAIT) == 1;
}

std::string NumericAddress(std::string_view host, std::string_view port) {
  constexpr std::string_view kMappedIpv4 = "::ffff:";
  if (host.starts_with(kMappedIpv4) && host.find('.') != std::string_view::npos) {
    host.remove_prefix(kMappedIpv4.size());
  }
  const bool is_ipv6 = host.find(':') != std::string_view::npos;
  return is_ipv6 ? Text("[", host, "]:", port) : Text(host, ":", port);
}

std::string RemoteAddress(int fd) {
  sockaddr_storage address{};
  socklen_t size = sizeof address;
  char host[NI_MAXHOST], port[NI_MAXSERV];
  if (::getpeername(fd, reinterpret_cast<sockaddr*>(&address), &size) != 0 ||
      ::getnameinfo(reinterpret_cast<sockaddr*>(&address), size, host, sizeof host, port,
                    sizeof port, NI_NUMERICHOST | NI_NUMERICSERV) != 0) {
    return "an unknown address";
  }
  return NumericAddress(host, port);
}

std::string AddressOfPeer(const std::string& peer) {
  const std::optional<HostPort> at = peer.starts_with("ipv") ? ParsePeer(peer) : std::nullopt;
  return at ? NumericAddress(at->host, Text(at->port)) : peer.substr(peer.find(':') + 1);
}

std::vector<std::string> HostsToListenAt(const std::string& host) {
  if (host == "0.0.0.0") return {"::", host};
  return {host};
}

}  // namespace sextant::channel

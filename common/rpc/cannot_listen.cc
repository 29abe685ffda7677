// See cannot_listen.h.
#include "common/rpc/cannot_listen.h"

#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "common/base/host_port.h"
#include "common/base/text.h"

namespace sextant::rpc {
namespace {

// 0, or why not.
int TryToListen(const addrinfo& at) {
  const int fd = socket(at.ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return errno;
  const int on = 1;  // as a server does
  setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  const bool can = bind(fd, at.ai_addr, at.ai_addrlen) == 0 && listen(fd, 1) == 0;
  const int error = can ? 0 : errno;
  close(fd);
  return error;
}

std::string Reason(int error) {
  switch (error) {
    case 0:
      return "another program was using the port a moment ago. Start this server again";
    case EADDRINUSE:
      return "another program is using the port (`ss -ltnp` shows which). Stop it, then start this "
             "server again";
    case EADDRNOTAVAIL:
      return "the address does not belong to this host";
    case EACCES:
      return "only root can listen on this port";
    default:
      return std::strerror(error);
  }
}

}  // namespace

absl::Status CannotListen(const std::string& address) {
  const std::optional<HostPort> at = ParseHostPort(address);
  if (!at) return absl::InvalidArgumentError(Text("cannot listen on ", address, ": not HOST:PORT"));
  addrinfo hints{};
  hints.ai_flags = AI_PASSIVE;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int unknown = getaddrinfo(at->host.c_str(), Text(at->port).c_str(), &hints, &found);
  const std::string reason = unknown != 0 ? gai_strerror(unknown) : Reason(TryToListen(*found));
  if (unknown == 0) freeaddrinfo(found);
  return absl::UnavailableError(Text("cannot listen on ", address, ": ", reason));
}

}  // namespace sextant::rpc

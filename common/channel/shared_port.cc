// See shared_port.h.
#include "common/channel/shared_port.h"

#include <netdb.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <optional>
#include <utility>

#include "common/base/check.h"
#include "common/base/host_port.h"
#include "common/base/text.h"
#include "common/channel/frames.h"
#include "common/channel/sockets.h"
#include "common/run/clock.h"
#include "common/run/process_limits.h"
#include "common/run/watchdog.h"

namespace sextant::channel {
namespace {

// Who says nothing for so long is gRPC's, which has rules for that.
constexpr absl::Duration kPatience = absl::Seconds(5);

struct Undecided {
  int fd;
  Instant until;
};

int PortOf(int fd) {
  sockaddr_storage address{};
  socklen_t size = sizeof address;
  SEXTANT_CHECK(::getsockname(fd, reinterpret_cast<sockaddr*>(&address), &size) == 0);
  // The port is at the same place in both families.
  return ntohs(reinterpret_cast<const sockaddr_in*>(&address)->sin_port);
}

// A descriptor, or -1. `port`, unless 0, is taken in the place of any.
int ListenAt(const addrinfo& at, int port) {
  sockaddr_storage address{};
  std::memcpy(&address, at.ai_addr, at.ai_addrlen);
  auto& its_port = reinterpret_cast<sockaddr_in*>(&address)->sin_port;
  if (its_port == 0) its_port = htons(static_cast<uint16_t>(port));
  const int fd = ::socket(at.ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) return -1;
  const int on = 1, off = 0;
  ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  if (at.ai_family == AF_INET6) ::setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
  if (::bind(fd, reinterpret_cast<const sockaddr*>(&address), at.ai_addrlen) == 0 &&
      ::listen(fd, SOMAXCONN) == 0) {
    return fd;
  }
  ::close(fd);
  return -1;
}

// At each address that the name has.
std::vector<int> ListenAtAll(const std::string& host, const std::string& port) {
  std::vector<int> listeners;
  addrinfo hints{};
  hints.ai_flags = AI_PASSIVE;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (::getaddrinfo(host.c_str(), port.c_str(), &hints, &found) != 0) return listeners;
  for (const addrinfo* at = found; at != nullptr; at = at->ai_next) {
    const int fd = ListenAt(*at, listeners.empty() ? 0 : PortOf(listeners.front()));
    if (fd >= 0) listeners.push_back(fd);
  }
  ::freeaddrinfo(found);
  return listeners;
}

// Whether frames come; nullopt: nothing has come yet.
std::optional<bool> IsFrames(int fd) {
  char first = 0;
  const ssize_t got = ::recv(fd, &first, 1, MSG_PEEK | MSG_DONTWAIT);
  if (got < 0 && (errno == EAGAIN || errno == EINTR)) return std::nullopt;
  return got == 1 &&
         (first == static_cast<char>(FrameKind::kHello) || first == kAppendChannelPrefix);
}

}  // namespace

absl::StatusOr<std::unique_ptr<SharedPort>> SharedPort::Listen(const std::string& address) {
  const std::optional<HostPort> parsed = ParseHostPort(address);
  if (!parsed) return absl::InvalidArgumentError(Text(address, " is not HOST:PORT"));
  const std::string port = Text(parsed->port);
  std::vector<int> listeners;
  for (const std::string& host : HostsToListenAt(parsed->host)) {
    if (listeners.empty()) listeners = ListenAtAll(host, port);
  }
  if (listeners.empty()) return absl::UnavailableError(Text("cannot listen on ", address));
  const int bound = PortOf(listeners.front());
  return std::unique_ptr<SharedPort>(new SharedPort(std::move(listeners), bound));
}

SharedPort::SharedPort(std::vector<int> listeners, int port)
    : listeners_(std::move(listeners)), port_(port), stop_(::eventfd(0, EFD_CLOEXEC)) {
  SEXTANT_CHECK(stop_ >= 0) << std::strerror(errno);
}

SharedPort::~SharedPort() {
  if (thread_.joinable()) {
    SEXTANT_CHECK(::eventfd_write(stop_, 1) == 0);
    thread_.join();
  }
  for (const int fd : listeners_) ::close(fd);
  ::close(stop_);
}

void SharedPort::Serve(Taker take_frames, Taker take_grpc) {
  take_frames_ = std::move(take_frames);
  take_grpc_ = std::move(take_grpc);
  thread_ = run::Thread("accept", [this] { Run(); });
}

void SharedPort::Run() {
  std::vector<Undecided> undecided;
  while (true) {
    std::vector<pollfd> watched = {{stop_, POLLIN, 0}};
    for (const int fd : listeners_) watched.push_back({fd, POLLIN, 0});
    for (const Undecided& one : undecided) watched.push_back({one.fd, POLLIN, 0});
    ::poll(watched.data(), watched.size(), undecided.empty() ? -1 : 1000);
    if (watched[0].revents != 0) break;
    const run::Watched accepting(run::Task::kThread);
    const Instant now = run::Now();
    for (const int listener : listeners_) {
      const int fd = ::accept4(listener, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
      if (fd >= 0) {
        PrepareSocket(fd);
        const int placed = run::PlaceAcceptedSocket(fd);
        if (placed >= 0) undecided.push_back({placed, now + kPatience});
      } else if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
        run::Pause(absl::Milliseconds(10));  // it stays readable
      }
    }
    std::erase_if(undecided, [&](const Undecided& one) {
      const std::optional<bool> is_frames = IsFrames(one.fd);
      if (!is_frames && now < one.until) return false;
      (is_frames.value_or(false) ? take_frames_ : take_grpc_)(one.fd);
      return true;
    });
  }
  for (const Undecided& one : undecided) ::close(one.fd);
}

}  // namespace sextant::channel

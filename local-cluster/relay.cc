// See relay.h.
#include "local-cluster/relay.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <deque>
#include <map>
#include <mutex>
#include <utility>
#include <vector>

#include "common/base/check.h"
#include "common/base/host_port.h"
#include "common/base/prng.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/channel/peer_account.h"
#include "common/run/thread.h"

namespace sextant::fault {
namespace {

using Clock = std::chrono::steady_clock;

constexpr size_t kChunkBytes = 64 << 10;
// Held back in one direction of one connection; beyond it the sender's own buffers fill.
constexpr size_t kMaxHeldBytes = 1 << 20;

absl::Status SocketFailed(const char* what) {
  return absl::UnavailableError(Text("relay: ", what, ": ", std::strerror(errno)));
}

struct SocketAddress {
  sockaddr_storage storage{};
  socklen_t size = 0;

  sockaddr* get() { return reinterpret_cast<sockaddr*>(&storage); }
  // The port is at the same place in both families.
  int port() const { return ntohs(reinterpret_cast<const sockaddr_in*>(&storage)->sin_port); }
  int NewSocket() const {
    return ::socket(storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  }
};

// Of "127.0.0.1:4711" or "[::1]:4711"; port 0 is any.
absl::StatusOr<SocketAddress> ParseSocketAddress(const std::string& text) {
  const std::optional<HostPort> parsed = ParseHostPort(text);
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
  addrinfo* found = nullptr;
  if (!parsed ||
      ::getaddrinfo(parsed->host.c_str(), Text(parsed->port).c_str(), &hints, &found) != 0) {
    return absl::InvalidArgumentError(
        Text("relay: ", text,
             " is not an IP address with a port, such as 127.0.0.1:7010 or [::1]:7010"));
  }
  SocketAddress address{.size = found->ai_addrlen};
  std::memcpy(&address.storage, found->ai_addr, address.size);
  ::freeaddrinfo(found);
  return address;
}

absl::StatusOr<int> Listen(SocketAddress address) {
  const int listener = address.NewSocket();
  if (listener < 0) return SocketFailed("socket");
  const int on = 1;  // a port of its own is taken again at once, whoever was connected to it
  if (address.port() != 0) ::setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  if (::bind(listener, address.get(), address.size) == 0 && ::listen(listener, 64) == 0) {
    return listener;
  }
  const absl::Status failed = SocketFailed("listen");
  ::close(listener);
  return failed;
}

void CloseWithReset(int fd) {
  const linger now = {.l_onoff = 1, .l_linger = 0};
  ::setsockopt(fd, SOL_SOCKET, SO_LINGER, &now, sizeof now);
  ::close(fd);
}

struct Link {
  std::string from, to;
  SocketAddress target;
  int listener = -1;
  LinkFault fault;
};

// Bytes on their way from one socket to the other.
struct Pipe {
  struct Chunk {
    Clock::time_point due;
    std::string bytes;
  };
  int in = -1, out = -1;
  std::deque<Chunk> chunks;
  size_t held_bytes = 0;
  size_t sent_of_first = 0;
  uint32_t interest = EPOLLIN | EPOLLRDHUP;  // for which `in` is watched
  bool is_blocked = false;                   // a chunk is due, and `out` does not take it
  bool has_ended = false;                    // the sender has closed
  bool has_told = false;                     // ... and the receiver knows
  bool is_broken =
      false;  // the sender has gone while it was stalled: the receiver must not know yet
};

struct Connection {
  Link* link = nullptr;
  Pipe there, back;
  bool is_connecting = true;
  bool has_event = true;  // since it was last served
};

class EpollRelay final : public Relay {
 public:
  EpollRelay()
      : epoll_(::epoll_create1(EPOLL_CLOEXEC)), wake_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {}
  ~EpollRelay() override {
    if (thread_.joinable()) {
      is_stopping_ = true;
      Wake();
      thread_.join();
    }
    while (!connections_.empty()) Reset(connections_.begin()->second.get());
    for (const auto& [name, link] : links_) ::close(link->listener);
    ::close(epoll_);
    ::close(wake_);
  }

  absl::Status StartThread() {
    if (epoll_ < 0 || wake_ < 0) return SocketFailed("epoll");
    Watch(wake_, EPOLLIN);
    thread_ = run::Thread("relay", [this] { Run(); });
    return absl::OkStatus();
  }

  absl::StatusOr<int> AddLink(const std::string& from, const std::string& to,
                              const std::string& target, const std::string& listen) override {
    ASSIGN_OR_RETURN(const SocketAddress target_address, ParseSocketAddress(target));
    ASSIGN_OR_RETURN(SocketAddress address, ParseSocketAddress(listen));
    ASSIGN_OR_RETURN(const int listener, Listen(address));
    ::getsockname(listener, address.get(), &address.size);
    std::lock_guard lock(mutex_);
    auto link = std::make_unique<Link>(Link{from, to, target_address, listener, {}});
    const auto [place, is_new] = links_.emplace(std::pair(from, to), std::move(link));
    if (!is_new) {
      ::close(listener);
      return absl::AlreadyExistsError(
          Text("relay: there is already a link from ", from, " to ", to));
    }
    listeners_[listener] = place->second.get();
    Watch(listener, EPOLLIN);
    return address.port();
  }

  absl::Status Set(const std::string& from, const std::string& to,
                   const LinkFault& fault) override {
    std::lock_guard lock(mutex_);
    const auto link = links_.find({from, to});
    if (link == links_.end()) {
      return absl::NotFoundError(Text("relay: no link from ", from, " to ", to));
    }
    link->second->fault = fault;
    Wake();
    return absl::OkStatus();
  }

  void HealAll() override {
    std::lock_guard lock(mutex_);
    for (const auto& [name, link] : links_) link->fault = {};
    Wake();
  }

  uint64_t passed_bytes() const override {
    std::lock_guard lock(mutex_);  // held from where bytes are sent to where they are counted
    return passed_bytes_;
  }

 private:
  void Wake() {
    const uint64_t one = 1;
    // Full means that it is awake anyway.
    [[maybe_unused]] const ssize_t written = ::write(wake_, &one, sizeof one);
  }

  void Watch(int fd, uint32_t events) {
    epoll_event event{.events = events, .data = {.fd = fd}};
    SEXTANT_CHECK(::epoll_ctl(epoll_, EPOLL_CTL_ADD, fd, &event) == 0) << std::strerror(errno);
  }
  void Rewatch(Pipe* pipe, uint32_t events) const {
    if (pipe->is_broken || std::exchange(pipe->interest, events) == events) return;
    epoll_event event{.events = events, .data = {.fd = pipe->in}};
    SEXTANT_CHECK(::epoll_ctl(epoll_, EPOLL_CTL_MOD, pipe->in, &event) == 0)
        << std::strerror(errno);
  }

  // Delays may be fractions of a millisecond, which epoll_wait cannot wait for.
  void Run() {
    ::prctl(PR_SET_TIMERSLACK, 1UL);
    std::vector<epoll_event> events(64);
    while (!is_stopping_) {
      pollfd polled{.fd = epoll_, .events = POLLIN, .revents = 0};
      const timespec timeout = absl::ToTimespec(TimeToNextChunk());
      const int count =
          ::ppoll(&polled, 1, &timeout, nullptr) > 0
              ? ::epoll_wait(epoll_, events.data(), static_cast<int>(events.size()), 0)
              : 0;
      std::lock_guard lock(mutex_);
      for (int i = 0; i < count; ++i) Handle(events[i].data.fd, events[i].events);
      Pump();
    }
  }

  void Handle(int fd, uint32_t events) {
    if (fd == wake_) {
      uint64_t ignored;
      [[maybe_unused]] const ssize_t got = ::read(wake_, &ignored, sizeof ignored);
      for (const auto& [connection, owned] : connections_) connection->has_event = true;
    } else if (const auto listener = listeners_.find(fd); listener != listeners_.end()) {
      Accept(listener->second);
    } else if (const auto connection = sockets_.find(fd); connection != sockets_.end()) {
      connection->second->has_event = true;
      if ((events & EPOLLOUT) != 0) connection->second->is_connecting = false;
      if ((events & (EPOLLERR | EPOLLHUP)) != 0) Broke(fd, connection->second);
    }
  }

  // Reading tells what it is, once the direction is not stalled.
  void Broke(int fd, Connection* connection) {
    const bool is_there = connection->there.in == fd;
    Pipe& pipe = is_there ? connection->there : connection->back;
    const LinkFault& fault = connection->link->fault;
    if (!(is_there ? fault.there : fault.back).is_stalled || pipe.is_broken) return;
    pipe.is_broken = true;
    ::epoll_ctl(epoll_, EPOLL_CTL_DEL, fd, nullptr);  // or it would be told of for ever
  }

  void Accept(Link* link) {
    while (true) {
      const int from = ::accept4(link->listener, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
      if (from < 0) return;
      const int to = link->target.NewSocket();
      // The target would take a stranger for the relay's own account.
      if (link->fault.is_cut || to < 0 || channel::IsStranger(from) ||
          (::connect(to, link->target.get(), link->target.size) != 0 && errno != EINPROGRESS)) {
        CloseWithReset(from);
        if (to >= 0) ::close(to);
        continue;
      }
      const int on = 1;
      ::setsockopt(from, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
      ::setsockopt(to, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
      auto connection = std::make_unique<Connection>();
      connection->link = link;
      connection->there.in = connection->back.out = from;
      connection->there.out = connection->back.in = to;
      sockets_[from] = sockets_[to] = connection.get();
      connection->back.interest |= EPOLLOUT;
      Watch(from, connection->there.interest);
      Watch(to, connection->back.interest);
      Connection* const key = connection.get();
      connections_.emplace(key, std::move(connection));
    }
  }

  // Serves the connections that have an event, or a chunk that is due.
  void Pump() {
    const Clock::time_point now = Clock::now();
    std::vector<Connection*> open;
    for (const auto& [connection, owned] : connections_) {
      if (std::exchange(connection->has_event, false) || NextDue(*connection) <= now) {
        open.push_back(connection);
      }
    }
    for (Connection* const connection : open) {
      const LinkFault& fault = connection->link->fault;
      if (fault.is_cut || !Move(connection, &connection->there, fault.there) ||
          !Move(connection, &connection->back, fault.back) ||
          (connection->there.has_told && connection->back.has_told)) {
        Reset(connection);
      } else {
        SetInterest(connection);
      }
    }
  }

  // False: the connection is broken.
  bool Move(Connection* connection, Pipe* pipe, const Direction& direction) {
    if (direction.is_stalled) return true;
    if (pipe->is_broken) return false;
    const Clock::time_point now = Clock::now();
    char buffer[kChunkBytes];
    while (!pipe->has_ended && pipe->held_bytes < kMaxHeldBytes) {
      const ssize_t got = ::recv(pipe->in, buffer, sizeof buffer, MSG_DONTWAIT);
      if (got < 0 && (errno == EAGAIN || errno == ENOTCONN)) break;
      if (got < 0) return false;
      if (got == 0) {
        pipe->has_ended = true;
        break;
      }
      const absl::Duration delay = direction.delay + direction.jitter * prng_.Below(1000) / 1000;
      pipe->chunks.push_back(
          {now + absl::ToChronoNanoseconds(delay), std::string(buffer, static_cast<size_t>(got))});
      pipe->held_bytes += static_cast<size_t>(got);
      if (static_cast<size_t>(got) < sizeof buffer) break;
    }
    const bool is_alive = Deliver(*connection, pipe, now);
    pipe->is_blocked = !pipe->chunks.empty() && pipe->chunks.front().due <= now;
    return is_alive;
  }

  bool Deliver(const Connection& connection, Pipe* pipe, Clock::time_point now) {
    if (pipe == &connection.there && connection.is_connecting) return true;
    while (!pipe->chunks.empty() && pipe->chunks.front().due <= now) {
      const std::string& bytes = pipe->chunks.front().bytes;
      const ssize_t sent = ::send(pipe->out, bytes.data() + pipe->sent_of_first,
                                  bytes.size() - pipe->sent_of_first, MSG_DONTWAIT | MSG_NOSIGNAL);
      if (sent < 0) return errno == EAGAIN;
      passed_bytes_ += static_cast<uint64_t>(sent);
      pipe->sent_of_first += static_cast<size_t>(sent);
      if (pipe->sent_of_first < bytes.size()) return true;
      pipe->held_bytes -= bytes.size();
      pipe->sent_of_first = 0;
      pipe->chunks.pop_front();
    }
    if (pipe->has_ended && !pipe->has_told && pipe->chunks.empty()) {
      pipe->has_told = true;
      ::shutdown(pipe->out, SHUT_WR);
    }
    return true;
  }

  void SetInterest(Connection* connection) const {
    const LinkFault& fault = connection->link->fault;
    Pipe &there = connection->there, &back = connection->back;
    Rewatch(&there, Interest(there, fault.there, back, fault.back));
    Rewatch(&back, Interest(back, fault.back, there, fault.there) |
                       (connection->is_connecting ? EPOLLOUT : 0u));
  }

  // Of the socket that `in` reads from and `out` writes to.
  static uint32_t Interest(const Pipe& in, const Direction& inward, const Pipe& out,
                           const Direction& outward) {
    uint32_t events = 0;
    if (!inward.is_stalled && !in.has_ended && in.held_bytes < kMaxHeldBytes) events |= EPOLLIN;
    if (!outward.is_stalled && out.is_blocked) events |= EPOLLOUT;
    return events;
  }

  // A blocked pipe does not count: epoll reports when its receiver takes bytes again.
  static Clock::time_point NextDue(const Connection& connection) {
    const auto due = [](const Pipe& pipe, const Direction& direction) {
      const bool waits = !direction.is_stalled && !pipe.is_blocked && !pipe.chunks.empty();
      return waits ? pipe.chunks.front().due : Clock::time_point::max();
    };
    const LinkFault& fault = connection.link->fault;
    return std::min(due(connection.there, fault.there), due(connection.back, fault.back));
  }

  absl::Duration TimeToNextChunk() {
    std::lock_guard lock(mutex_);
    const Clock::time_point now = Clock::now();
    Clock::time_point next = now + std::chrono::hours(1);
    for (const auto& [connection, owned] : connections_)
      next = std::min(next, NextDue(*connection));
    return absl::FromChrono(std::max(next, now) - now);
  }

  void Reset(Connection* connection) {
    for (const int fd : {connection->there.in, connection->back.in}) {
      sockets_.erase(fd);
      ::epoll_ctl(epoll_, EPOLL_CTL_DEL, fd, nullptr);
      CloseWithReset(fd);
    }
    connections_.erase(connection);
  }

  const int epoll_, wake_;
  std::atomic<bool> is_stopping_{false};
  mutable std::mutex mutex_;  // of all below
  uint64_t passed_bytes_ = 0;
  Prng prng_{1};
  std::map<std::pair<std::string, std::string>, std::unique_ptr<Link>> links_;  // from, to
  std::map<int, Link*> listeners_;                                              // by descriptor
  std::map<Connection*, std::unique_ptr<Connection>> connections_;
  std::map<int, Connection*> sockets_;  // both of each
  run::Thread thread_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Relay>> Relay::Start() {
  auto relay = std::make_unique<EpollRelay>();
  RETURN_IF_ERROR(relay->StartThread());
  return relay;
}

}  // namespace sextant::fault

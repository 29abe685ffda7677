// The raw floor: one TCP connection a replica, one thread each, nothing but bytes and counts.
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstring>

#include "bench/floor/floor.h"
#include "bench/floor/synced_file.h"
#include "common/base/check.h"
#include "common/base/crc32c.h"

namespace sextant::bench {
namespace {

constexpr size_t kBufferBytes = 1 << 20;

void SetNoDelay(int fd) {
  const int on = 1;
  SEXTANT_CHECK(::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) == 0);
}

sockaddr_in Loopback(int port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<uint16_t>(port));
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return address;
}

int Connect(int port) {
  const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const sockaddr_in address = Loopback(port);
  SEXTANT_CHECK(::connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0)
      << "connect to port " << port << ": " << std::strerror(errno);
  SetNoDelay(fd);
  return fd;
}

struct Listener {
  int fd;
  int port;
};

Listener Listen() {
  const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in address = Loopback(0);
  socklen_t length = sizeof address;
  SEXTANT_CHECK(::bind(fd, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0 &&
                ::listen(fd, 4) == 0 &&
                ::getsockname(fd, reinterpret_cast<sockaddr*>(&address), &length) == 0)
      << std::strerror(errno);
  return {fd, ntohs(address.sin_port)};
}

int Accept(const Listener& listener) {
  const int fd = ::accept(listener.fd, nullptr, nullptr);
  SEXTANT_CHECK(fd >= 0) << "accept: " << std::strerror(errno);
  SetNoDelay(fd);
  return fd;
}

// Everything that has arrived is written and synced together, then acknowledged with one count.
void ServeConnection(int fd, SyncedFile* file) {
  std::vector<char> buffer(kBufferBytes);
  uint64_t received = 0;
  for (ssize_t got; (got = ::read(fd, buffer.data(), buffer.size())) > 0;) {
    file->Append(buffer.data(), static_cast<size_t>(got));
    received += static_cast<uint64_t>(got);
    const uint64_t durable = received / kRecordBytes;
    if (::write(fd, &durable, sizeof durable) != sizeof durable) return;
  }
}

// Sends to six replicas, or to one writer whose acknowledgement stands for a quorum.
class TcpDriver {
 public:
  explicit TcpDriver(const std::vector<int>& ports) : zeros_(kBufferBytes, 'x') {
    for (const int port : ports) links_.push_back({.fd = Connect(port)});
  }
  ~TcpDriver() {
    for (const Link& link : links_) ::close(link.fd);
  }

  FloorResult Run(const FloorLoad& load) {
    const auto begin = QuorumWindow::Clock::now();
    auto measured_from = begin;
    uint64_t completed_before = 0;
    bool is_measuring = false;
    Send(load.depth);
    while (true) {
      const uint64_t completed = AwaitAcks();
      const auto now = QuorumWindow::Clock::now();
      if (!is_measuring && now - begin >= load.warm_up) {
        is_measuring = true;
        measured_from = now;
        completed_before = window_.completed();
        window_.Restart();
      }
      if (is_measuring && now - measured_from >= load.measured) {
        return {window_.completed() - completed_before,
                std::chrono::duration<double>(now - measured_from).count(), window_.latency_ns()};
      }
      Send(completed);
    }
  }

  // As a writer: sends the records of a client on, and tells it how many have their quorum.
  void Forward(int client) {
    std::vector<char> buffer(kBufferBytes);
    for (uint64_t received = 0;;) {
      pollfd requests{.fd = client, .events = POLLIN};
      if (AwaitAcks(&requests) > 0) {
        const uint64_t durable = window_.completed();
        if (::send(client, &durable, sizeof durable, MSG_NOSIGNAL) != sizeof durable) return;
      }
      if (requests.revents == 0) continue;
      const ssize_t got = ::read(client, buffer.data(), buffer.size());
      if (got <= 0) return;
      const uint64_t forwarded = received / kRecordBytes;
      received += static_cast<uint64_t>(got);
      Send(received / kRecordBytes - forwarded);
    }
  }

 private:
  struct Link {
    int fd;
    uint64_t unsent_bytes = 0;
    char ack[sizeof(uint64_t)];
    size_t ack_bytes = 0;  // of an acknowledgement that has arrived in part
  };

  void Send(uint64_t records) {
    if (records == 0) return;
    window_.Sent(records);
    for (Link& link : links_) {
      link.unsent_bytes += records * kRecordBytes;
      Flush(&link);
    }
  }

  void Flush(Link* link) {
    while (link->unsent_bytes > 0) {
      const size_t bytes = std::min<uint64_t>(link->unsent_bytes, zeros_.size());
      const ssize_t sent = ::send(link->fd, zeros_.data(), bytes, MSG_DONTWAIT | MSG_NOSIGNAL);
      if (sent < 0 && (errno == EAGAIN || errno == EWOULDBLOCK)) return;
      SEXTANT_CHECK(sent > 0) << "send: " << std::strerror(errno);
      link->unsent_bytes -= static_cast<uint64_t>(sent);
    }
  }

  // Returns too when `other` is ready.
  uint64_t AwaitAcks(pollfd* other = nullptr) {
    std::array<pollfd, kReplicas + 1> polled{};
    for (size_t i = 0; i < links_.size(); ++i) {
      polled[i].fd = links_[i].fd;
      polled[i].events = static_cast<short>(POLLIN | (links_[i].unsent_bytes > 0 ? POLLOUT : 0));
    }
    size_t count = links_.size();
    if (other != nullptr) polled[count++] = *other;
    SEXTANT_CHECK(::poll(polled.data(), count, 10'000) > 0) << "no replica answers";
    if (other != nullptr) *other = polled[links_.size()];
    uint64_t completed = 0;
    for (size_t i = 0; i < links_.size(); ++i) {
      if ((polled[i].revents & POLLOUT) != 0) Flush(&links_[i]);
      if ((polled[i].revents & POLLIN) != 0) completed += ReadAcks(static_cast<int>(i));
    }
    return completed;
  }

  uint64_t ReadAcks(int replica) {
    Link& link = links_[replica];
    char buffer[4096];
    const ssize_t got = ::recv(link.fd, buffer, sizeof buffer, MSG_DONTWAIT);
    SEXTANT_CHECK(got > 0) << "replica " << replica << " is gone";
    uint64_t durable = 0;
    bool has_ack = false;
    for (ssize_t i = 0; i < got; ++i) {
      link.ack[link.ack_bytes++] = buffer[i];
      if (link.ack_bytes < sizeof durable) continue;
      std::memcpy(&durable, link.ack, sizeof durable);
      link.ack_bytes = 0;
      has_ack = true;
    }
    if (!has_ack) return 0;
    if (links_.size() == 1) {
      for (int other = 1; other < kQuorum; ++other) window_.Acknowledged(other, durable);
    }
    return window_.Acknowledged(replica, durable);
  }

  const std::vector<char> zeros_;
  std::vector<Link> links_;
  QuorumWindow window_;
};

}  // namespace

void ServeTcpReplica(const std::string& path, int ready_fd) {
  SyncedFile file(path);
  const Listener listener = Listen();
  ::dprintf(ready_fd, "%d\n", listener.port);
  while (true) {
    const int fd = Accept(listener);
    ServeConnection(fd, &file);
    ::close(fd);
  }
}

void ServeBlockReplica(const std::string& path, int ready_fd) {
  const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_DIRECT | O_DSYNC, 0644);
  SEXTANT_CHECK(file >= 0) << "open " << path << ": " << std::strerror(errno);
  const Listener listener = Listen();
  ::dprintf(ready_fd, "%d\n", listener.port);
  alignas(4096) static char block[kBlockBytes];
  while (true) {
    const int fd = Accept(listener);
    for (uint64_t durable = 0; ::recv(fd, block, sizeof block, MSG_WAITALL) == sizeof block;) {
      const uint32_t crc = Crc32c({block, sizeof block});
      std::memcpy(block, &crc, sizeof crc);
      SEXTANT_CHECK(::write(file, block, sizeof block) == sizeof block) << std::strerror(errno);
      durable += kBlockBytes / kRecordBytes;
      if (::send(fd, &durable, sizeof durable, MSG_NOSIGNAL) != sizeof durable) break;
    }
    ::close(fd);
  }
}

FloorResult LoadBlocks(const std::vector<int>& ports, const FloorLoad& load) {
  FloorLoad in_records = load;
  in_records.depth *= kBlockBytes / kRecordBytes;
  return TcpDriver(ports).Run(in_records);
}

FloorResult LoadTcp(const std::vector<int>& ports, const FloorLoad& load) {
  return TcpDriver(ports).Run(load);
}

FloorResult LoadTcpThroughWriter(const std::vector<int>& ports, const FloorLoad& load) {
  const Listener listener = Listen();
  const pid_t writer = ::fork();
  SEXTANT_CHECK(writer >= 0) << "fork: " << std::strerror(errno);
  if (writer == 0) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    TcpDriver(ports).Forward(Accept(listener));
    ::_exit(0);
  }
  ::close(listener.fd);
  FloorResult result = LoadTcp({listener.port}, load);
  ::waitpid(writer, nullptr, 0);
  return result;
}

}  // namespace sextant::bench

// Balancer: a TCP load balancer on loopback that passes each connection to the next backend.
#pragma once

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "common/channel/shared_port.h"
#include "common/channel/sockets.h"
#include "common/run/thread.h"

namespace sextant::testing {

class Balancer {
 public:
  // Without backends it closes every connection.
  explicit Balancer(std::vector<std::string> backends = {})
      : backends_(std::move(backends)), port_(*channel::SharedPort::Listen("127.0.0.1:0")) {
    port_->Serve([this](int fd) { Take(fd); }, [this](int fd) { Take(fd); });
  }
  ~Balancer() {
    port_.reset();
    for (const int fd : sockets_) ::shutdown(fd, SHUT_RDWR);
    for (run::Thread& thread : threads_) thread.join();
    for (const int fd : sockets_) ::close(fd);
  }
  Balancer(const Balancer&) = delete;

  std::string address() const { return Text("127.0.0.1:", port_->port()); }
  size_t connections() const { return connections_; }

 private:
  void Take(int client) {
    const size_t turn = connections_++;
    const int server =
        backends_.empty()
            ? -1
            : channel::ConnectTo("ipv4:" + backends_[turn % backends_.size()]).value_or(-1);
    if (server < 0) return (void)::close(client);
    sockets_.insert(sockets_.end(), {client, server});
    threads_.emplace_back("balancer", [client, server] { Copy(client, server); });
    threads_.emplace_back("balancer", [client, server] { Copy(server, client); });
  }

  static void Wait(int fd, short event) {
    pollfd ready = {.fd = fd, .events = event, .revents = 0};
    ::poll(&ready, 1, -1);
  }

  static void Copy(int from, int to) {
    std::array<char, 16 << 10> buffer{};
    for (ssize_t size = 1, sent = 1; size > 0 && sent > 0;) {
      Wait(from, POLLIN);
      size = ::recv(from, buffer.data(), buffer.size(), 0);
      for (ssize_t done = 0; done < size && sent > 0; done += sent) {
        Wait(to, POLLOUT);
        sent = ::send(to, buffer.data() + done, static_cast<size_t>(size - done), MSG_NOSIGNAL);
      }
    }
    ::shutdown(to, SHUT_RDWR);
  }

  const std::vector<std::string> backends_;
  std::atomic<size_t> connections_{0};
  // Of the port's thread:
  std::vector<int> sockets_;
  std::vector<run::Thread> threads_;
  std::unique_ptr<channel::SharedPort> port_;
};

}  // namespace sextant::testing

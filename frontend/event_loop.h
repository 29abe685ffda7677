// EventLoop: what the servers of all doors have in common: a listening socket, and a few threads
// that serve thousands of connections. What runs on them must not block, and must not
// grow with the size of a request (offload.h).
//
// A connection stays on one thread, which waits for its clients by itself: handing them over would
// cost a quick read more than its SQL.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "common/run/worker_pool.h"

namespace sextant::frontend {

class EventLoop {
 public:
  using Tcp = boost::asio::ip::tcp;

  // Both are called on the loop's threads: with each new connection, on the thread that all its
  // handlers will have, and once a second.
  EventLoop(std::function<void(Tcp::socket)> accepted, std::function<void()> every_second);
  // Drops all connections: declare the loop after what they use.
  ~EventLoop();
  EventLoop(const EventLoop&) = delete;

  // `listen`: HOST:PORT; port 0 picks a free one. INVALID_ARGUMENT: it is not that, and the message
  // calls it an address of `protocol`. UNAVAILABLE: it cannot be bound.
  absl::Status Listen(const std::string& listen, std::string_view protocol);
  const std::string& address() const { return address_; }  // as bound

 private:
  void Bind(const Tcp::endpoint& endpoint, boost::system::error_code* error);
  void Accept();
  void AwaitSecond();

  const std::function<void(Tcp::socket)> accepted_;
  const std::function<void()> every_second_;
  std::vector<std::unique_ptr<boost::asio::io_context>> loops_;  // of a thread each
  size_t next_ = 0;                                              // for the next connection
  Tcp::acceptor acceptor_;
  boost::asio::steady_timer pause_, second_;
  std::string address_;
  std::vector<std::thread> threads_;
  run::WorkerPool workers_;  // ends before the loops
};

// HOST:PORT of the other side, for people; empty if it is gone.
std::string PeerOf(const EventLoop::Tcp::socket& socket);

}  // namespace sextant::frontend

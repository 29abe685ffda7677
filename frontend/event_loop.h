// EventLoop: the Server of every protocol. A few threads serve thousands of connections. What runs
// on them must not block, and must not grow with the size of a request (offload.h).
//
// A connection stays on one thread, which waits for its clients by itself: handing them over would
// cost a quick read more than its SQL.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/run/worker_pool.h"
#include "frontend/connection.h"
#include "frontend/server.h"

namespace sextant::frontend {

class EventLoop final : public Server {
 public:
  struct Protocol {
    std::string_view name;
    // Both are called on the loop's threads. What `connect` holds outlives the connections.
    std::function<std::shared_ptr<Connection>(Connection::Socket, EventLoop*)> connect;
    std::function<void()> every_second = [] {};
  };

  // `listen`: HOST:PORT; port 0 picks a free one. INVALID_ARGUMENT: it is not that. UNAVAILABLE: it
  // cannot be bound.
  static absl::StatusOr<std::unique_ptr<Server>> Start(const std::string& listen,
                                                       Protocol protocol);
  ~EventLoop() override;

  const std::string& address() const override { return address_; }
  Connection::Clock::duration uptime() const { return Connection::Clock::now() - start_; }
  size_t connections() const;
  // Says why a new connection is one too many, if it is.
  std::optional<std::string> WhyRefused(int fd, size_t max_connections) const;
  void Remove(const Connection* connection);

 private:
  using Tcp = boost::asio::ip::tcp;

  explicit EventLoop(Protocol protocol);
  absl::Status Listen(const std::string& listen);
  void Bind(const Tcp::endpoint& endpoint, boost::system::error_code* error);
  void Accept();
  void AwaitSecond();
  void AbortLate();

  const Protocol protocol_;
  const Connection::Clock::time_point start_ = Connection::Clock::now();
  mutable std::mutex mutex_;  // of connections_
  std::map<const Connection*, std::weak_ptr<Connection>> connections_;
  std::vector<std::unique_ptr<boost::asio::io_context>> loops_;  // of a thread each
  size_t next_ = 0;                                              // for the next connection
  Tcp::acceptor acceptor_;
  boost::asio::steady_timer pause_, second_;
  std::string address_;
  std::vector<std::thread> threads_;
  run::WorkerPool workers_;  // ends before the loops
};

}  // namespace sextant::frontend

// Connection: a client's socket, with what HTTP and MySQL's protocol both need of it: optional TLS,
// a deadline, noticing that the client has left, and an orderly end.
//
// It lives as long as a handler holds it, and is used on its thread of the event loop only. It is a
// stream as Asio and Beast define them.
#pragma once

#include <atomic>
#include <boost/asio/buffer.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/beast/core/buffers_prefix.hpp>
#include <boost/beast/ssl/ssl_stream.hpp>
#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "absl/functional/any_invocable.h"
#include "common/rpc/tls_context.h"

namespace sextant::frontend {

class EventLoop;

class Connection : public std::enable_shared_from_this<Connection> {
 public:
  using Socket = boost::asio::ip::tcp::socket;
  using Clock = std::chrono::steady_clock;
  using Error = boost::system::error_code;
  using Transferred = absl::AnyInvocable<void(Error, size_t)>;
  using executor_type = Socket::executor_type;

  Connection(Socket socket, EventLoop* loop);
  virtual ~Connection();

  virtual void Start() = 0;
  // Closes the socket, which ends all that waits on it. From any thread.
  virtual void Abort();
  // The same if the deadline has passed. One check of all connections each second costs less than a
  // timer for every request.
  void AbortIfLate(Clock::time_point now);

  // The types of handlers and buffers end here: for each pair of them the compiler would
  // instantiate all of Beast's and TLS's code again.
  executor_type get_executor() { return socket_.get_executor(); }
  template <typename Buffers>
  void async_read_some(const Buffers& buffers, Transferred done) {
    ReadSome(boost::beast::buffers_front(buffers), std::move(done));
  }
  template <typename Buffers>
  void async_write_some(const Buffers& buffers, Transferred done) {
    WriteSome(Parts(boost::asio::buffer_sequence_begin(buffers),
                    boost::asio::buffer_sequence_end(buffers)),
              std::move(done));
  }

 protected:
  bool has_tls() const { return tls_ != nullptr; }
  std::string peer() const;  // HOST:PORT; empty if the client is gone
  void SetTimeout(std::chrono::milliseconds timeout) { deadline_ = Clock::now() + timeout; }
  void ClearTimeout() { deadline_ = Clock::time_point::max(); }

  // Calls `then` if the handshake succeeds; what follows is encrypted.
  void StartTls(rpc::TlsContext* tls, absl::AnyInvocable<void()> then);
  // While a request runs, nothing is read. Calls OnClientGone() if the client closes the connection
  // as long as is_awaiting_answer() holds.
  void WatchClient();
  virtual bool is_awaiting_answer() const = 0;
  virtual void OnClientGone() = 0;
  // Ends the connection without taking the last answer away from a client that still sends.
  // `is_reading`: a read is pending, and its handler will call Drain().
  void Leave(bool is_reading = false);
  void Drain();

  EventLoop& loop_;
  Socket socket_;
  const bool is_stranger_;  // See common/channel/peer_account.h.

 private:
  using Parts = absl::InlinedVector<boost::asio::const_buffer, 12>;

  void ReadSome(boost::asio::mutable_buffer buffer, Transferred done);
  void WriteSome(const Parts& parts, Transferred done);
  void CheckClient(Error error);

  std::unique_ptr<boost::beast::ssl_stream<Socket&>> tls_;
  std::atomic<Clock::time_point> deadline_{Clock::time_point::max()};
  bool is_watching_ = false;
};

}  // namespace sextant::frontend

// See connection.h.
#include "frontend/connection.h"

#include <openssl/ssl.h>
#include <poll.h>

#include <array>
#include <boost/asio/dispatch.hpp>
#include <boost/asio/ssl/context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <tuple>

#include "common/base/text.h"
#include "common/channel/peer_account.h"
#include "common/channel/sockets.h"
#include "frontend/event_loop.h"

namespace sextant::frontend {
namespace {

// For a client that still sends what was refused, so that it sees why.
constexpr auto kDrainTime = std::chrono::seconds(2);
constexpr auto kClientPollInterval = std::chrono::milliseconds(100);

}  // namespace

Connection::Connection(Socket socket, EventLoop* loop)
    : loop_(*loop),
      socket_(std::move(socket)),
      is_stranger_(channel::IsStranger(socket_.native_handle())) {
  Error ignored;
  std::ignore = socket_.set_option(boost::asio::ip::tcp::no_delay(true), ignored);
}

Connection::~Connection() { loop_.Remove(this); }

std::string Connection::peer() const {
  Error unknown;
  const auto peer = socket_.remote_endpoint(unknown);
  return unknown ? "" : channel::NumericAddress(peer.address().to_string(), Text(peer.port()));
}

void Connection::Abort() {
  boost::asio::dispatch(get_executor(), [self = shared_from_this()] {
    Error ignored;
    std::ignore = self->socket_.close(ignored);
  });
}

void Connection::AbortIfLate(Clock::time_point now) {
  if (deadline_.load() > now) return;
  boost::asio::dispatch(get_executor(), [self = shared_from_this(), now] {
    if (self->deadline_.load() <= now) self->Abort();  // a request may have come meanwhile
  });
}

void Connection::StartTls(rpc::TlsContext* tls, absl::AnyInvocable<void()> then) {
  const std::shared_ptr<SSL_CTX> current = tls->Current();
  SSL_CTX_up_ref(current.get());  // for Asio's wrapper; the stream takes a reference of its own
  boost::asio::ssl::context context(current.get());
  tls_ = std::make_unique<boost::beast::ssl_stream<Socket&>>(socket_, context);
  // Unlike nodes, clients show no certificate, so they may resume sessions.
  SSL* const ssl = tls_->native_handle();
  SSL_clear_options(ssl, SSL_OP_NO_TICKET);
  SSL_set_num_tickets(ssl, 2);
  SSL_set_options(ssl, SSL_OP_ALL);           // workarounds for other implementations
  SSL_set_mode(ssl, SSL_MODE_NO_AUTO_CHAIN);  // exactly the chain in the certificate's file
  tls_->async_handshake(boost::asio::ssl::stream_base::server,
                        [self = shared_from_this(), then = std::move(then)](Error error) mutable {
                          if (!error) then();
                        });
}

void Connection::ReadSome(boost::asio::mutable_buffer buffer, Transferred done) {
  if (has_tls()) return tls_->async_read_some(buffer, std::move(done));
  socket_.async_read_some(buffer, std::move(done));
}

void Connection::WriteSome(const Parts& parts, Transferred done) {
  if (has_tls()) return tls_->async_write_some(parts, std::move(done));
  socket_.async_write_some(parts, std::move(done));
}

void Connection::WatchClient() {
  if (is_watching_ || !is_awaiting_answer()) return;
  is_watching_ = true;
  socket_.async_wait(Socket::wait_read,
                     [self = shared_from_this()](Error error) { self->CheckClient(error); });
}

void Connection::CheckClient(Error error) {
  is_watching_ = false;
  if (!is_awaiting_answer()) return;
  if (error || !socket_.is_open()) return OnClientGone();
  pollfd state = {.fd = socket_.native_handle(), .events = POLLIN | POLLRDHUP};
  ::poll(&state, 1, 0);
  if ((state.revents & ~POLLIN) != 0) return OnClientGone();
  if (state.revents == 0) return WatchClient();
  // Unread bytes do not show that the client is there: TLS sends close_notify before it closes, and
  // MySQL's clients send COM_QUIT. They keep the socket readable, so a timer takes over.
  is_watching_ = true;
  auto timer = std::make_shared<boost::asio::steady_timer>(get_executor(), kClientPollInterval);
  timer->async_wait(
      [self = shared_from_this(), timer](Error failed) { self->CheckClient(failed); });
}

void Connection::Leave(bool is_reading) {
  SetTimeout(kDrainTime);
  auto shut_down = [self = shared_from_this(), is_reading](Error ignored) {
    std::ignore = self->socket_.shutdown(Socket::shutdown_send, ignored);
    if (!is_reading) self->Drain();
  };
  if (!has_tls() || is_reading) return shut_down({});
  tls_->async_shutdown(std::move(shut_down));
}

// Closing a socket with unread bytes resets the connection, and the client may lose the answer.
void Connection::Drain() {
  static thread_local std::array<char, 16 << 10> discarded;
  socket_.async_read_some(boost::asio::buffer(discarded),
                          [self = shared_from_this()](Error error, size_t) {
                            if (!error) self->Drain();
                          });
}

}  // namespace sextant::frontend

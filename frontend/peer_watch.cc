// See peer_watch.h.
#include "frontend/peer_watch.h"

#include <poll.h>

#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <memory>
#include <utility>

namespace sextant::frontend {
namespace {

constexpr auto kPeerPollInterval = std::chrono::milliseconds(100);

struct PeerWatch : std::enable_shared_from_this<PeerWatch> {
  // Unread bytes do not show that the peer is there: TLS sends close_notify before it closes, and
  // MySQL's clients send COM_QUIT. They keep the socket readable, so a timer takes over then.
  void Wait(bool has_unread_bytes) {
    auto check = [self = shared_from_this()](boost::system::error_code error) {
      if (!self->is_wanted()) return self->done(false);
      pollfd state = {.fd = self->socket->native_handle(), .events = POLLIN | POLLRDHUP};
      if (error || !self->socket->is_open()) return self->done(true);
      ::poll(&state, 1, 0);
      if ((state.revents & ~POLLIN) != 0) return self->done(true);
      self->Wait(/*has_unread_bytes=*/state.revents != 0);
    };
    if (!has_unread_bytes) {
      return socket->async_wait(boost::asio::ip::tcp::socket::wait_read, std::move(check));
    }
    timer = std::make_unique<boost::asio::steady_timer>(socket->get_executor(), kPeerPollInterval);
    timer->async_wait(std::move(check));
  }

  boost::asio::ip::tcp::socket* socket = nullptr;
  std::function<bool()> is_wanted;
  std::function<void(bool)> done;
  std::unique_ptr<boost::asio::steady_timer> timer;
};

}  // namespace

void WatchPeer(boost::asio::ip::tcp::socket* socket, std::function<bool()> is_wanted,
               std::function<void(bool is_gone)> done) {
  const auto watch = std::make_shared<PeerWatch>();
  watch->socket = socket;
  watch->is_wanted = std::move(is_wanted);
  watch->done = std::move(done);
  watch->Wait(/*has_unread_bytes=*/false);
}

}  // namespace sextant::frontend

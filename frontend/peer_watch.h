// WatchPeer finds out that a client has left while its request runs and nothing is read from it.
#pragma once

#include <boost/asio/ip/tcp.hpp>
#include <functional>

namespace sextant::frontend {

// Calls `done` once: with true when the peer has closed the connection, or with false when it finds
// that `is_wanted` no longer holds. Both run on the socket's executor, and one of them keeps the
// socket alive.
void WatchPeer(boost::asio::ip::tcp::socket* socket, std::function<bool()> is_wanted,
               std::function<void(bool is_gone)> done);

}  // namespace sextant::frontend

// The answer to a libSQL client that connects with ws:// or wss://, which are not served.
//
// Of a refused handshake, WebSocket clients show only the status. They do show the reason of a
// close frame, so the handshake succeeds and the connection is closed at once.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace sextant::frontend {

// The bytes to send, for the headers Sec-WebSocket-Key and Sec-WebSocket-Protocol. nullopt: the
// client does not ask for Hrana.
std::optional<std::string> WebSocketRefusal(std::string_view key, std::string_view protocols);

}  // namespace sextant::frontend

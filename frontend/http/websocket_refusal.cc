// See websocket_refusal.h, and RFC 6455.
#include "frontend/http/websocket_refusal.h"

#include <openssl/sha.h>

#include <array>

#include "absl/strings/escaping.h"
#include "absl/strings/str_split.h"
#include "common/base/text.h"

namespace sextant::frontend {
namespace {

std::string AcceptValue(std::string_view key) {
  const std::string text = Text(key, "258EAFA5-E914-47DA-95CA-C5AB0DC85B11");
  std::array<unsigned char, SHA_DIGEST_LENGTH> digest = {};
  SHA1(reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data());
  return absl::Base64Escape({reinterpret_cast<const char*>(digest.data()), digest.size()});
}

std::string CloseFrame() {
  constexpr std::string_view kPayload =
      "\x03\xeb"  // 1003: unsupported data
      "Sextant serves libSQL over HTTP only: use http:// in place of ws://, and https:// in place "
      "of wss://";
  static_assert(kPayload.size() <= 125, "the limit of a control frame");
  return std::string{'\x88', static_cast<char>(kPayload.size())}.append(kPayload);
}

}  // namespace

std::optional<std::string> WebSocketRefusal(std::string_view key, std::string_view protocols) {
  if (key.empty()) return std::nullopt;
  const absl::string_view list(protocols.data(), protocols.size());
  for (const absl::string_view protocol : absl::StrSplit(list, absl::ByAnyChar(", \t"))) {
    if (!View(protocol).starts_with("hrana")) continue;
    return Text("HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n",
                "Sec-WebSocket-Accept: ", AcceptValue(key),
                "\r\nSec-WebSocket-Protocol: ", View(protocol), "\r\n\r\n", CloseFrame());
  }
  return std::nullopt;
}

}  // namespace sextant::frontend

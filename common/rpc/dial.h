// Opens a channel of frames to another process, with TLS if this process uses it.
#pragma once

#include "common/base/status.h"
#include "common/channel/loop.h"
#include "common/channel/sockets.h"
#include "common/rpc/tls_context.h"

namespace sextant::rpc {

// Returns null without TLS. `host` is the HOST:PORT that the certificate is checked against.
inline std::unique_ptr<channel::TlsEnd> TlsTo(const std::string& host) {
  const std::shared_ptr<TlsContext> tls = TlsContextInUse();
  return tls != nullptr ? tls->Connect(host) : nullptr;
}

// The caller sends the hello, because it may have to store the connection before an answer comes.
inline absl::StatusOr<std::shared_ptr<channel::Connection>> DialFrames(
    channel::Loop* loop, const std::string& peer, const std::string& host,
    channel::ConnectionOptions options, channel::Connection::Events events) {
  ASSIGN_OR_RETURN(const int socket, channel::ConnectTo(peer));
  return loop->Add(socket, std::move(options), std::move(events), TlsTo(host));
}

}  // namespace sextant::rpc

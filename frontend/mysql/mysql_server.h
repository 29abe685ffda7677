// MysqlServer: MySQL's wire protocol on SQL sessions, on an event loop of a few threads. A client
// that is slow, silent or gone holds a socket and a little memory, never a thread, and is let go at
// a limit.
#pragma once

#include <boost/asio/ssl/context.hpp>
#include <chrono>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "common/auth/authenticator.h"
#include "common/sql/session_registry.h"

namespace sextant::frontend {

struct MysqlLimits {
  size_t max_connections = 10'000;
  size_t max_packet_bytes = 32 << 20;
  std::chrono::milliseconds login = std::chrono::seconds(10);
  // Between two commands: pools keep connections for hours.
  std::chrono::milliseconds idle = std::chrono::hours(8);
  // For a command to come in, and for a part of an answer to be taken.
  std::chrono::milliseconds read = std::chrono::seconds(30);
  std::chrono::milliseconds write = std::chrono::minutes(1);
};

struct MysqlOptions {
  auth::Authenticator* authenticator = nullptr;  // null: everybody may come in
  // What a new connection's TLS works with; empty: there is no TLS.
  std::function<std::shared_ptr<boost::asio::ssl::context>()> tls;
  MysqlLimits limits;
};

class MysqlServer {
 public:
  // Drops all connections. What runs SQL for them has ended before.
  virtual ~MysqlServer() = default;
  // `listen`: HOST:PORT; port 0 picks a free one. `sessions` outlives the server. INVALID_ARGUMENT:
  // it is not that. UNAVAILABLE: it cannot be bound.
  static absl::StatusOr<std::unique_ptr<MysqlServer>> Start(const std::string& listen,
                                                            sql::SessionRegistry* sessions,
                                                            MysqlOptions options = {});
  virtual const std::string& address() const = 0;  // as bound
};

}  // namespace sextant::frontend

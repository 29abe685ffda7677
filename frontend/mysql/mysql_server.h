// The server for MySQL's wire protocol.
#pragma once

#include <chrono>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "common/auth/authenticator.h"
#include "common/rpc/tls_context.h"
#include "frontend/databases.h"
#include "frontend/server.h"
#include "sql/session/session_registry.h"

namespace sextant::replication {
class Source;
}  // namespace sextant::replication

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
  sql::SessionRegistry* sessions = nullptr;        // outlives the server
  auth::Authenticator* authenticator = nullptr;    // null: everybody may come in
  std::shared_ptr<rpc::TlsContext> tls = nullptr;  // null: there is no TLS
  MysqlLimits limits = {};
  std::string database = kMainDatabase;    // that `sessions` belong to
  const OtherDatabases* others = nullptr;  // outlive the server; null: there are none
  replication::Source* binlog = nullptr;   // outlives the server; null at an edge
};

// `listen` and errors: see EventLoop::Start.
absl::StatusOr<std::unique_ptr<Server>> StartMysqlServer(const std::string& listen,
                                                         const MysqlOptions& options);

}  // namespace sextant::frontend

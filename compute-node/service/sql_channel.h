// SqlChannel: SQL sessions over sockets of our own, at gRPC's port. A connection carries one
// session, or all those of an edge or a router that share it.
//
// The thread that reads a request runs it, too, where that is quick (sql::Session).
// Thread-safety: all methods from any thread.
#pragma once

#include <memory>
#include <mutex>
#include <vector>

#include "common/channel/loop.h"
#include "common/rpc/tls_context.h"
#include "compute-node/service/sql_service.h"

namespace sextant::server {

class SqlChannel {
 public:
  explicit SqlChannel(SqlService* service);  // by TLS, if that is on

  // Owns the socket.
  void Take(int fd);
  // Ends all connections, and takes no more.
  void EndAll();
  size_t open_connections();

 private:
  SqlService& service_;
  const std::shared_ptr<rpc::TlsContext> tls_;         // null: plain
  std::mutex mutex_;                                   // of what follows
  std::vector<std::unique_ptr<channel::Loop>> loops_;  // empty: it is over
  size_t next_ = 0;                                    // of the next connection
};

}  // namespace sextant::server

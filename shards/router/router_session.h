// RouterSession runs the SQL of one client on a sharded database. A statement gives what one SQLite
// with all the rows may give, or is refused with its reason (docs/design/shards.md).
#pragma once

#include <functional>
#include <memory>

#include "absl/status/status.h"
#include "sql/request/types.h"
#include "sql/shard/shards.h"

namespace sextant::shard {

class SharedCatalog;

// What the sessions of one database share: its map, its schema and the routes of statements.
// Thread-safe. Outlives its sessions.
class ShardRouter {
 public:
  ShardRouter();
  ~ShardRouter();

 private:
  friend class RouterSession;
  std::unique_ptr<SharedCatalog> catalog_;
};

// Whether a statement needs a router even while the database has one shard: EXPLAIN SHARDS and
// PRAGMA shard_key. Of a single statement it reads only the first tokens.
bool IsForRouter(const sql::Statement& statement);

class RouterSession {
 public:
  // `shards` outlives the session.
  RouterSession(ShardRouter* router, Shards* shards);
  ~RouterSession();

  // Takes a response that is not the last, and waits for the client. An error stops the statement.
  using Send = std::function<absl::Status(sql::Response)>;
  // Blocks, and returns the last response. Without `send`, that has all the rows.
  sql::Response Execute(const sql::Request& request, const Send& send = {});
  // Without blocking, sends a request to its shard if it is one statement of one key with a known
  // plan, outside a transaction. If it has done so, Execute must follow with the same object.
  bool SendAhead(const sql::Request& request);
  // Whether that request has been answered within `patience`, so that Execute will not block.
  bool AwaitAhead(absl::Duration patience);
  // From any thread: stops the router's own work with the error `why`, until called with OK.
  void Interrupt(const absl::Status& why);

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace sextant::shard

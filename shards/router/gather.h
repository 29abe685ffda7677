// Gatherer runs any query in the router's own SQLite, over virtual tables that read the shards.
//
// They send conditions, used columns and order along. A shard may return too many rows, because
// SQLite tests each again.
//
// Thread-safety: none.
#pragma once

#include <functional>
#include <memory>

#include "absl/status/statusor.h"
#include "shards/router/local_db.h"
#include "shards/router/scan.h"
#include "shards/router/schema.h"
#include "sql/session/memory_budget.h"

namespace sextant::shard {

// What a query needs of its session.
struct GatherContext {
  Fetch fetch;
  std::function<ShardNumber()> any_shard;
  std::function<absl::Status()> why_stopped;
  SessionValues* session = nullptr;
  RowSink sink;                              // empty: the result is returned whole
  sql::MemoryReservation* memory = nullptr;  // for such a result
  bool has_limit = false, has_collate = false;
};

class Gatherer {
 public:
  // `schema` outlives it.
  static absl::StatusOr<std::unique_ptr<Gatherer>> Open(const Schema& schema);

  LocalDb& db() { return *db_; }
  absl::StatusOr<sql::StatementResult> Run(const sql::Statement& query,
                                           const GatherContext& context);

 private:
  friend class RemoteTable;
  friend class RemoteCursor;
  struct Running;

  explicit Gatherer(const Schema& schema);
  absl::StatusOr<sql::StatementResult> Collect(const sql::Statement& query);

  const Schema& schema_;
  std::unique_ptr<LocalDb> db_;
  Running* running_ = nullptr;
};

}  // namespace sextant::shard

// SqlDoor: SQL at a simulated compute node. Sessions of the product's SqlExecutor; this class takes
// the place of gRPC's streams.
#pragma once

#include <map>
#include <memory>
#include <optional>

#include "compute-node/sql/executor.h"
#include "tests/simulation/engine/life.h"
#include "tests/simulation/sql/sql_turn.h"

namespace sextant::simulation {

struct SqlPlan {
  bool is_on = false;
  bool by_library = false;  // through the client library, which repeats what it may
  int clients = 3;
  uint64_t variant = 0;                                 // of the transactions that they draw
  absl::Duration timeout = absl::Milliseconds(200);     // of a request
  absl::Duration silence = absl::Milliseconds(500);     // after which a client counts as gone
  absl::Duration idle_limit = absl::Milliseconds(300);  // of an open transaction
  absl::Duration rest = {};  // A client waits this long between two transactions.
};

class SqlDoor {
 public:
  // What it is given outlives it. The executor begins with the first request.
  SqlDoor(Sim* sim, Life* life, ProcessId process, const SqlPlan& plan, compute::PageVolume* volume,
          compute::WriteLock* write_lock, bool is_read_only);

  // Before the first request: the volume is a shard, and serves routers through this engine.
  void UseShardEngine(sql::ShardEngine* engine) { shard_ = engine; }

  void Serve(const SqlTurn& turn, const SqlAnswer& answer);
  // The session's connection has broken.
  void Reset(SqlSessionId id) { HangUp(&sessions_[id]); }
  // As a node that stops: before its volume shuts down, and after.
  void Close(const absl::Status& why) {
    if (executor_) executor_->CloseSessions(why);
  }
  void Stop() {
    if (executor_) executor_->Stop();
  }

 private:
  struct Open {
    std::shared_ptr<sql::Session> session;  // null: it is over
    uint64_t turn = 0;
    bool is_busy = false;
    std::function<void()> next;  // the request that came before the last one had ended
  };
  void StartExecutor();
  void Begin(SqlSessionId id, const v1::SqlRequest& request, const SqlAnswer& answer);
  void HangUp(Open* open);

  Sim& sim_;
  Life& life_;
  const ProcessId process_;
  const SqlPlan& plan_;
  compute::PageVolume& volume_;
  compute::WriteLock& write_lock_;
  const bool is_read_only_;
  sql::ShardEngine* shard_ = nullptr;
  std::optional<sql::SqlExecutor> executor_;
  std::map<SqlSessionId, Open> sessions_;  // those that are over too: turns may come late
};

}  // namespace sextant::simulation

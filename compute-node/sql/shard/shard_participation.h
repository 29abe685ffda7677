// ShardParticipation: a request's part in a sharded database. It checks what a router has assumed,
// waits for a prepared commit before a read, and runs the router's steps (sql/shard/commit/step.h).
#pragma once

#include <vector>

#include "compute-node/sql/async.h"
#include "compute-node/sql/reply.h"
#include "compute-node/sql/request_context.h"
#include "sql/shard/step_statement.h"

namespace sextant::sql {

class ShardParticipation {
 public:
  ShardParticipation(RequestContext& context, Reply& reply)
      : context_(context), session_(context.session()), reply_(reply) {}

  // Before a router's request goes back to its LSN, which this node may not have received yet.
  Task<bool> CatchUp();
  // Before the statements of a router's request.
  Task<bool> Enter();
  Task<bool> RunStep(const shard::StepCall& call);
  // Whether the request has prepared or decided a commit, which keeps the shard locked.
  bool is_committing() const { return is_committing_; }

  // --- Around each statement that SQLite runs
  // Fails if a client would create the table that makes a database sharded.
  bool CheckNames(const PreparedStatement& write);
  bool CheckVersionForWrite();  // under the write lock
  void BeginGuard(bool is_write);
  // Fails if the guard has vetoed the commit of a write.
  bool CheckGuard();
  // Before rows leave while the statement runs.
  bool CheckVersionForRows();
  // After the last statement.
  void CheckVersionAfterwards();

 private:
  // Of a request that is one statement, and leaves its checks to the shard; else 0.
  int64_t ExpectedVersion() const;
  Task<bool> RiseToReadFloor();
  Task<bool> AdmitStep(const shard::Step& step);
  Task<bool> DoStep(const shard::StepCall& call, shard::Answer* answer);
  Task<bool> Prepare(const shard::StepCall& call);
  void KeepRowLocksUntilOutcome(shard::CommitId id);
  int WriteMarks(shard::CommitId id, const std::vector<shard::ShardNumber>& others);
  bool ReadSettings();
  bool BeginAt(Lsn snapshot);
  Task<bool> AdvanceToOutcome(shard::CommitId id, Lsn* outcome);
  bool CheckStep(const absl::Status& status);
  Connection& connection() const { return session_.connection(); }

  RequestContext& context_;
  Session& session_;
  Reply& reply_;
  bool has_checked_version_ = false;
  bool is_committing_ = false;
};

}  // namespace sextant::sql

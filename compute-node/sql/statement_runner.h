// StatementRunner: runs prepared statements in SQLite, and again where that may help.
#pragma once

#include <string>

#include "compute-node/sql/async.h"
#include "compute-node/sql/concurrent/attempt.h"
#include "compute-node/sql/mysql/mysql_statement.h"
#include "compute-node/sql/reply.h"
#include "compute-node/sql/request_context.h"
#include "compute-node/sql/shard/shard_participation.h"

namespace sextant::sql {

bool IsWrite(sqlite3_stmt* stmt);

class StatementRunner {
 public:
  // Whether a statement gives a result of its own, or is ours (the BEGIN of an atomic request).
  enum class Shown { kYes, kNo };

  StatementRunner(RequestContext& context, Reply& reply, ShardParticipation& shard,
                  MysqlStatement& mysql)
      : context_(context),
        session_(context.session()),
        reply_(reply),
        shard_(shard),
        mysql_(mysql) {}

  // `source`: the client's statement, whose parameters are bound.
  Task<bool> Run(PreparedStatement& statement, Shown shown, const Statement* source = nullptr);
  // A concurrent transaction records it like a statement of its client.
  Task<bool> RunOwn(std::string sql, Shown shown = Shown::kNo);

 private:
  Task<bool> RunOnce(Attempt& attempt, Shown shown, Instant asked);
  // False: it was stopped by ourselves. SQLite's own errors come from the reset that follows.
  Task<bool> StepToEnd(Attempt& attempt);
  void BeginWatching(Attempt& attempt);
  bool CheckSchemaForWrite(const Attempt& attempt);
  void EndResult(Attempt& attempt);
  Task<void> FailOrRepeat(Attempt& attempt, int rc, bool has_committed);
  bool RunLargeVacuum(Attempt& attempt, Shown shown, Instant asked);
  void NoteTime(Attempt& attempt, int rc, bool is_done, Instant asked, Instant begin);
  Connection& connection() const { return session_.connection(); }

  RequestContext& context_;
  Session& session_;
  Reply& reply_;
  ShardParticipation& shard_;
  MysqlStatement& mysql_;
};

}  // namespace sextant::sql

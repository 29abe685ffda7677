// Dispatcher: sends each statement to what runs it. That is SQLite, except for the few statements
// that SQLite does not know.
#pragma once

#include "compute-node/sql/async.h"
#include "compute-node/sql/mysql/mysql_statement.h"
#include "compute-node/sql/statement_runner.h"
#include "compute-node/sql/time_limit_pragma.h"
#include "sql/text/statement_text.h"

namespace sextant::sql {

class Dispatcher {
 public:
  using Shown = StatementRunner::Shown;

  Dispatcher(RequestContext& context, Reply& reply, ShardParticipation& shard)
      : context_(context),
        session_(context.session()),
        reply_(reply),
        shard_(shard),
        mysql_(context, reply.results()),
        runner_(context, reply, shard, mysql_),
        has_reached_min_lsn_(context.request().min_lsn == Lsn(0)) {}

  // One statement, which is no script.
  Task<bool> Run(const Statement& statement);
  // Around the statements of an atomic request.
  Task<bool> BeginAtomic();
  Task<bool> CommitAtomic() { return runner_.RunOwn("COMMIT"); }

 private:
  Task<bool> RunMysql(const Statement& statement);
  Task<bool> Dispatch(const Statement& statement);
  Task<bool> RunInSqlite(const Statement& statement);
  Task<bool> RunInOwnTransaction(PreparedStatement& prepared, const Statement& statement);
  Task<bool> RunBegin(Begin begin, Shown shown);
  Task<bool> RunTimeLimitPragma(TimeLimitPragma pragma, bool is_only_described);
  Task<bool> RunLockCall(const LockCall& call);
  Task<bool> AwaitMinLsn(const StatementKind& kind);
  bool RefreshSettings(const StatementKind& kind);
  Connection& connection() const { return session_.connection(); }

  RequestContext& context_;
  Session& session_;
  Reply& reply_;
  ShardParticipation& shard_;
  MysqlStatement mysql_;
  StatementRunner runner_;
  bool has_reached_min_lsn_;
};

}  // namespace sextant::sql

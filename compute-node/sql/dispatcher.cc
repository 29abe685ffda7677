// See dispatcher.h.
#include "compute-node/sql/dispatcher.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "compute-node/sql/guards/table_references.h"
#include "compute-node/sql/mysql/definition_run.h"
#include "compute-node/sql/mysql/mysql_explain.h"
#include "sql/request/outline.h"
#include "sql/text/lexer.h"

namespace sextant::sql {
namespace {

constexpr char kLeftSnapshot[] =
    "the query shows commits after the transaction's snapshot, because a definition has changed or "
    "the "
    "transaction has changed very many rows";

// What `take` finds, if nothing else is in the statement.
template <typename Take>
auto TakeWhole(const Statement& statement, Verb verb, Take take) {
  std::string_view text = statement.sql;
  auto found = statement.kind.verb == verb ? take(&text) : std::nullopt;
  return IsBlankSql(text) ? found : std::nullopt;
}

// Whether the query counts objects of the main schema, with any condition, and reads nothing else.
bool OnlyCountsObjects(std::string_view sql) {
  Lexer lexer(sql);
  for (const char* token : {"SELECT", "COUNT", "(", "*", ")", "FROM"}) {
    if (!lexer.Take(token)) return false;
  }
  return TableReferences(sql) == std::vector<std::string>{"main", "sqlite_schema"};
}

// An incomplete volume must not pass for an empty database. Counting its objects stays possible,
// because nodes and commands of every release look for users, settings and shards in that way.
int CheckMayReadTables(VolumeFile* file, std::string_view sql) {
  if (file == nullptr || file->has_database() || OnlyCountsObjects(sql) ||
      TableReferences(sql).empty()) {
    return SQLITE_OK;
  }
  return file->CheckIsComplete();
}

// What does not prepare may depend on an earlier statement, which is a write then.
bool OnlyReads(Connection& connection, const Statement& statement) {
  PreparedStatement prepared;
  return !statement.is_script &&
         connection.statements().Prepare(statement, &prepared) == SQLITE_OK &&
         (prepared.get() == nullptr || !IsWrite(prepared.get()));
}

}  // namespace

Task<bool> Dispatcher::Run(const Statement& statement) {
  bool ok = has_reached_min_lsn_;
  if (!ok) ok = co_await AwaitMinLsn(statement.kind);
  if (!ok) co_return false;
  SessionFile& file = connection().file();
  const Lsn last_commit = file.last_commit();
  const size_t results = reply_.results().count();
  Task<bool> running = statement.mysql ? RunMysql(statement) : Dispatch(statement);
  ok = co_await running;
  // A statement may not notice that a read has failed. Only the end of a transaction then stands.
  const int rc = file.read_failure().Explain(SQLITE_OK);
  const bool has_ended =
      statement.kind.after == StatementKind::kNone || file.last_commit() != last_commit;
  if (!ok || rc == SQLITE_OK || has_ended) co_return ok;
  reply_.results().Truncate(results);
  context_.FailWithSqlite(rc);
  session_.RollBack();
  co_return false;
}

Task<bool> Dispatcher::RunMysql(const Statement& statement) {
  const Switches::Scope switches(connection().switches(), {statement.mysql->foreign_keys});
  const Statement* translated = &statement;
  if (mysql_.NeedsTranslation(statement)) translated = co_await mysql_.Translate(statement);
  bool ok = translated != nullptr;
  if (ok) ok = co_await Dispatch(*translated);
  if (ok && IsMysqlExplain(*translated)) {
    ok = AddMysqlColumns(context_, &reply_.results().last());
    reply_.NoteShowsData();
  }
  co_return mysql_.Finish(ok);
}

Task<bool> Dispatcher::Dispatch(const Statement& statement) {
  const auto answer = [](bool ok) -> Task<bool> { co_return ok; };
  if (!RefreshSettings(statement.kind)) return answer(false);
  if (statement.step != nullptr) return shard_.RunStep(*statement.step);
  if (statement.lock_call != nullptr) return RunLockCall(*statement.lock_call);
  if (const auto begin = TakeWhole(statement, Verb::kBegin, TakeBegin);
      begin.has_value() && !statement.is_only_described) {
    return RunBegin(*begin, Shown::kYes);
  }
  if (const auto pragma = TakeWhole(statement, Verb::kPragma, TakeTimeLimitPragma)) {
    return RunTimeLimitPragma(*pragma, statement.is_only_described);
  }
  if (const auto settings = TakeWhole(statement, Verb::kAlter, TakeAlterDatabase)) {
    return RunAlterDatabase({context_, reply_, runner_, mysql_}, statement, *settings);
  }
  if (std::optional<schema::Change> change = schema::Change::Of(statement)) {
    return RunSchemaChange({context_, reply_, runner_, mysql_}, statement, *std::move(change));
  }
  return RunInSqlite(statement);
}

Task<bool> Dispatcher::RunInSqlite(const Statement& statement) {
  ConcurrentTransaction& transaction = session_.transaction();
  RepeatableRead* const read_snapshot = transaction.FindReadSnapshot(statement);
  if (read_snapshot != nullptr && read_snapshot->is_usable()) {
    const bool has_run = co_await read_snapshot->Run(context_, reply_, statement);
    co_return has_run;
  }
  if (read_snapshot != nullptr) connection().Warn(kLeftSnapshot);
  if (transaction.is_recorded() && !statement.is_only_described) {
    const bool may_run = co_await transaction.PrepareStatement(context_, statement);
    if (!may_run) co_return false;
  }
  PreparedStatement prepared;
  int rc = CheckMayReadTables(connection().volume_file(), statement.sql);
  if (rc == SQLITE_OK) rc = connection().statements().Prepare(statement, &prepared);
  if (rc == SQLITE_MISUSE) {
    co_return context_.Check(absl::InvalidArgumentError(
        "more than one statement in a text: send them one by one, or set script"));
  }
  if (rc != SQLITE_OK) {
    transaction.RecordFailureToPrepare(statement, rc);
    co_return context_.FailToPrepare(rc);
  }
  reply_.results().BeginStatement();
  reply_.results().SetNamesTables(statement.mysql.has_value());
  if (prepared.get() == nullptr) co_return true;  // comments only
  if (statement.is_only_described) {
    reply_.results().Describe(prepared);
    reply_.NoteShowsData();  // the schema is data too
    co_return true;
  }
  if (!context_.Check(BindParameters(statement, prepared))) co_return false;
  Task<bool> running = transaction.NeedsOwnTransaction(context_, statement)
                           ? RunInOwnTransaction(prepared, statement)
                           : runner_.Run(prepared, Shown::kYes, &statement);
  const bool ok = co_await running;
  if (!ok && statement.kind.verb == Verb::kCommit && transaction.keeps_write_lock()) {
    transaction.FailCommit(context_);
  }
  co_return ok;
}

Task<bool> Dispatcher::RunInOwnTransaction(PreparedStatement& prepared,
                                           const Statement& statement) {
  bool ok = co_await runner_.RunOwn("BEGIN IMMEDIATE");
  if (ok) ok = co_await runner_.Run(prepared, Shown::kYes, &statement);
  if (ok) {
    ok = co_await runner_.RunOwn("COMMIT");
    if (!ok) reply_.results().RestartStatement();
  }
  if (!ok) session_.RollBack();
  co_return ok;
}

Task<bool> Dispatcher::BeginAtomic() {
  const StatementKind unknown;
  bool ok = context_.Check(session_.rules().CheckAtomicRequest(connection().in_transaction()));
  if (ok && !has_reached_min_lsn_) ok = co_await AwaitMinLsn(unknown);
  if (!ok) co_return false;
  const bool writes = !std::ranges::all_of(context_.request().statements,
                                           std::bind_front(OnlyReads, std::ref(connection())));
  if (writes) reply_.HoldBack();
  if (writes && !RefreshSettings(unknown)) co_return false;
  ok = co_await RunBegin({.is_deferred = !writes}, Shown::kNo);
  co_return ok;
}

// A plain BEGIN writes: a transaction that reads first and takes the lock later would find its
// snapshot outdated more often than not.
Task<bool> Dispatcher::RunBegin(Begin begin, Shown shown) {
  if (shown == Shown::kYes) reply_.results().BeginStatement();
  ConcurrentTransaction& transaction = session_.transaction();
  connection().NoteDroppedSchemas();
  const bool is_read_only = begin.is_read_only || context_.is_in_past();
  const bool is_concurrent = !is_read_only && ConcurrentTransaction::IsWanted(context_, begin);
  const bool is_deferred =
      begin.is_deferred || is_concurrent || is_read_only || context_.options().is_read_only ||
      !auth::CheckMay(context_.request().role, auth::Permission::kWriteRows).ok();
  const bool ok = co_await runner_.RunOwn(is_deferred ? "BEGIN" : "BEGIN IMMEDIATE", shown);
  if (ok) session_.SetReadOnly(is_read_only);
  if (ok && is_read_only) transaction.End();  // nothing needs to be recorded
  if (ok && is_concurrent) transaction.BecomeConcurrent();
  co_return ok;
}

// SQLite runs a stand-in, so that the PRAGMA is refused wherever another statement would be.
Task<bool> Dispatcher::RunTimeLimitPragma(TimeLimitPragma pragma, bool is_only_described) {
  reply_.results().BeginStatement();
  if (pragma.kind == TimeLimitPragma::kInvalid) {
    co_return context_.Check(absl::InvalidArgumentError(
        "max_execution_time must be a number of milliseconds from 0 (no limit) to 4294967295"));
  }
  const bool is_set = pragma.kind == TimeLimitPragma::kSet;
  const std::string sql = is_set
                              ? "PRAGMA max_execution_time"  // SQLite ignores what it does not know
                              : Text("SELECT ", absl::ToInt64Milliseconds(context_.TimeLimit()),
                                     " AS max_execution_time");
  PreparedStatement prepared;
  const int rc = connection().statements().Prepare(sql, &prepared);
  if (rc != SQLITE_OK) co_return context_.FailToPrepare(rc);
  if (is_only_described) {
    reply_.results().Describe(prepared);
    co_return true;
  }
  const bool has_run = co_await runner_.Run(prepared, Shown::kYes);
  if (has_run && is_set) session_.time_limit() = absl::Milliseconds(pragma.milliseconds);
  co_return has_run;
}

// SQLite selects the result, so that the reply waits until this node is known to be the writer.
Task<bool> Dispatcher::RunLockCall(const LockCall& call) {
  Statement select{.sql = "SELECT ?", .parameters = {Value()}};
  bool ok = co_await session_.locks().CallNamed(context_, call, select.parameters.data());
  Outline(&select);
  if (ok) ok = co_await RunInSqlite(select);
  co_return ok;
}

// Before a statement is prepared, for it may need a table that came with that LSN. The end of a
// transaction reads nothing and must always be possible, and what is refused reads nothing either.
Task<bool> Dispatcher::AwaitMinLsn(const StatementKind& kind) {
  if (kind.verb == Verb::kCommit || kind.rolls_back()) co_return true;
  if (session_.rules().is_rolled_back() && !kind.begins()) co_return true;
  const Lsn min_lsn = context_.request().min_lsn;
  // Time travel answers from before any token.
  if (session_.snapshot().value_or(min_lsn) < min_lsn && !session_.is_in_past()) {
    co_return context_.Check(
        absl::AbortedError(Text("the open transaction's snapshot is older than LSN ", min_lsn,
                                ": end it, then ask again")));
  }
  const absl::Status status = co_await context_.AwaitDurable(min_lsn, &context_.pool());
  has_reached_min_lsn_ = status.ok();
  if (status.ok()) co_return true;
  if (!session_.why_stopped().ok()) co_return context_.FailCancelled();
  co_return context_.Fail(
      {.code = status.code(),
       .message = Text("this node has not reached LSN ", min_lsn, " within ",
                       absl::FormatDuration(context_.request().timeout), ": retry"),
       .is_retriable = true});
}

// A read does not depend on the settings, and so does not pay for the look.
bool Dispatcher::RefreshSettings(const StatementKind& kind) {
  const bool depends = kind.needs_writer ? kind.verb != Verb::kCommit
                                         : kind.verb == Verb::kPragma || kind.verb == Verb::kCall;
  const int rc = depends ? connection().RefreshFacts(Connection::AsOf::kNewest) : SQLITE_OK;
  return rc == SQLITE_OK || context_.FailToPrepare(rc);
}

}  // namespace sextant::sql

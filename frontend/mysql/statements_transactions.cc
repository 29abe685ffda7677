// The part of Statements that begins and ends transactions, as the client says or as autocommit and
// LOCK TABLES imply.
#include <utility>

#include "frontend/mysql/statements.h"

namespace sextant::mysql {
namespace {

constexpr std::string_view kNextIsolation = "next.transaction_isolation";
constexpr std::string_view kNextReadOnly = "next.transaction_read_only";
// A transaction gets its snapshot when it first reads.
constexpr std::string_view kTakeSnapshot = "SELECT 1 FROM main.sqlite_schema LIMIT 1";

}  // namespace

bool Statements::is_in_transaction() const {
  const bool is_only_lock = transaction_.locks_tables && session_.is_autocommit;
  return (in_transaction_ && !is_only_lock) || transaction_.is_pending || lost_.has_value();
}

std::optional<sql::Request> Statements::StartCommand(const SessionCommand& command) {
  now_.stage = Progress::kEnd;
  switch (command.kind) {
    case SessionCommand::kBegin:
    case SessionCommand::kLockTables:
      return Begin(command);
    case SessionCommand::kCommit:
      return EndTransaction("COMMIT", command.chains);
    case SessionCommand::kRollback:
      return EndTransaction("ROLLBACK", command.chains);
    case SessionCommand::kUnlockTables:
      if (std::exchange(transaction_.locks_tables, false)) return EndTransaction("COMMIT", false);
      EndRun();
      return std::nullopt;
    default:
      AnswerWithoutSql(command);
      return std::nullopt;
  }
}

// As in MySQL, it commits the open transaction and unlocks the tables.
std::optional<sql::Request> Statements::Begin(const SessionCommand& command) {
  const bool locks_tables = command.kind == SessionCommand::kLockTables;
  const bool is_read_only = !locks_tables && !command.is_read_write && IsNextReadOnly();
  transaction_ = {.begin = is_read_only ? kBeginReadOnly : command.begin,
                  .isolation = command.begin == "BEGIN CONCURRENT" ? sql::Isolation::kSerializable
                                                                   : NextIsolation(),
                  .locks_tables = locks_tables};
  // Dumps begin so, and must not keep the others from writing.
  const bool defers_lock = command.takes_snapshot && transaction_.begin == "BEGIN";
  // A transaction that holds the write lock sees all commits anyway.
  const bool has_snapshot =
      transaction_.begin == kBeginReadOnly || defers_lock ||
      (transaction_.begin == "BEGIN" && session_.settings.concurrent_transactions);
  transaction_.sees_commits = !locks_tables && has_snapshot && IsNextReadCommitted();
  // A node gives a READ ONLY transaction its snapshot with the first statement of any kind.
  const bool awaits_query = transaction_.begin == kBeginReadOnly && !locks_tables &&
                            !command.takes_snapshot && session_.settings.mysql_isolation &&
                            transaction_.isolation == sql::Isolation::kRepeatableRead;
  transaction_.is_pending = transaction_.begins_late = transaction_.sees_commits || awaits_query;
  ForgetNext();
  std::vector<std::string_view> steps;
  if (in_transaction_) steps.emplace_back("COMMIT");
  if (!transaction_.is_pending)
    steps.push_back(defers_lock ? "BEGIN DEFERRED" : transaction_.begin);
  if (!transaction_.is_pending && command.takes_snapshot) steps.push_back(kTakeSnapshot);
  if (steps.empty()) {
    EndRun();
    return std::nullopt;
  }
  const bool takes_snapshot = steps.back() == kTakeSnapshot;
  sql::Request request = Ask(std::move(steps));
  if (takes_snapshot) request.statements.back().mysql = {.isolation = transaction_.isolation};
  return request;
}

std::optional<sql::Request> Statements::EndTransaction(std::string_view end, bool chains) {
  now_.stage = Progress::kEnd;
  const bool was_pending = std::exchange(transaction_.is_pending, false);
  if (chains && !in_transaction_ && !was_pending) return Begin({.begin = "BEGIN"});
  if (!in_transaction_) {
    transaction_.is_pending = chains;
    ForgetNext();
    EndRun();
    return std::nullopt;
  }
  transaction_.is_pending = chains && transaction_.begins_late;
  if (transaction_.is_pending) transaction_.is_relied_on = false;
  if (transaction_.is_pending || (!chains && !transaction_.locks_tables)) return Ask({end});
  if (transaction_.begin.empty()) transaction_.begin = "BEGIN";  // a SAVEPOINT began it
  transaction_.is_relied_on = false;
  return Ask({end, transaction_.begin});
}

std::optional<MysqlError> Statements::Forbids(const Plan& plan) const {
  if (plan.verb == Verb::kSelect || plan.effect == Plan::kReads || plan.effect == Plan::kControls) {
    return std::nullopt;
  }
  const bool is_open = in_transaction_ || transaction_.is_pending;
  const bool is_read_only = is_open ? transaction_.begin == kBeginReadOnly : IsNextReadOnly();
  if (is_read_only && transaction_.locks_tables) {
    return NumberedError(1099, "the tables are locked with READ: unlock them, then write");
  }
  if (is_read_only) {
    return NumberedError(
        1792, is_open ? "this transaction was begun READ ONLY: end it, then write"
                      : "the session is READ ONLY: run SET SESSION TRANSACTION READ WRITE");
  }
  // A node checks the condition too, but only for a table that it finds in its schema.
  const bool changes_all = (plan.verb == Verb::kUpdate || plan.verb == Verb::kDelete) &&
                           !plan.has_where && !plan.has_limit;
  if (changes_all && session_.Number("sql_safe_updates") == 1) {
    return NumberedError(1175, "sql_safe_updates is on: add WHERE or LIMIT to the statement");
  }
  return std::nullopt;
}

sql::Request Statements::AskInTransaction(const Plan& plan, sql::Statement statement) {
  // As in InnoDB, a query of the catalog or of no table begins no transaction and no snapshot.
  const bool is_tableless = statement.kind.verb == sql::Verb::kSelect &&
                            plan.effect != Plan::kWrites && !plan.reads_tables;
  const bool has_data =
      !is_tableless && (plan.effect == Plan::kReads || plan.effect == Plan::kWrites);
  const bool only_reads = plan.verb == Verb::kSelect && plan.effect == Plan::kReads;
  const bool is_begun = transaction_.is_pending || transaction_.locks_tables;
  std::vector<std::string_view> first;
  if (!in_transaction_ && is_begun) {
    now_.begins = transaction_.locks_tables || (plan.effect != Plan::kControls && !is_tableless &&
                                                !(only_reads && transaction_.sees_commits));
  } else if (!in_transaction_) {
    transaction_ = {};
    now_.begins = !session_.is_autocommit && has_data && !(only_reads && IsNextReadCommitted());
    if (now_.begins) {
      // Whoever only reads must not keep the others from writing.
      const std::string_view begin = plan.effect == Plan::kWrites ? "BEGIN" : "BEGIN DEFERRED";
      transaction_ = {.begin = IsNextReadOnly() ? kBeginReadOnly : begin,
                      .is_implicit = true,
                      .isolation = NextIsolation(),
                      .begins_late = IsNextReadCommitted(),
                      .sees_commits = IsNextReadCommitted()};
    }
    if (has_data && (now_.begins || session_.is_autocommit)) ForgetNext();
  }
  if (now_.begins) first.push_back(transaction_.begin);
  // An edge sends a transaction to the writer when it sees its BEGIN, which may still be to come.
  statement.kind.needs_writer |= !in_transaction_ && !now_.begins && AwaitsReadWriteBegin();
  const bool skips_snapshot =
      is_tableless && transaction_.isolation != sql::Isolation::kSerializable;
  statement.mysql->isolation =
      skips_snapshot ? sql::Isolation::kReadCommitted : transaction_.isolation;
  // As in MySQL, where programs that never say COMMIT after it rely on that.
  if (in_transaction_ && transaction_.is_implicit && plan.effect == Plan::kDefines) {
    first.emplace_back("COMMIT");
  }
  transaction_.is_relied_on |=
      plan.effect != Plan::kReads ||
      (has_data && transaction_.isolation != sql::Isolation::kReadCommitted);
  const bool commits =
      plan.effect == Plan::kDefines || (plan.effect == Plan::kWrites && session_.is_autocommit);
  if (!transaction_.locks_tables || !commits) return Ask(std::move(first), std::move(statement));
  return Ask(std::move(first), std::move(statement), {"COMMIT", transaction_.begin});
}

bool Statements::AwaitsReadWriteBegin() const {
  if (transaction_.is_pending) return transaction_.begin != kBeginReadOnly;
  return !session_.is_autocommit && !IsNextReadOnly();
}

bool Statements::IsNextReadOnly() const {
  const std::optional<int64_t> next = session_.Number(kNextReadOnly);
  return (next.has_value() ? next : session_.Number("transaction_read_only")) == 1;
}

// READ UNCOMMITTED is READ COMMITTED. A node obeys the level only with the setting mysql_isolation.
sql::Isolation Statements::NextIsolation() const {
  const std::string_view name =
      session_.variables.contains(kNextIsolation) ? kNextIsolation : "transaction_isolation";
  if (session_.Contains(name, "COMMITTED")) return sql::Isolation::kReadCommitted;
  return session_.Contains(name, "SERIALIZABLE") ? sql::Isolation::kSerializable
                                                 : sql::Isolation::kRepeatableRead;
}

// Without one of the settings, every transaction is serializable.
bool Statements::IsNextReadCommitted() const {
  return (session_.settings.mysql_semantics || session_.settings.mysql_isolation) &&
         NextIsolation() == sql::Isolation::kReadCommitted;
}

sql::Isolation Statements::IsolationInForce() const {
  const bool is_open = in_transaction_ || transaction_.is_pending;
  const sql::Isolation chosen = is_open ? transaction_.isolation : NextIsolation();
  const bool is_obeyed =
      session_.settings.mysql_isolation ||
      (session_.settings.mysql_semantics && chosen == sql::Isolation::kReadCommitted);
  return is_obeyed && !is_only_serializable_ ? chosen : sql::Isolation::kSerializable;
}

bool Statements::BeginsBySettings(const Plan& plan) const {
  const bool begins = plan.kind == Plan::kCommand
                          ? plan.command.kind == SessionCommand::kBegin || plan.command.chains
                          : !session_.is_autocommit && (plan.kind == Plan::kSql || plan.has_from);
  const bool only_reads =
      plan.kind == Plan::kCommand && (plan.command.begin == kBeginReadOnly || IsNextReadOnly());
  return begins && (only_reads || NextIsolation() == sql::Isolation::kReadCommitted);
}

void Statements::ForgetNext() {
  if (session_.variables.empty()) return;
  session_.variables.erase(std::string(kNextIsolation));
  session_.variables.erase(std::string(kNextReadOnly));
}

bool Statements::BeginAgain() {
  Run& run = runs_.front();
  if (now_.was_relied_on || now_.has_rows || now_.stage == Progress::kEffects || run.is_repeated)
    return false;
  in_transaction_ = false;
  run.is_repeated = true;
  now_ = {};
  return true;
}

// The client has not said yet that it knows of the transaction's end. False: the statement runs.
bool Statements::AnswerLost(const Plan& plan) {
  const SessionCommand::Kind kind = plan.command.kind;
  MysqlError error{.number = kConflict, .state = "40001", .message = lost_->why};
  const bool begins = kind == SessionCommand::kBegin;
  const bool unlocks = kind == SessionCommand::kUnlockTables && transaction_.locks_tables;
  if (plan.kind == Plan::kSql || plan.has_from || plan.command.is_upkeep() ||
      kind == SessionCommand::kLockTables) {
    error.message += "; run ROLLBACK, then retry the transaction";
    Fail(error);
    return true;
  }
  if (!begins && !unlocks && kind != SessionCommand::kCommit && kind != SessionCommand::kRollback) {
    return false;
  }
  const bool may_be_committed = lost_->may_be_committed;
  lost_.reset();
  transaction_ = {};
  if (begins || kind == SessionCommand::kRollback || (unlocks && session_.is_autocommit))
    return false;
  if (may_be_committed) {
    Fail({.number = 1180, .message = error.message + "; check whether it was already committed"});
  } else {
    error.message += "; nothing was committed, retry the transaction";
    Fail(error);
  }
  return true;
}

}  // namespace sextant::mysql

// See statements.h.
#include "frontend/mysql/statements.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "common/base/text.h"
#include "common/sql/session_registry.h"
#include "frontend/mysql/process_list.h"

namespace sextant::mysql {
namespace {

// A row is as large as SQLite lets it be.
constexpr size_t kMaxRowBytes = 128 << 20;
// The protocol counts a prepared statement's parameters in two bytes.
constexpr size_t kMaxParameters = 65'535;
constexpr size_t kMaxSqliteParameters = 250'000;
// As in the engine: twice a packet, because literals may double in size.
constexpr size_t kMaxTranslatedBytes = 64 << 20;

std::optional<MysqlError> ExceededLimit(const Rendered& sql) {
  if (sql.parameters > kMaxParameters) {
    return MysqlError{
        .number = 1390,
        .message = Text("the statement has ", sql.parameters, " placeholders, and the limit is ",
                        kMaxParameters, "; split the statement")};
  }
  if (sql.parameters + sql.hidden.size() > kMaxSqliteParameters) {
    return MysqlError{
        .number = 1390,
        .message = Text("the statement has more than ", kMaxSqliteParameters,
                        " placeholders, strings with NUL bytes and calls of LAST_INSERT_ID() "
                        "or ROW_COUNT() together; split the statement")};
  }
  if (sql.sql.size() <= kMaxTranslatedBytes) return std::nullopt;
  return MysqlError{.number = 1153,
                    .state = "08S01",
                    .message = Text("the statement has ", sql.sql.size(),
                                    " bytes in SQLite's dialect, and the limit is ",
                                    kMaxTranslatedBytes, "; split the statement")};
}

sql::Value ValueOf(const Hidden& hidden, const Session& session) {
  if (!hidden.fact.has_value()) return hidden.value;
  if (hidden.fact == Fact::kLastInsertId) return session.last_insert_id;
  if (hidden.fact == Fact::kConnectionId) return int64_t{session.connection_id};
  if (hidden.fact == Fact::kUser) return Text(session.user, "@%");
  if (hidden.fact != Fact::kVariable) return session.row_count;
  const absl::StatusOr<std::string> value =
      VariableValue(std::get<std::string>(hidden.value), session);
  if (!value.ok()) return {};
  int64_t number = 0;
  return absl::SimpleAtoi(*value, &number) ? sql::Value(number) : sql::Value(*value);
}

// The client's values, with the translator's own in their positions.
std::vector<sql::Value> AllParameters(const std::vector<sql::Value>& values,
                                      const std::vector<Hidden>& hidden, const Session& session) {
  std::vector<sql::Value> all;
  all.reserve(values.size() + hidden.size());
  auto next = values.begin();
  for (const Hidden& own : hidden) {
    while (all.size() < own.position && next != values.end()) all.push_back(*next++);
    all.push_back(ValueOf(own, session));
  }
  all.insert(all.end(), next, values.end());
  return all;
}

}  // namespace

void Statements::SetClientSession(const sql::ClientSession* client) {
  client_ = client;
  session_.connection_id = client->client().id;
  session_.default_max_execution_ms =
      absl::ToInt64Milliseconds(client->registry().default_time_limit());
}

void Statements::AddText(std::string_view text, bool takes_many, bool is_only_described) {
  const bool is_blank = text.find_first_not_of(" \t\r\n;") == std::string_view::npos;
  if (!SkipToStatement(&text) && !is_blank && !is_only_described) return answers_.Done(0, 0);
  do {
    if (!runs_.empty() && (!takes_many || is_only_described)) {
      return Fail(ErrorOfText(
          absl::InvalidArgumentError("more than one statement in a query: send them one by one, or "
                                     "connect with multiple statements switched on")));
    }
    if (!Add(&text, is_only_described)) return;
  } while (SkipToStatement(&text));
}

bool Statements::Add(std::string_view* text, bool is_only_described) {
  absl::StatusOr<Plan> plan = Translate(text, session_);
  if (plan.ok() && !is_only_described && plan->sql.parameters > 0) {
    plan = absl::InvalidArgumentError("\"?\" stands for a value only in a prepared statement");
  }
  if (!plan.ok()) {
    Fail(ErrorOfText(plan.status()));
    return false;
  }
  if (const std::optional<MysqlError> error = ExceededLimit(plan->sql)) {
    Fail(*error);
    return false;
  }
  if (!Reserve(plan->bytes())) return false;
  runs_.push_back({.plan = *std::move(plan), .is_only_described = is_only_described});
  return true;
}

void Statements::AddPrepared(const Plan& plan, std::vector<sql::Value> values, size_t bytes) {
  if (Reserve(bytes)) runs_.push_back({.plan = plan, .values = std::move(values)});
}

bool Statements::Reserve(size_t bytes) {
  // Twice: the request is a copy, because a statement may have to be repeated.
  const absl::Status reserved = memory_.Grow(2 * bytes);
  if (!reserved.ok()) Fail(ErrorOfText(reserved));
  return reserved.ok();
}

// What the first of runs_ needs, until one needs SQL.
std::optional<sql::Request> Statements::Next() {
  while (!runs_.empty()) {
    std::optional<sql::Request> request = Start(runs_.front());
    if (request.has_value()) return request;
  }
  memory_.Set(0);
  return std::nullopt;
}

std::optional<sql::Request> Statements::Start(const Run& run) {
  const Plan& plan = run.plan;
  begins_ = false;
  changes_ = insert_id_ = 0;
  if (run.is_only_described && plan.kind != Plan::kSql) {
    AnswerDescribed({});
    return std::nullopt;
  }
  if (lost_.has_value() && AnswerLost(plan.kind)) return std::nullopt;
  switch (plan.kind) {
    case Plan::kSql:
      return StartSql(run);
    case Plan::kSet:
      return StartSet(plan.settings);
    case Plan::kSessions:
      AnswerSessionCommand(plan.command);
      return std::nullopt;
    case Plan::kBegin:
      is_implicit_ = false;
      // As in MySQL it commits the one that is open.
      return in_transaction_ ? Ask({"COMMIT", plan.sql.sql}) : Ask({plan.sql.sql});
    default:
      if (in_transaction_) return Ask({plan.kind == Plan::kCommit ? "COMMIT" : "ROLLBACK"});
      EndRun();
      return std::nullopt;
  }
}

void Statements::AnswerSessionCommand(const SessionCommand& command) {
  if (client_ == nullptr)
    return Fail(ErrorOfText(absl::UnimplementedError("there are no sessions")));
  sql::StatementResult result;
  if (const auto error = RunSessionCommand(command, *client_, &result)) return Fail(*error);
  if (TakeRows(result, /*is_last=*/true)) EndRun();
}

// The client has not said yet that it knows of the transaction's end. False: it begins anew.
bool Statements::AnswerLost(Plan::Kind kind) {
  if (kind == Plan::kSet || kind == Plan::kSessions) return false;
  MysqlError error{.number = kConflict, .state = "40001", .message = lost_->why};
  if (kind == Plan::kSql) {
    error.message += "; run ROLLBACK, then retry the transaction";
    Fail(error);
    return true;
  }
  const bool may_be_committed = lost_->may_be_committed;
  lost_.reset();
  if (kind == Plan::kBegin) return false;
  if (kind == Plan::kRollback) {
    EndRun();
  } else if (may_be_committed) {
    Fail({.number = 1180, .message = error.message + "; check whether it was already committed"});
  } else {
    error.message += "; nothing was committed, retry the transaction";
    Fail(error);
  }
  return true;
}

std::optional<sql::Request> Statements::StartSet(const Settings& settings) {
  std::vector<std::string> sql;
  const bool ends = settings.is_autocommit == true && !session_.is_autocommit && in_transaction_;
  if (ends) sql.emplace_back("COMMIT");
  const bool has_keys = settings.has_foreign_keys.value_or(session_.has_foreign_keys);
  if (has_keys != session_.has_foreign_keys) {
    if (in_transaction_ && !ends) {
      Fail({.number = 1568,
            .state = "25001",
            .message = "foreign_key_checks cannot change within a transaction: end it first"});
      return std::nullopt;
    }
    sql.emplace_back(has_keys ? "PRAGMA foreign_keys = ON" : "PRAGMA foreign_keys = OFF");
  }
  session_.is_autocommit = settings.is_autocommit.value_or(session_.is_autocommit);
  session_.has_foreign_keys = has_keys;
  if (settings.sets_time_limit) session_.max_execution_ms = settings.max_execution_ms;
  if (!sql.empty()) return Ask(std::move(sql));
  EndRun();
  return std::nullopt;
}

std::optional<sql::Request> Statements::StartSql(const Run& run) {
  const Plan& plan = run.plan;
  sql::Statement statement{.sql = plan.sql.sql};
  if (run.is_only_described) {
    statement.is_only_described = true;
    return Ask({}, std::move(statement));
  }
  statement.parameters = AllParameters(run.values, plan.sql.hidden, session_);
  std::vector<std::string> first;
  const bool has_data = plan.effect == Plan::kReads || plan.effect == Plan::kWrites;
  if (!session_.is_autocommit && !in_transaction_ && has_data) {
    // Whoever only reads must not keep the others from writing.
    first.emplace_back(plan.effect == Plan::kWrites ? "BEGIN" : "BEGIN DEFERRED");
    begins_ = is_implicit_ = true;
    has_written_ = false;
  }
  // As in MySQL, where programs that never say COMMIT after it rely on that.
  if (in_transaction_ && is_implicit_ && plan.effect == Plan::kDefines) {
    first.emplace_back("COMMIT");
  }
  has_written_ |= plan.effect != Plan::kReads;
  return Ask(std::move(first), std::move(statement));
}

sql::Request Statements::Ask(std::vector<std::string> first,
                             std::optional<sql::Statement> statement) {
  sql::Request request;
  if (std::exchange(must_roll_back_, false)) first.insert(first.begin(), "ROLLBACK");
  unshown_ = first.size();
  commit_at_ = std::find(first.begin(), first.end(), "COMMIT") - first.begin();
  if (commit_at_ == first.size() && statement.has_value()) ++commit_at_;
  for (std::string& sql : first) request.statements.push_back({.sql = std::move(sql)});
  if (statement.has_value()) request.statements.push_back(*std::move(statement));
  request.max_row_bytes = kMaxRowBytes;
  if (session_.max_execution_ms.has_value()) {
    request.max_execution_time = absl::Milliseconds(*session_.max_execution_ms);
  }
  // Another session may serve this: it must not show an older state.
  if (!keeps_session()) request.min_lsn = position_;
  return request;
}

bool Statements::Take(const sql::Response& response) {
  const bool was_in_transaction = std::exchange(in_transaction_, response.in_transaction);
  has_state_ = response.has_state;
  position_ = std::max(position_, response.position);
  const bool is_done = response.is_last && !response.error.has_value();
  for (const sql::StatementResult& result : response.results) {
    if (!result.is_continuation && unshown_ > 0) {
      --unshown_;
      continue;
    }
    if (!TakeRows(result, is_done)) return response.is_last;
  }
  if (response.error.has_value()) {
    TakeError(response, was_in_transaction);
  } else if (response.is_last) {
    EndRun();
  }
  return true;
}

bool Statements::TakeRows(const sql::StatementResult& result, bool is_last) {
  const Run& run = runs_.front();
  if (run.is_only_described) {
    AnswerDescribed(run.plan.is_silent ? std::vector<sql::Column>() : result.columns);
    return false;
  }
  if (run.plan.is_silent) return true;
  changes_ = result.changes;
  if (run.plan.verb == Verb::kInsert && changes_ > 0) {
    // The first of the new rows, as MySQL has it; SQLite tells of the last.
    insert_id_ = result.last_insert_rowid - (run.plan.is_plain_insert ? changes_ - 1 : 0);
  }
  if (!has_rows_) {
    if (result.columns.empty()) return true;
    if (is_last && result.rows.empty() && !run.plan.table.empty()) {
      Fail({.number = 1146,
            .state = "42S02",
            .message = Text("Table 'main.", run.plan.table, "' doesn't exist")});
      return false;
    }
    has_rows_ = true;
    answers_.BeginRows(result.columns, result.rows);
  }
  for (const sql::Row& row : result.rows) {
    const std::optional<MysqlError> error = answers_.AddRow(row);
    if (!error.has_value()) continue;
    Fail(*error);
    return false;
  }
  return true;
}

void Statements::TakeError(const sql::Response& response, bool was_in_transaction) {
  const Run& run = runs_.front();
  MysqlError error = ErrorOf(*response.error);
  // BEGIN, SET autocommit and definitions commit the open transaction before they run.
  const bool has_committed = response.error->statement_index > commit_at_;
  if (has_committed) was_in_transaction = false;
  // A RELEASE may have committed, too.
  const bool may_be_committed =
      was_in_transaction && response.error->outcome == sql::Outcome::kUnknown;
  const std::string why = error.message;
  if (error.number == 1053) error = ShutdownError(error.message, was_in_transaction);
  if (has_committed) error.message += " (the transaction before this statement is committed)";
  const bool has_lost = in_transaction_ && (response.is_rolled_back || error.number == kConflict);
  if (has_lost) {
    // The session goes, and with it what may be left of the transaction; or it is told.
    in_transaction_ = false;
    must_roll_back_ = has_state_;
    // It only read, for too long: what follows may read anew.
    const bool lost_nothing = is_implicit_ && !has_written_ && !has_rows_;
    if (response.is_rolled_back && lost_nothing && !begins_ && !run.is_repeated) {
      runs_.front().is_repeated = true;
      return;
    }
    if (run.plan.kind == Plan::kBegin) {
      error.ends_connection = true;  // what follows was meant to be in the transaction
    } else if (!begins_) {
      lost_ = Lost{error.message, may_be_committed};
    }
  }
  // Who has no connection, by HTTP, goes on all the same.
  if (error.ends_connection && (was_in_transaction || has_lost)) Lose({why, may_be_committed});
  Fail(error);
}

void Statements::EndRun() {
  if (has_rows_) {
    answers_.EndRows();
  } else {
    answers_.Done(changes_, insert_id_);
  }
  session_.row_count = std::exchange(has_rows_, false) ? -1 : changes_;
  if (insert_id_ > 0) session_.last_insert_id = insert_id_;
  runs_.pop_front();
}

void Statements::AnswerDescribed(const std::vector<sql::Column>& columns) {
  Plan plan = std::move(runs_.front().plan);
  runs_.pop_front();
  answers_.Described(std::move(plan), columns);
}

void Statements::Fail(const MysqlError& error) {
  answers_.Fail(error);
  session_.row_count = -1;
  has_rows_ = false;
  runs_.clear();
  memory_.Set(0);
}

void Statements::RefuseSession(const absl::Status& why) {
  const std::string_view message = View(why.message());
  const bool was_in_transaction = in_transaction_;
  if (keeps_session()) Lose({std::string(message)});
  if (absl::IsResourceExhausted(why)) return Fail(TooManySessionsError(message));
  const bool is_closed = absl::IsUnauthenticated(why) || absl::IsCancelled(why);
  Fail(is_closed ? ClosedError(why) : ShutdownError(message, was_in_transaction));
}

void Statements::Lose(Lost lost) {
  lost_ = std::move(lost);
  in_transaction_ = is_implicit_ = has_state_ = must_roll_back_ = false;
  session_.has_foreign_keys = false;
}

void Statements::Reset() {
  in_transaction_ = is_implicit_ = has_state_ = must_roll_back_ = false;
  lost_.reset();
  session_ = {.connection_id = session_.connection_id,
              .user = std::move(session_.user),
              .default_max_execution_ms = session_.default_max_execution_ms};
}

}  // namespace sextant::mysql

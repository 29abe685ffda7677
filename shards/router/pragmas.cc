// The part of StatementRun that runs a PRAGMA, VACUUM, ANALYZE or REINDEX.
#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "shards/router/failure.h"
#include "shards/router/statement_run.h"
#include "sql/request/lock_call.h"
#include "sql/schema/sql_reader.h"

namespace sextant::shard {
namespace {

bool IsOneOf(std::string_view name, std::initializer_list<std::string_view> names) {
  return std::ranges::find(names, name) != names.end();
}

// Those of a session that change nothing which the router computes itself.
bool IsSharedSetting(std::string_view name) {
  return IsOneOf(name, {"foreign_keys", "recursive_triggers", "legacy_alter_table",
                        "ignore_check_constraints", "max_execution_time", "cache_size",
                        "analysis_limit", "automatic_index", "trusted_schema"});
}

// A node answers with what is in force, and changes nothing.
bool IsFixedSetting(std::string_view name) {
  return IsOneOf(name, {"busy_timeout", "temp_store", "journal_mode", "locking_mode", "page_size",
                        "mmap_size", "cache_spill", "synchronous", "wal_autocheckpoint",
                        "wal_checkpoint", "journal_size_limit", "threads", "soft_heap_limit",
                        "hard_heap_limit", "writable_schema", "encoding"});
}

}  // namespace

std::optional<Pragma> Pragma::Parse(std::string_view sql) {
  const Tokens tokens(sql);
  const size_t at = tokens[2].Is(".") ? 3 : 1;
  if (!tokens[0].Is("PRAGMA") || !tokens[at].CanBeName()) return std::nullopt;
  Pragma pragma{.name = tokens[at].FoldedName()};
  if (tokens.size() == at + 1) return pragma;
  const bool has_parentheses = tokens[at + 1].Is("(") && tokens[tokens.size() - 1].Is(")");
  const size_t end = tokens.size() - (has_parentheses ? 1 : 0);
  const size_t value = at + (tokens[at + 2].IsAnyOf({"-", "+"}) ? 3 : 2);
  if ((!has_parentheses && !tokens[at + 1].Is("=")) || end != value + 1) return std::nullopt;
  pragma.value = Text(tokens[value - 1].Is("-") ? "-" : "", schema::Unquoted(tokens[value]));
  return pragma;
}

bool Pragma::is_own() const {
  return IsOneOf(name, {"shard_key", "drop_shard_key", "shard_check"});
}

StatementRun::Result StatementRun::RunPragma(const sql::Statement& statement) {
  const std::optional<Pragma> pragma = Pragma::Parse(statement.sql);
  if (!pragma.has_value()) {
    return SqliteFailure(
        SQLITE_ERROR, "syntax error: write PRAGMA name, PRAGMA name = value or PRAGMA name(value)");
  }
  const std::string& name = pragma->name;
  if (statement.is_only_described && (statement.kind.may_change || pragma->is_own())) {
    return sql::StatementResult{.description = sql::Description()};  // compiling it would apply it
  }
  if (statement.is_only_described) return Describe(statement);
  if (pragma->is_own()) return RunOwnPragma(*pragma);
  if (IsOneOf(name, {"integrity_check", "quick_check", "foreign_key_check"}))
    return CheckAllShards(statement);
  if (IsOneOf(name, {"optimize", "incremental_vacuum"})) return Maintain(statement);
  if (DiffersByShard("pragma_" + name))
    return Cannot(Text("use PRAGMA ", name), "each shard has its own");
  if (!statement.kind.may_change || IsFixedSetting(name)) {
    RETURN_IF_ERROR(transaction_.Confirm());  // for the settings in the response
    return transaction_.Ask(statement);
  }
  return IsOneOf(name, {"user_version", "application_id"}) ? Define(statement)
                                                           : Configure(statement, *pragma);
}

// It waits in turns, because stopping a call on the shard would release the session's other locks.
StatementRun::Result StatementRun::RunLockCall(sql::LockCall call) {
  constexpr int64_t kTurnMs = 250;
  const int64_t timeout_ms = call.timeout_ms < 0 ? INT64_MAX : call.timeout_ms;
  for (;;) {
    const int64_t left_ms = timeout_ms - absl::ToInt64Milliseconds(run::Now() - began_);
    call.timeout_ms = std::clamp<int64_t>(left_ms, 0, kTurnMs);
    Reply reply = shards_.RunLockCall(call.ToStatement());
    // The next statement reports locks that are lost.
    if (reply.error.has_value()) return ToStatus(*reply.error);
    session_.has_named_locks = reply.has_state;
    const bool is_taken_by_other = call.function == sql::LockCall::kGet &&
                                   reply.results[0].rows[0][0] == sql::Value(int64_t{0});
    if (!is_taken_by_other || left_ms <= kTurnMs) return std::move(reply.results[0]);
    RETURN_IF_ERROR(session_.why_interrupted());
  }
}

StatementRun::Result StatementRun::RunOwnPragma(const Pragma& pragma) {
  sql::StatementResult result;
  if (pragma.name == "shard_check") {
    RETURN_IF_ERROR(transaction_.catalog()->CheckRules());
    for (const auto& [name, table] : schema().tables) {
      if (table.is_sharded()) RETURN_IF_ERROR(CheckStoredKeys(table));
      if (table.has_id_beside_key() && schema().map.shards.size() > 1)
        RETURN_IF_ERROR(CheckStoredIds(table));
    }
    result = {.columns = {{"shard_check", "TEXT"}}, .rows = {{"ok"}}};
  } else if (pragma.name == "shard_key" && !pragma.value.has_value()) {
    result.columns = {{"table", "TEXT"}, {"column", "TEXT"}};
    for (const auto& [table, column] : schema().map.keys) result.rows.push_back({table, column});
  } else {
    RETURN_IF_ERROR(SetKeys(pragma));
  }
  RETURN_IF_ERROR(transaction_.Confirm());
  return result;
}

StatementRun::Result StatementRun::Configure(const sql::Statement& statement,
                                             const Pragma& pragma) {
  const bool is_open = transaction_.is_open();
  if (pragma.name == "defer_foreign_keys" && is_open) {
    transaction_.SetUntilEnd(statement.sql);
    return sql::StatementResult();
  }
  if (pragma.name == "defer_foreign_keys") {
    return sql::StatementResult{
        .warning =
            "PRAGMA defer_foreign_keys has no effect outside a transaction: run it after BEGIN"};
  }
  if (pragma.name == "foreign_keys" && is_open) {
    return sql::StatementResult{
        .warning = "PRAGMA foreign_keys has no effect inside a transaction: run it before BEGIN"};
  }
  if (!IsSharedSetting(pragma.name))
    return Cannot(Text("set PRAGMA ", pragma.name), "leave it out");
  if (is_open)
    return Cannot(Text("set PRAGMA ", pragma.name, " inside a transaction"), "run it before BEGIN");
  ASSIGN_OR_RETURN(sql::StatementResult result, transaction_.Ask(statement));
  if (uint32_t limit = 0;
      pragma.name == "max_execution_time" && absl::SimpleAtoi(*pragma.value, &limit)) {
    session_.time_limit = absl::Milliseconds(limit);
  }
  session_.settings[pragma.name] = {statement.sql};
  std::vector<sql::Statement> all;
  for (const auto& [name, setting] : session_.settings) all.push_back(setting);
  shards_.UseSettings(std::move(all));
  return result;
}

// A finding in a copied table is shown once.
StatementRun::Result StatementRun::CheckAllShards(const sql::Statement& statement) {
  if (!schema().map.is_swept() && Pragma::Parse(statement.sql)->name == "foreign_key_check")
    return SplitIsUnderWay();
  ASSIGN_OR_RETURN(Answers answers, transaction_.Run(OnAllShards({statement})));
  sql::StatementResult result{.columns = answers[0][0].columns};
  const sql::Row ok = {"ok"};
  for (size_t shard = 0; shard < answers.size(); ++shard) {
    for (sql::Row& row : answers[shard][0].rows) {
      const Table* const table = row.size() > 1 ? schema().Find(sql::ToText(row[0])) : nullptr;
      if (row == ok || (shard > 0 && table != nullptr && !table->is_sharded())) continue;
      if (row.size() == 1) row[0] = Text("shard ", shard, ": ", sql::ToText(row[0]));
      result.rows.push_back(std::move(row));
    }
  }
  if (result.rows.empty() && result.columns.size() == 1) result.rows.push_back(ok);
  return result;
}

// Outside a transaction, one shard after the other.
StatementRun::Result StatementRun::Maintain(const sql::Statement& statement) {
  RETURN_IF_ERROR(CheckMayWrite());
  RETURN_IF_ERROR(transaction_.Confirm());
  if (transaction_.is_open()) {
    transaction_.BeginWrite(/*has_steps=*/true);
    ASSIGN_OR_RETURN(Answers answers, transaction_.Run(OnAllShards({statement})));
    return std::move(answers[0][0]);
  }
  sql::StatementResult result;
  for (const ShardNumber shard : schema().map.numbers()) {
    ASSIGN_OR_RETURN(result, transaction_.Ask(statement, shard));
  }
  return result;
}

}  // namespace sextant::shard

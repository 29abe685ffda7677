// The part of RequestRun that translates the statement of a MySQL client again, with the schema.
#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "compute-node/sql/executor.h"
#include "compute-node/sql/request_run.h"
#include "compute-node/sql/translation.h"
#include "sql/request/outline.h"

namespace sextant::sql {

// A frontend sends no source for a simple query, as it cannot tell a view from a table, or a key
// that is a number from another.
bool RequestRun::NeedsTranslation(const Statement& statement) const {
  // If this fails, so does the statement. The response brings the settings to the frontend.
  connection().RefreshFacts(Connection::AsOf::kNewest);
  if (!statement.mysql->source.empty()) return true;
  if (connection().volume_file() == nullptr || !mysql::IsOwnSource(statement.sql)) return false;
  const SchemaFacts& facts = connection().facts();
  if (!facts.schema_version.has_value()) return true;
  if (!facts.settings.mysql_semantics) return false;
  const auto declared_type = [this](const std::string& table, const std::string& column) {
    const char* type = nullptr;
    sqlite3_table_column_metadata(db(), nullptr, table.c_str(), column.c_str(), &type, nullptr,
                                  nullptr, nullptr, nullptr);
    return std::string_view(type != nullptr ? type : "");
  };
  // A router has looked at the types itself.
  return facts.has_views || (!session_.addressed_to().has_value() &&
                             mysql::ComparesIntegerWithOtherType(statement.sql, declared_type));
}

// A reader must have reached the client's last change of the schema before it looks at the schema.
Task<bool> RequestRun::RunMysqlStatement(const Statement& statement) {
  if (!has_reached_min_lsn_) {
    const bool has_reached = co_await AwaitMinLsn(statement.kind);
    if (!has_reached) co_return false;
  }
  Task<bool> running =
      NeedsTranslation(statement) ? TranslateAndRun(statement) : RunStatement(statement);
  const bool has_run = co_await running;
  co_return has_run;
}

Task<bool> RequestRun::TranslateAndRun(const Statement& statement) {
  mysql::DatabaseTranslator& translator = connection().translator();
  const std::string& source =
      statement.mysql->source.empty() ? statement.sql : statement.mysql->source;
  const bool is_plain_read = statement.kind.verb == Verb::kSelect && !is_in_past_ &&
                             translator.IsUnchanged(source, statement.mysql->database,
                                                    statement.sql, TranslatorState(connection()));
  if (is_plain_read || session_.why_rolled_back().has_value()) {
    const bool has_run = co_await RunTranslated(statement);
    co_return has_run;
  }
  const bool may_read = co_await PrepareToTranslate(statement);
  if (!may_read) co_return false;
  const bool was_in_transaction = connection().in_transaction();
  const auto translation =
      translator.Translate(source, statement.mysql->database, TranslatorState(connection()));
  session_.NoteSnapshot();
  if (!translation.ok()) co_return Fail(mysql::TranslationError(translation.status()));
  if (*translation == nullptr) co_return FailOwnQuery(translator.sqlite_code(), was_in_transaction);
  const mysql::TypedSql& typed = **translation;
  Statement translated = statement;
  translated.mysql->is_definition = typed.is_definition;
  ReplaceSql(&translated, typed.sql);
  translated.parameters.resize(std::min(typed.parameters, translated.parameters.size()));
  translated.mysql->source = source;
  translated.mysql->keeps_zero_id |= !connection().settings().mysql_semantics;
  results_.SetTranslation({.expression_types = typed.column_types,
                           .table_aliases = typed.table_aliases,
                           .is_of_one_table = typed.is_of_one_table,
                           .warning = typed.warning});
  const bool has_run = co_await RunTranslated(translated);
  results_.SetTranslation({});
  if (error_.has_value() && error_->outcome != Outcome::kUnknown) {
    translator.Explain(typed, connection().write_watch().TakeKeyValues(), &*error_);
  }
  co_return has_run;
}

// Outside a transaction, a read takes its snapshot only when it runs.
Task<bool> RequestRun::RunTranslated(const Statement& statement) {
  const VolumeFile* const file = connection().volume_file();
  if (file != nullptr) translated_at_ = file->schema_version();
  bool ok = co_await RunStatement(statement);
  if (ok && statement.kind.verb == Verb::kSelect) ok = CheckTranslation(statement);
  translated_at_.reset();
  co_return ok;
}

// The statement may have waited for a lock since, or its transaction may have caught up.
bool RequestRun::CheckTranslation(const Statement& statement) {
  if (!translated_at_.has_value()) return true;
  const bool was_in_transaction = connection().in_transaction();
  VolumeFile& file = *connection().volume_file();
  // Under the write lock, the statement is about to read the newest state.
  int rc = session_.holds_write_lock() ? connection().RefreshFacts(Connection::AsOf::kNewest)
                                       : SQLITE_OK;
  if (rc == SQLITE_OK && file.schema_version() == *translated_at_) return true;
  bool is_current = false;
  if (rc == SQLITE_OK) rc = IsTranslationCurrent(connection(), statement, &is_current);
  if (rc != SQLITE_OK) return FailOwnQuery(rc, was_in_transaction);
  translated_at_ = file.schema_version();
  if (is_current) return true;
  constexpr std::string_view kWhy = "another session changed a table that the statement uses";
  if (was_in_transaction) session_.SetRolledBack(Text("was rolled back because ", kWhy));
  Fail({.code = absl::StatusCode::kAborted,
        .sqlite_code = SQLITE_BUSY_SNAPSHOT,
        .message = Text(was_in_transaction ? "the transaction is rolled back, retry it; "
                                           : "nothing was done, retry the statement; ",
                        kWhy),
        .is_retriable = true});
  if (was_in_transaction) session_.RollBack();
  return false;
}

// The schema must be read in the state in which the statement then runs. So a write waits for its
// turn first, and not after a change of the schema that was ahead of it in the queue.
Task<bool> RequestRun::PrepareToTranslate(const Statement& statement) {
  const bool will_write = statement.kind.changes_rows() && !statement.is_only_described &&
                          !options_.is_read_only && !is_in_past_ && !session_.is_in_past() &&
                          !session_.is_read_only();
  if (is_concurrent() && !session_.snapshot().has_value()) {
    SessionFile& file = connection().file();
    file.SetPosition(std::max(file.position(), session_.executor().engine().head()));
  } else if (will_write && !is_concurrent()) {
    const bool has_lock = co_await PrepareToWrite();
    if (!has_lock) co_return false;
  }
  const int rc = connection().RefreshFacts(Connection::AsOf::kNewest);
  co_return rc == SQLITE_OK || FailToPrepare(rc);
}

}  // namespace sextant::sql

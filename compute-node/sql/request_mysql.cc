// The part of RequestRun that translates the statement of a MySQL client again, with the schema.
#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "compute-node/sql/executor.h"
#include "compute-node/sql/request_run.h"
#include "frontend/dialect/database_translator.h"

namespace sextant::sql {
namespace {

mysql::DatabaseTranslator::State StateOf(const Connection& connection) {
  const bool is_known = !connection.in_transaction() && !connection.has_other_schemas();
  return {.has_mysql_semantics = connection.settings().mysql_semantics,
          .may_have_temporary_tables = connection.has_other_schemas(),
          .schema_version = is_known ? connection.facts().schema_version : std::nullopt};
}

// With the number that the frontend gives to its own errors of this kind.
Error TranslationError(const absl::Status& why) {
  Error error = ErrorFromStatus(why, /*is_retriable=*/false);
  if (!error.message.starts_with("mysql:") && !absl::IsResourceExhausted(why)) {
    error.message = Text("mysql:", absl::IsUnimplemented(why) ? 1235 : 1064, " ", error.message);
  }
  return error;
}

}  // namespace

// A frontend sends no source for a simple query, as it cannot tell a view from a table. Such a
// query is the same in both dialects, but for backslashes.
bool RequestRun::NeedsTranslation(const Statement& statement) const {
  if (!statement.mysql.has_value()) return false;
  // If this fails, so does the statement.
  if (connection().settings().mysql_semantics) connection().RefreshFacts(Connection::AsOf::kNewest);
  if (!statement.mysql->source.empty()) return true;
  const SchemaFacts& facts = connection().facts();
  const bool may_read_view = facts.schema_version.has_value()
                                 ? facts.has_views && facts.settings.mysql_semantics
                                 : connection().volume_file() != nullptr;
  return may_read_view && statement.sql.starts_with("SELECT ") &&
         statement.sql.find_first_of("\\(") == std::string::npos;
}

Task<bool> RequestRun::RunMysqlStatement(const Statement& statement) {
  mysql::DatabaseTranslator& translator = connection().translator();
  const std::string& source =
      statement.mysql->source.empty() ? statement.sql : statement.mysql->source;
  const bool is_plain_read = statement.kind.verb == Verb::kSelect && !is_in_past_ &&
                             translator.IsUnchanged(source, statement.sql, StateOf(connection()));
  if (is_plain_read || session_.why_rolled_back().has_value()) {
    const bool has_run = co_await RunStatement(statement);
    co_return has_run;
  }
  const bool may_read = co_await PrepareToTranslate(statement);
  if (!may_read) co_return false;
  const bool was_in_transaction = connection().in_transaction();
  const auto translation = translator.Translate(source, StateOf(connection()));
  session_.NoteSnapshot();
  if (!translation.ok()) co_return Fail(TranslationError(translation.status()));
  if (*translation == nullptr) co_return FailOwnQuery(translator.sqlite_code(), was_in_transaction);
  const mysql::TypedSql& typed = **translation;
  Statement translated = statement;
  translated.sql = typed.sql;
  translated.kind = Classify(typed.sql);
  translated.parameters.resize(std::min(typed.parameters, translated.parameters.size()));
  translated.mysql->source = std::string();
  translated.mysql->keeps_zero_id |= !connection().settings().mysql_semantics;
  results_.SetTranslation({.expression_types = typed.column_types,
                           .table_aliases = typed.table_aliases,
                           .is_of_one_table = typed.is_of_one_table,
                           .warning = typed.warning});
  const bool has_run = co_await RunStatement(translated);
  results_.SetTranslation({});
  if (error_.has_value() && error_->outcome != Outcome::kUnknown) {
    error_->message =
        translator.Explain(typed, {error_->message, connection().write_watch().TakeKeyValues()});
  }
  co_return has_run;
}

// The schema must be read in the state in which the statement then runs. So a write waits for its
// turn first, and not after a change of the schema that was ahead of it in the queue.
Task<bool> RequestRun::PrepareToTranslate(const Statement& statement) {
  if (!has_reached_min_lsn_) {
    const bool has_reached = co_await AwaitMinLsn(statement.kind);
    if (!has_reached) co_return false;
  }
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

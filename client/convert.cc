// See convert.h.
#include "client/convert.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "client/errors.h"
#include "sql/request/wire.h"

namespace sextant::client {

v1::SqlRequest ToProto(Request request) {
  sql::Request out{.is_atomic = request.is_atomic,
                   .timeout = request.timeout,
                   .as_of_time = request.as_of_time,
                   .manages_users = request.manages_users,
                   .ends_sessions_of = std::move(request.ends_sessions_of),
                   .max_execution_time = request.max_execution_time};
  if (request.as_of_lsn.has_value()) out.as_of_lsn = Lsn(*request.as_of_lsn);
  for (Statement& statement : request.statements) {
    out.statements.push_back({.sql = std::move(statement.sql),
                              .parameters = std::move(statement.parameters),
                              .is_script = statement.is_script});
  }
  return sql::ToProto(std::move(out));
}

absl::Status AddTo(Reply* reply, v1::SqlResponse* message) {
  sql::Response response = sql::FromProto(message);
  if (const std::optional<sql::Error>& error = response.error; error.has_value()) {
    return WithInfo(absl::Status(error->code, error->message),
                    {error->outcome, error->is_retriable, error->statement_index});
  }
  for (sql::StatementResult& result : response.results) {
    if (!result.is_continuation || reply->results.empty()) {
      Result& added = reply->results.emplace_back();
      for (sql::Column& column : result.columns) added.columns.push_back(std::move(column.name));
    }
    Result& to = reply->results.back();
    to.changes = result.changes;
    to.last_insert_rowid = result.last_insert_rowid;
    if (!result.warning.empty()) to.warning = std::move(result.warning);
    std::move(result.rows.begin(), result.rows.end(), std::back_inserter(to.rows));
  }
  reply->lsn = response.position.value();
  reply->snapshot = response.snapshot.value();
  reply->in_transaction = response.in_transaction;
  return absl::OkStatus();
}

const std::vector<Row>& Reply::rows() const {
  static const auto* const kNone = new std::vector<Row>;
  for (auto result = results.rbegin(); result != results.rend(); ++result) {
    if (!result->columns.empty()) return result->rows;
  }
  return *kNone;
}

}  // namespace sextant::client

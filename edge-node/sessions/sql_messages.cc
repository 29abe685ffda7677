// See sql_messages.h.
#include "edge-node/sessions/sql_messages.h"

#include <utility>

#include "client/errors.h"
#include "common/base/text.h"
#include "common/sql/wire.h"

namespace sextant::edge {
namespace {

sql::StatementResult FromProto(v1::StatementResult* in) {
  sql::StatementResult result{.changes = in->changes(),
                              .last_insert_rowid = in->last_insert_rowid(),
                              .is_continuation = in->is_continuation()};
  result.columns.reserve(static_cast<size_t>(in->columns_size()));
  for (v1::ColumnInfo& column : *in->mutable_columns()) {
    result.columns.push_back(
        {std::move(*column.mutable_name()), std::move(*column.mutable_declared_type())});
  }
  result.rows.reserve(static_cast<size_t>(in->rows_size()));
  for (v1::Row& row : *in->mutable_rows()) {
    sql::Row& values = result.rows.emplace_back();
    values.reserve(static_cast<size_t>(row.values_size()));
    for (v1::SqlValue& value : *row.mutable_values()) values.push_back(server::FromProto(&value));
  }
  if (in->has_description()) {
    const v1::StatementDescription& description = in->description();
    result.description = sql::Description{
        .parameters = {description.parameters().begin(), description.parameters().end()},
        .is_explain = description.is_explain(),
        .is_read_only = description.is_read_only()};
  }
  return result;
}

sql::Outcome OutcomeOf(v1::SqlError::Outcome outcome) {
  switch (outcome) {
    case v1::SqlError::UNKNOWN:
      return sql::Outcome::kUnknown;
    case v1::SqlError::PARTLY_COMMITTED:
      return sql::Outcome::kPartlyCommitted;
    default:
      return sql::Outcome::kNotCommitted;
  }
}

sql::Outcome OutcomeOf(client::Outcome outcome) {
  switch (outcome) {
    case client::Outcome::kUnknown:
      return sql::Outcome::kUnknown;
    case client::Outcome::kPartlyCommitted:
      return sql::Outcome::kPartlyCommitted;
    default:
      return sql::Outcome::kNotCommitted;
  }
}

// A door ends a connection whose node is gone. Here the connection stays, and "not now" is all that
// it means.
absl::StatusCode CodeAtTheEdge(absl::StatusCode code) {
  return code == absl::StatusCode::kUnavailable ? absl::StatusCode::kDeadlineExceeded : code;
}

sql::Error FromProto(v1::SqlError* in) {
  sql::Error error{.code = static_cast<absl::StatusCode>(in->code()),
                   .sqlite_code = in->sqlite_code(),
                   .message = std::move(*in->mutable_message()),
                   .outcome = OutcomeOf(in->outcome()),
                   .is_retriable = in->is_retriable(),
                   .statement_index = in->statement_index(),
                   .is_nothing_done = in->is_nothing_done()};
  if (error.sqlite_code == 0) error.code = CodeAtTheEdge(error.code);
  if (!in->writer_address().empty()) {
    error.writer = sql::NodeAddress{in->writer_node(), in->writer_address()};
  }
  return error;
}

}  // namespace

v1::SqlRequest ToProto(sql::Request request) {
  v1::SqlRequest out;
  for (sql::Statement& statement : request.statements) {
    v1::SqlStatement* const added = out.add_statements();
    added->set_sql(std::move(statement.sql));
    added->set_script(statement.is_script);
    added->set_only_described(statement.is_only_described);
    for (sql::Value& value : statement.parameters) {
      server::ToProto(std::move(value), added->add_parameters());
    }
    for (auto& [name, value] : statement.named_parameters) {
      v1::NamedValue* const named = added->add_named_parameters();
      named->set_name(std::move(name));
      server::ToProto(std::move(value), named->mutable_value());
    }
  }
  out.set_atomic(request.is_atomic);
  out.set_timeout_ms(static_cast<uint32_t>(absl::ToInt64Milliseconds(request.timeout)));
  out.set_min_lsn(request.min_lsn.value());
  out.set_max_rows_per_response(static_cast<uint32_t>(request.max_rows_per_response));
  if (request.as_of_lsn.has_value()) out.set_as_of_lsn(request.as_of_lsn->value());
  if (request.as_of_time.has_value()) {
    out.set_as_of_time_us(absl::ToUnixMicros(*request.as_of_time));
  }
  if (request.role != auth::Role::kAdmin) out.set_role(auth::RoleName(request.role));
  return out;
}

sql::Response FromProto(v1::SqlResponse* in) {
  sql::Response response{.id = in->id(),
                         .position = Lsn(in->commit_lsn()),
                         .in_transaction = in->in_transaction(),
                         .is_last = in->is_last(),
                         .snapshot = Lsn(in->snapshot_lsn()),
                         .is_rolled_back = in->is_rolled_back(),
                         .statements_done = in->statements_done(),
                         .has_state = in->has_state()};
  response.results.reserve(static_cast<size_t>(in->results_size()));
  for (v1::StatementResult& result : *in->mutable_results()) {
    response.results.push_back(FromProto(&result));
  }
  if (in->has_error()) response.error = FromProto(in->mutable_error());
  return response;
}

sql::Response BrokenOff(uint64_t id, const absl::Status& why, bool in_transaction) {
  const client::ErrorInfo info = client::InfoOf(why);
  return {.id = id,
          .error = sql::Error{.code = CodeAtTheEdge(why.code()),
                              .message = std::string(View(why.message())),
                              .outcome = OutcomeOf(info.outcome),
                              .is_retriable = info.is_retriable,
                              .statement_index = info.statement_index},
          .in_transaction = in_transaction,
          .is_last = true,
          .is_rolled_back = in_transaction};
}

}  // namespace sextant::edge

// See wire.h.
#include "common/sql/wire.h"

#include <utility>

#include "common/base/utf8.h"
#include "common/rpc/pieces.h"

namespace sextant::server {
sql::Value FromProto(v1::SqlValue* in) {
  switch (in->kind_case()) {
    case v1::SqlValue::kInteger:
      return int64_t{in->integer()};
    case v1::SqlValue::kReal:
      return in->real();
    case v1::SqlValue::kText:
      return std::move(*in->mutable_text());
    case v1::SqlValue::kBlob:
      return sql::Blob{std::move(*in->mutable_blob())};
    case v1::SqlValue::kNull:
    case v1::SqlValue::KIND_NOT_SET:
      break;
  }
  return std::monostate{};
}

void ToProto(sql::Value value, v1::SqlValue* out) {
  if (const auto* i = std::get_if<int64_t>(&value)) {
    out->set_integer(*i);
  } else if (const auto* d = std::get_if<double>(&value)) {
    out->set_real(*d);
  } else if (auto* text = std::get_if<std::string>(&value)) {
    if (IsUtf8(*text)) {
      out->set_text(std::move(*text));
    } else {
      out->set_blob(std::move(*text));
    }
  } else if (auto* blob = std::get_if<sql::Blob>(&value)) {
    out->set_blob(std::move(blob->bytes));
  } else {
    out->set_null(true);
  }
}

namespace {

void ToProto(sql::Description description, v1::StatementDescription* out) {
  for (std::string& name : description.parameters) out->add_parameters(std::move(name));
  out->set_is_explain(description.is_explain);
  out->set_is_read_only(description.is_read_only);
}

void ToProto(sql::StatementResult result, v1::StatementResult* out) {
  for (sql::Column& column : result.columns) {
    v1::ColumnInfo* info = out->add_columns();
    info->set_name(std::move(column.name));
    info->set_declared_type(std::move(column.declared_type));
  }
  out->mutable_rows()->Reserve(static_cast<int>(result.rows.size()));
  for (sql::Row& row : result.rows) {
    v1::Row* out_row = out->add_rows();
    for (sql::Value& value : row) server::ToProto(std::move(value), out_row->add_values());
  }
  out->set_changes(result.changes);
  out->set_last_insert_rowid(result.last_insert_rowid);
  out->set_is_continuation(result.is_continuation);
  if (!result.warning.empty()) out->set_warning(std::string(result.warning));
  if (result.description) ToProto(*std::move(result.description), out->mutable_description());
}

v1::SqlError::Outcome OutcomeOf(const sql::Error& error) {
  switch (error.outcome) {
    case sql::Outcome::kUnknown:
      return v1::SqlError::UNKNOWN;
    case sql::Outcome::kPartlyCommitted:
      return v1::SqlError::PARTLY_COMMITTED;
    case sql::Outcome::kNotCommitted:
      break;
  }
  return v1::SqlError::NOT_COMMITTED;
}

void ToProto(sql::Error error, v1::SqlError* out) {
  out->set_code(static_cast<uint32_t>(error.code));
  out->set_sqlite_code(error.sqlite_code);
  if (IsUtf8(error.message)) out->set_message(std::move(error.message));
  out->set_outcome(OutcomeOf(error));
  out->set_is_retriable(error.is_retriable);
  out->set_statement_index(static_cast<uint32_t>(error.statement_index));
  out->set_is_nothing_done(error.is_nothing_done);
  if (!error.writer.has_value()) return;
  out->set_writer_node(std::move(error.writer->node));
  out->set_writer_address(std::move(error.writer->address));
}

}  // namespace

sql::Request FromProto(v1::SqlRequest* in) {
  sql::Request request{.id = in->id(),
                       .is_atomic = in->atomic(),
                       .timeout = absl::Milliseconds(in->timeout_ms()),
                       .min_lsn = Lsn(in->min_lsn()),
                       .max_rows_per_response = in->max_rows_per_response()};
  if (in->takes_pieces()) request.max_row_bytes = rpc::kMaxPiecedBytes - (1 << 20);
  if (in->as_of_lsn() != 0) request.as_of_lsn = Lsn(in->as_of_lsn());
  if (in->as_of_time_us() != 0) request.as_of_time = absl::FromUnixMicros(in->as_of_time_us());
  request.has_lost_transaction = in->has_lost_transaction();
  request.manages_users = in->manages_users();
  // A role that is not known here may do the least.
  if (!in->role().empty()) request.role = auth::RoleNamed(in->role()).value_or(auth::Role::kReader);
  request.statements.reserve(in->statements_size());
  for (v1::SqlStatement& statement : *in->mutable_statements()) {
    sql::Statement& out = request.statements.emplace_back();
    out.sql = std::move(*statement.mutable_sql());
    out.is_script = statement.script();
    out.is_only_described = statement.only_described();
    for (v1::SqlValue& value : *statement.mutable_parameters()) {
      out.parameters.push_back(FromProto(&value));
    }
    for (v1::NamedValue& named : *statement.mutable_named_parameters()) {
      out.named_parameters.emplace_back(named.name(), FromProto(named.mutable_value()));
    }
  }
  return request;
}

void ToProto(sql::Response response, v1::SqlResponse* out) {
  out->Clear();
  out->set_id(response.id);
  for (sql::StatementResult& result : response.results) {
    ToProto(std::move(result), out->add_results());
  }
  if (response.error.has_value()) ToProto(*std::move(response.error), out->mutable_error());
  out->set_commit_lsn(response.position.value());
  out->set_in_transaction(response.in_transaction);
  out->set_is_last(response.is_last);
  out->set_snapshot_lsn(response.snapshot.value());
  out->set_is_rolled_back(response.is_rolled_back);
  out->set_statements_done(static_cast<uint32_t>(response.statements_done));
  out->set_has_state(response.has_state);
}

}  // namespace sextant::server

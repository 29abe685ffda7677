// See scan.h.
#include "frontend/router/scan.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "sql/sqlite/value_order.h"

namespace sextant::shard {
namespace {

constexpr int64_t kFirstPageRows = 128;
constexpr int64_t kPageBytes = 4 << 20;

}  // namespace

std::string ScanQuery::NameOf(int column) const {
  if (column < std::ssize(table->columns)) return table->Quoted(column);
  return table->rowid.empty() ? "NULL" : table->rowid;
}

std::string ScanQuery::SelectSql() const {
  std::string sql = "SELECT ";
  for (int column = 0; column < std::ssize(wanted); ++column) {
    sql += Text(wanted[column] ? NameOf(column) : "NULL", ", ");
  }
  return Text(sql, NameOf(static_cast<int>(wanted.size())), " FROM ", table->Path(), " WHERE 1",
              conditions);
}

std::string ScanQuery::OrderSql() const {
  std::string sql;
  for (const Order& term : order)
    sql += Text(NameOf(term.column), term.is_descending ? " DESC," : ",");
  return sql;
}

Scan::Scan(const Schema& schema, ScanQuery query, const std::vector<ShardNumber>& shards)
    : schema_(schema), query_(std::move(query)) {
  const Table& table = *query_.table;
  if (table.rowid.empty()) {
    identity_ = table.primary_key.parts;
    for (const UniqueKey::Part& part : identity_) query_.wanted[part.column] = true;
  } else if (!table.is_virtual()) {
    identity_ = {{static_cast<int>(table.columns.size()), "binary"}};
  }
  for (const ShardNumber shard : shards)
    streams_.push_back({.shard = shard, .page_rows = kFirstPageRows});
}

// Without an order of its own, a page begins behind the last row of the one before.
sql::Statement Scan::NextPage(const Stream& stream) const {
  sql::Statement statement{.sql = query_.SelectSql(), .parameters = query_.values};
  if (identity_.empty()) return statement;
  const std::string own_rows = schema_.OwnRows(*query_.table, stream.shard);
  if (!own_rows.empty()) statement.sql += " AND " + own_rows;
  const bool continues = query_.order.empty() && stream.fetched > 0;
  const bool is_descending = !query_.order.empty() && query_.order.back().is_descending;
  std::string names;
  std::string last;
  std::string order = query_.OrderSql();
  for (const auto& [column, collation, is_stored_descending] : identity_) {
    const std::string collate = query_.table->rowid.empty() ? " COLLATE " + collation : "";
    names += Text(names.empty() ? "" : ", ", query_.NameOf(column));
    last += Text(last.empty() ? "?" : ", ?", collate);
    order += Text(query_.NameOf(column), collate, is_descending ? " DESC," : ",");
    if (continues) statement.parameters.push_back(stream.page.back()[column]);
  }
  order.pop_back();
  if (continues) statement.sql += Text(" AND (", names, ") > (", last, ")");
  statement.sql += Text(" ORDER BY ", order, " LIMIT ? OFFSET ?");
  statement.parameters.emplace_back(stream.page_rows);
  statement.parameters.emplace_back(continues ? 0 : stream.fetched);
  return statement;
}

absl::Status Scan::Refill(const Fetch& fetch) {
  if (query_.order.empty() && std::ranges::any_of(streams_, &Stream::has_row))
    return absl::OkStatus();
  std::vector<Call> calls;
  std::vector<Stream*> asked;
  for (Stream& stream : streams_) {
    if (stream.has_row() || !stream.has_more) continue;
    calls.push_back({stream.shard, {NextPage(stream)}});
    asked.push_back(&stream);
  }
  if (calls.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(Answers answers, fetch(std::move(calls)));
  for (size_t i = 0; i < asked.size(); ++i) {
    Stream& stream = *asked[i];
    stream.page = std::move(answers[i][0].rows);
    stream.at = 0;
    stream.fetched += std::ssize(stream.page);
    stream.has_more = !identity_.empty() && std::ssize(stream.page) == stream.page_rows;
    int64_t bytes = 1;
    for (const sql::Row& row : stream.page) bytes += static_cast<int64_t>(BytesOf(row));
    RETURN_IF_ERROR(stream.memory.Resize(bytes));
    stream.page_rows =
        std::clamp<int64_t>(stream.page_rows * kPageBytes / bytes, 1, stream.page_rows * 8);
  }
  return absl::OkStatus();
}

bool Scan::Precedes(const sql::Row& a, const sql::Row& b) const {
  const std::vector<Column>& columns = query_.table->columns;
  for (const auto& [column, is_descending] : query_.order) {
    const std::string_view collation =
        column < std::ssize(columns) ? std::string_view(columns[column].collation) : "";
    const int order = sql::CompareValues(a[column], b[column], collation);
    if (order != 0) return (order < 0) != is_descending;
  }
  return false;
}

absl::StatusOr<const sql::Row*> Scan::Next(const Fetch& fetch) {
  RETURN_IF_ERROR(Refill(fetch));
  Stream* first = nullptr;
  for (Stream& stream : streams_) {
    if (!stream.has_row()) continue;
    if (first == nullptr || Precedes(stream.page[stream.at], first->page[first->at]))
      first = &stream;
  }
  return first != nullptr ? &first->page[first->at++] : nullptr;
}

}  // namespace sextant::shard

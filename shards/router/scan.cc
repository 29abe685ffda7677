// See scan.h.
#include "shards/router/scan.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "sql/sqlite/value_order.h"

namespace sextant::shard {
namespace {

constexpr int64_t kFirstPageRows = 128;
constexpr int64_t kPageGrowth = 8;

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
  for (const ShardNumber shard : shards) streams_.push_back({.shard = shard});
}

// Without an order of its own, a page begins behind the last row of the one before.
sql::Statement Scan::NextPage(Stream& stream) const {
  sql::Statement statement{.sql = query_.SelectSql(), .parameters = query_.values};
  stream.page_end = INT64_MAX;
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
    if (continues) statement.parameters.push_back(stream.last[column]);
  }
  order.pop_back();
  if (continues) statement.sql += Text(" AND (", names, ") > (", last, ")");
  statement.sql += Text(" ORDER BY ", order);
  if (query_.is_one_page) return statement;
  stream.page_end = std::max(kFirstPageRows, stream.fetched * (1 + kPageGrowth));
  statement.sql += " LIMIT ? OFFSET ?";
  statement.parameters.emplace_back(stream.page_end - stream.fetched);
  statement.parameters.emplace_back(continues ? 0 : stream.fetched);
  return statement;
}

absl::Status Scan::Take(std::vector<sql::Row> part, Stream& stream) {
  if (!part.empty()) stream.last = part.back();
  stream.fetched += std::ssize(part);
  stream.part = std::move(part);
  stream.at = 0;
  return stream.memory.Resize(BytesOfRows(stream.part));
}

// A merge needs the next row of every shard. Otherwise the shards take turns.
absl::Status Scan::Refill(const Fetch& fetch) {
  while (!query_.order.empty() || std::ranges::none_of(streams_, &Stream::has_row)) {
    std::vector<Call> calls;
    std::vector<Stream*> asked;
    for (Stream& stream : streams_) {
      while (!stream.has_row() && stream.more != nullptr) {
        ASSIGN_OR_RETURN(sql::StatementResult next, fetch.more(&stream.more));
        RETURN_IF_ERROR(Take(std::move(next.rows), stream));
      }
      if (stream.has_row() || stream.fetched < stream.page_end) continue;
      calls.push_back(
          {.shard = stream.shard, .statements = {NextPage(stream)}, .more = &stream.more});
      asked.push_back(&stream);
    }
    if (calls.empty()) break;
    ASSIGN_OR_RETURN(Answers answers, fetch.run(std::move(calls)));
    for (size_t i = 0; i < asked.size(); ++i)
      RETURN_IF_ERROR(Take(std::move(answers[i][0].rows), *asked[i]));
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
    if (first == nullptr || Precedes(stream.part[stream.at], first->part[first->at]))
      first = &stream;
  }
  return first != nullptr ? &first->part[first->at++] : nullptr;
}

}  // namespace sextant::shard

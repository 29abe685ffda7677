// Scan reads the rows of one table from some shards, page by page, and merges them.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "frontend/router/schema.h"
#include "sql/session/memory_budget.h"
#include "sql/shard/shards.h"

namespace sextant::shard {

// For each call, the results of its statements.
using Answers = std::vector<std::vector<sql::StatementResult>>;
// All calls see the same state of the database.
using Fetch = std::function<absl::StatusOr<Answers>(std::vector<Call>)>;

// Its rows have all columns of the table, NULL where they are not wanted, and then the rowid.
struct ScanQuery {
  struct Order {
    int column = 0;  // one behind the last: the rowid
    bool is_descending = false;
  };

  const Table* table = nullptr;
  std::vector<bool> wanted;
  std::string conditions;  // each begins with " AND "
  sql::Row values;
  std::vector<Order> order;

  // A column, or the rowid.
  std::string NameOf(int column) const;
  std::string SelectSql() const;
  // The terms of ORDER BY, each followed by a comma.
  std::string OrderSql() const;
};

class Scan {
 public:
  Scan(const Schema& schema, ScanQuery query, const std::vector<ShardNumber>& shards);

  // Null: there are no more rows. The row is valid until the next call.
  absl::StatusOr<const sql::Row*> Next(const Fetch& fetch);

 private:
  struct Stream {
    ShardNumber shard = {};
    std::vector<sql::Row> page;
    size_t at = 0;
    int64_t fetched = 0, page_rows = 0;
    bool has_more = true;
    sql::MemoryReservation memory;

    bool has_row() const { return at < page.size(); }
  };

  absl::Status Refill(const Fetch& fetch);
  sql::Statement NextPage(const Stream& stream) const;
  bool Precedes(const sql::Row& a, const sql::Row& b) const;

  const Schema& schema_;
  ScanQuery query_;
  std::vector<UniqueKey::Part> identity_;  // it orders the rows of a shard; empty: no paging
  std::vector<Stream> streams_;
};

}  // namespace sextant::shard

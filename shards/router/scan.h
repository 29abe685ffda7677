// Scan reads the rows of one table from some shards, page by page, and merges them.
//
// Each page is several times as large as the one before. A query that stops early has then asked
// for few rows too many, and a shard that must sort or skip rows for each page does so only a few
// times. A large page comes in parts.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "shards/router/schema.h"
#include "sql/session/memory_budget.h"
#include "sql/shard/shards.h"

namespace sextant::shard {

// For each call, the results of its statements.
using Answers = std::vector<std::vector<sql::StatementResult>>;
// All calls see the same state of the database.
struct Fetch {
  std::function<absl::StatusOr<Answers>(std::vector<Call>)> run;
  // As Transaction::ReadMore.
  std::function<absl::StatusOr<sql::StatementResult>(std::unique_ptr<MoreRows>*)> more;
};

// Takes the parts of a result but for the last. It may wait, and may run other calls.
using RowSink = std::function<absl::Status(sql::StatementResult part)>;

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
  bool is_one_page = false;  // all rows are expected to be read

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
    std::vector<sql::Row> part;
    size_t at = 0;
    std::unique_ptr<MoreRows> more;  // of the page
    sql::Row last;                   // that has come
    int64_t fetched = 0, page_end = 0;
    sql::MemoryReservation memory;

    bool has_row() const { return at < part.size(); }
  };

  absl::Status Refill(const Fetch& fetch);
  sql::Statement NextPage(Stream& stream) const;
  static absl::Status Take(std::vector<sql::Row> part, Stream& stream);
  bool Precedes(const sql::Row& a, const sql::Row& b) const;

  const Schema& schema_;
  ScanQuery query_;
  std::vector<UniqueKey::Part> identity_;  // it orders the rows of a shard; empty: no paging
  std::vector<Stream> streams_;
};

}  // namespace sextant::shard

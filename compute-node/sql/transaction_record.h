// TransactionRecord: the statements that a transaction ran without the write lock, with all that is
// needed to run them again and to see whether the client would have been shown the same.
#pragma once

#include <sqlite3.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "compute-node/sql/connection.h"
#include "sql/request/types.h"
#include "sql/session/memory_budget.h"
#include "sql/sqlite/statement_chance.h"

namespace sextant::sql {

// 128 bits of a statement's columns, rows, counts and last rowid, or of its error.
using ResultDigest = std::array<uint64_t, 2>;

// All that a read depended on.
struct ReadSet {
  uint32_t schema_version = 0;
  std::vector<PageVersion> pages;
};

struct RecordedStatement {
  Statement statement;          // as the client sent it, or as it was translated
  uint32_t schema_version = 0;  // of its last run
  std::string rewritten;        // the text that ran, if it is another
  ReservedIds ids;
  StatementInputs inputs;
  bool is_prepared = true;         // false: that failed, and the digest is of the error
  uint64_t max_rows = UINT64_MAX;  // a read that was stopped has shown only so many
  ResultDigest digest{};
  std::optional<ReadSet> reads;  // of a read before the first write; nullopt: never skip it
};

// One run of a recorded statement, the first or a replay. While it lives, the statement takes its
// random numbers and its time from the record.
class RecordedRun {
 public:
  // `may_skip`: the transaction has written nothing, so the pages of a read are worth noting.
  RecordedRun(Connection* connection, RecordedStatement* recorded, bool may_skip);
  ~RecordedRun();
  RecordedRun(const RecordedRun&) = delete;
  RecordedRun& operator=(const RecordedRun&) = delete;

  void AddRow(sqlite3_stmt* stmt);
  uint64_t rows() const { return rows_; }
  // `rc` is what resetting or preparing the statement returned. Sets the statement's read set.
  ResultDigest Finish(sqlite3_stmt* stmt, int rc);
  // The work that the run took, as Connection::ticks() counts it.
  uint64_t ticks() const { return connection_.ticks() - ticks_before_; }

 private:
  void Add(const void* bytes, size_t size);
  void AddInteger(int64_t value) { Add(&value, sizeof(value)); }
  void AddBytes(const void* bytes, size_t size);
  ResultDigest Fold();

  Connection& connection_;
  RecordedStatement& recorded_;
  RepeatableRun repeatable_;
  const bool lists_pages_;
  const int64_t changes_before_;
  const uint64_t ticks_before_, pragmas_before_;
  std::vector<PageVersion> pages_;
  std::string shown_;  // the digest so far, and the bytes since
  uint64_t rows_ = 0;
};

class TransactionRecord {
 public:
  // A transaction that writes takes the write lock beyond these limits.
  static constexpr size_t kMaxStatements = 200;
  static constexpr size_t kMaxBytes = 1 << 20;
  static constexpr uint64_t kMaxTicks = 1'000'000 / Connection::kStepsPerTick;

  TransactionRecord() = default;
  // `opener` began the transaction, on a connection that had `writes` then.
  TransactionRecord(std::string opener, Connection::Writes writes)
      : opener_(std::move(opener)), writes_(writes), is_complete_(true) {}

  // Whether the transaction can be replayed.
  bool is_complete() const { return is_complete_; }
  // Something was shown or done that a replay cannot repeat.
  void Abandon();

  bool HasRoomFor(const Statement& statement) const;
  bool is_long() const { return statements_.size() >= kMaxStatements || ticks_ > kMaxTicks; }
  uint64_t ticks() const { return ticks_; }
  // Abandons the record if --sql-memory has no room.
  void Add(RecordedStatement recorded, uint64_t ticks);

  const std::string& opener() const { return opener_; }
  const Connection::Writes& writes() const { return writes_; }
  std::vector<RecordedStatement>& statements() { return statements_; }

 private:
  std::string opener_;
  Connection::Writes writes_;
  bool is_complete_ = false;
  std::vector<RecordedStatement> statements_;
  uint64_t ticks_ = 0;
  MemoryReservation memory_;
};

// Whether a statement that ends with this code would end so again on the same data.
bool IsRepeatable(int sqlite_code);

}  // namespace sextant::sql

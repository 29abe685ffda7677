// TransactionRecord: the statements that a transaction ran without the write lock, with all that is
// needed to repeat them and to see whether the client would have been shown the same.
#pragma once

#include <sqlite3.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/instant.h"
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
  // When a replay runs the statement again. Otherwise it applies the images, if there are any.
  enum Rerun : uint8_t {
    kAlways,
    kAtCommit,         // and after a definition: it has read a range, which no lock protects
    kAfterDefinition,  // which may have taken its rows from under their locks
    kNever,
  };

  Statement statement;          // as the client sent it, or as it was translated
  uint32_t schema_version = 0;  // of its last run
  std::string rewritten;        // the text that ran, if it is another
  ReservedIds ids;
  LockPlan locks;
  StatementInputs inputs;
  bool is_prepared = true;         // false: that failed, and the digest is of the error
  bool is_dormant = false;         // see TransactionRecord
  uint64_t max_rows = UINT64_MAX;  // a read that was stopped has shown only so many
  ResultDigest digest{};
  Connection::Writes writes;  // before it
  WrittenRows written;
  Rerun rerun = kAlways;
  std::optional<RowImages> images;
  // The cost of its last run. Ticks are those of Connection::ticks().
  uint64_t ticks = 0;
  absl::Duration time;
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
  const Instant began_;
  std::vector<PageVersion> pages_;
  std::string shown_;  // the digest so far, and the bytes since
  uint64_t rows_ = 0;
};

class TransactionRecord {
 public:
  // A transaction that writes takes the write lock beyond this size.
  static constexpr size_t kMaxBytes = 32 << 20;
  // A write has no row images if they would pass this size.
  static constexpr size_t kMaxImageBytes = 256 << 20;
  // Under the write lock, a replay repeats queries of at most so much work.
  static constexpr uint64_t kMaxReadTicks = 10'000'000 / Connection::kStepsPerTick;

  TransactionRecord() = default;
  // `opener` began the transaction, on a connection that had `writes` then.
  TransactionRecord(std::string opener, Connection::Writes writes)
      : opener_(std::move(opener)), writes_(writes), is_complete_(true) {}

  // Whether the transaction can be replayed.
  bool is_complete() const { return is_complete_; }
  // Something was shown or done that a replay cannot repeat.
  void Abandon();

  bool HasRoomFor(const Statement& statement) const;
  size_t room_for_images() const { return kMaxImageBytes - image_memory_.bytes(); }
  bool AreReadsQuick() const { return read_ticks_ <= kMaxReadTicks; }
  // Whether a catch-up costs little in any case. The other tells about how long it takes.
  bool is_short() const { return reruns_ <= 100 && ticks_ <= 25 && images_ <= 1000; }
  absl::Duration run_time() const { return run_time_ + images_ * absl::Microseconds(5); }

  // It has written or tried to, be it only to a temporary table. This outlasts Abandon.
  bool has_written() const { return has_written_; }
  void NoteWrite() { has_written_ = true; }
  // A result has changed since its snapshot. It can go on reading, and a commit will fail.
  bool is_outdated() const { return is_outdated_; }
  void NoteOutdated() { is_outdated_ = true; }
  // The last replay has left out statements that a commit must run again.
  bool has_unchecked_ranges() const { return has_unchecked_ranges_; }
  void SetHasUncheckedRanges(bool has) { has_unchecked_ranges_ = has; }

  // Abandons the record if --sql-memory has no room.
  void Add(RecordedStatement recorded);
  // A read that a replay checks only while that is asked for. It may find no room.
  void AddDormant(RecordedStatement recorded);
  bool lacks_dormant() const { return lacks_dormant_; }
  void SetChecksDormant(bool checks) { checks_dormant_ = checks; }
  bool Checks(const RecordedStatement& recorded) const {
    return !recorded.is_dormant || checks_dormant_;
  }

  const std::string& opener() const { return opener_; }
  // After the last statement that was not undone.
  const Connection::Writes& writes() const { return writes_; }
  void SetWrites(const Connection::Writes& writes) { writes_ = writes; }
  std::vector<RecordedStatement>& statements() { return statements_; }

 private:
  static size_t BytesOf(const RecordedStatement& recorded);

  std::string opener_;
  Connection::Writes writes_;
  bool is_complete_ = false, lacks_dormant_ = false, checks_dormant_ = false;
  bool has_written_ = false, is_outdated_ = false, has_unchecked_ranges_ = false;
  std::vector<RecordedStatement> statements_;
  uint64_t ticks_ = 0, read_ticks_ = 0;
  absl::Duration run_time_;
  int64_t reruns_ = 0, images_ = 0;  // of each catch-up
  MemoryReservation memory_, image_memory_;
};

// Whether a ROLLBACK undoes all that the statement does, and a replay repeats it cheaply.
bool IsReplayable(const Statement& statement);

}  // namespace sextant::sql

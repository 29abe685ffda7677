// See transaction_record.h.
#include "compute-node/sql/concurrent/transaction_record.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <cstring>
#include <utility>

#include "common/run/clock.h"
#include "compute-node/sql/statement_io.h"
#include "sql/text/statement_text.h"

namespace sextant::sql {
namespace {

constexpr size_t kFoldBytes = 16 << 10;

// Secret, so that nobody can prepare two results with one digest.
uint64_t DigestSeed() {
  static const uint64_t seed = [] {
    uint64_t random = 0;
    sqlite3_randomness(sizeof(random), &random);
    return random;
  }();
  return seed;
}

}  // namespace

bool IsReplayable(const Statement& statement) {
  const StatementKind& kind = statement.kind;
  return !kind.may_change || kind.changes_rows() || kind.verb == Verb::kRelease ||
         IsTemporaryDefinition(statement.sql);
}

RecordedRun::RecordedRun(Connection* connection, RecordedStatement* recorded, bool may_skip)
    : connection_(*connection),
      recorded_(*recorded),
      repeatable_(&recorded->inputs),
      lists_pages_(may_skip && recorded->statement.kind.verb == Verb::kSelect),
      changes_before_(sqlite3_total_changes64(connection->db())),
      ticks_before_(connection->ticks()),
      pragmas_before_(connection->pragmas()),
      began_(run::Now()) {
  recorded_.writes = connection_.writes();
  connection_.SetRepeatable(&repeatable_);
  if (lists_pages_) connection_.volume_file()->reader().ListReads(&pages_);
}

RecordedRun::~RecordedRun() {
  connection_.SetRepeatable(nullptr);
  connection_.volume_file()->reader().ListReads(nullptr);
}

void RecordedRun::Add(const void* bytes, size_t size) {
  if (size > 0) shown_.append(static_cast<const char*>(bytes), size);
  if (shown_.size() >= kFoldBytes) Fold();
}

void RecordedRun::AddBytes(const void* bytes, size_t size) {
  AddInteger(static_cast<int64_t>(size));
  Add(bytes, size);
}

ResultDigest RecordedRun::Fold() {
  const XXH128_hash_t hash = XXH3_128bits_withSeed(shown_.data(), shown_.size(), DigestSeed());
  const ResultDigest digest = {hash.low64, hash.high64};
  shown_.assign(reinterpret_cast<const char*>(digest.data()), sizeof(digest));
  return digest;
}

void RecordedRun::AddRow(sqlite3_stmt* stmt) {
  ++rows_;
  const int count = sqlite3_column_count(stmt);
  for (int i = 0; i < count; ++i) {
    sqlite3_value* const value = sqlite3_column_value(stmt, i);
    const int type = sqlite3_value_type(value);
    shown_.push_back(static_cast<char>(type));
    if (type == SQLITE_INTEGER) {
      AddInteger(sqlite3_value_int64(value));
    } else if (type == SQLITE_FLOAT) {
      const double real = sqlite3_value_double(value);
      Add(&real, sizeof(real));
    } else {
      const void* const bytes =
          type == SQLITE_TEXT ? sqlite3_value_text(value) : sqlite3_value_blob(value);
      AddBytes(bytes, sqlite3_value_bytes(value));
    }
  }
}

ResultDigest RecordedRun::Finish(sqlite3_stmt* stmt, int rc) {
  sqlite3* const db = connection_.db();
  const auto add_text = [this](const char* text) {
    AddBytes(text, text != nullptr ? std::strlen(text) : 0);
  };
  shown_.push_back('\0');  // no value has this type
  AddInteger(rc);
  if (rc != SQLITE_OK) add_text(sqlite3_errmsg(db));
  for (int i = 0; i < sqlite3_column_count(stmt); ++i) {
    add_text(sqlite3_column_name(stmt, i));
    add_text(sqlite3_column_decltype(stmt, i));
  }
  // Other statements move the counts too, when FTS5 writes what it has kept in memory.
  if (rc == SQLITE_OK && recorded_.statement.kind.changes_rows()) {
    AddInteger(sqlite3_total_changes64(db) != changes_before_ ? sqlite3_changes64(db) : 0);
    AddInteger(sqlite3_last_insert_rowid(db));
  }
  if (rc == SQLITE_OK && stmt != nullptr && recorded_.statement.mysql.has_value()) {
    const WriteReport report = connection_.write_watch().Report();
    for (const int64_t number :
         {report.updated, report.unchanged, report.replaced, report.generated_id, report.last_id,
          report.named_id.value_or(0)}) {
      AddInteger(number);
    }
  }
  // A virtual table may answer from its own memory, and a pragma_* table from page one.
  const SchemaFacts& facts = connection_.facts();
  const uint32_t version = connection_.volume_file()->schema_version();
  const bool are_pages_all = connection_.HasCurrentFacts() && !facts.has_virtual_tables &&
                             connection_.pragmas() == pragmas_before_ &&
                             pages_.size() < PageReader::kMaxListedReads;
  recorded_.schema_version = version;
  recorded_.ticks = connection_.ticks() - ticks_before_;
  recorded_.time = run::Now() - began_;
  recorded_.reads.reset();
  if (lists_pages_ && are_pages_all && rc == SQLITE_OK) {
    recorded_.reads = ReadSet{version, std::exchange(pages_, {})};
  }
  return Fold();
}

void TransactionRecord::Abandon() {
  TransactionRecord empty;
  empty.has_written_ = has_written_;
  *this = std::move(empty);
}

bool TransactionRecord::HasRoomFor(const Statement& statement) const {
  return is_complete_ && memory_.bytes() + SizeOf(statement) <= kMaxBytes;
}

size_t TransactionRecord::BytesOf(const RecordedStatement& recorded) {
  const size_t pages = recorded.reads.has_value() ? recorded.reads->pages.size() : 0;
  const std::optional<MysqlMode>& mysql = recorded.statement.mysql;
  const size_t source = mysql.has_value() ? mysql->source.size() : 0;
  return sizeof(recorded) + SizeOf(recorded.statement) + source + recorded.rewritten.size() +
         recorded.ids.by_row.size() * sizeof(int64_t) + pages * sizeof(PageVersion) +
         recorded.locks.chosen.size() * sizeof(LockKey);
}

void TransactionRecord::AddDormant(RecordedStatement recorded) {
  const size_t bytes = BytesOf(recorded);
  lacks_dormant_ = lacks_dormant_ || !is_complete_ || memory_.bytes() + bytes > kMaxBytes / 2 ||
                   !memory_.Grow(bytes).ok();
  recorded.is_dormant = true;
  if (!lacks_dormant_) statements_.push_back(std::move(recorded));
}

void TransactionRecord::Add(RecordedStatement recorded) {
  if (recorded.rerun == RecordedStatement::kNever) {  // a conflict still names its text
    recorded = {.statement = {.sql = std::move(recorded.statement.sql)},
                .schema_version = recorded.schema_version,
                .rerun = RecordedStatement::kNever,
                .images = std::move(recorded.images)};
  }
  const size_t image_bytes = recorded.images.has_value() ? recorded.images->bytes : 0;
  if (!memory_.Grow(BytesOf(recorded)).ok() || !image_memory_.Grow(image_bytes).ok())
    return Abandon();
  if (recorded.images.has_value()) images_ += std::ssize(recorded.images->rows);
  if (!recorded.statement.kind.may_change && recorded.rerun <= RecordedStatement::kAtCommit)
    read_ticks_ += recorded.ticks;
  if (recorded.rerun == RecordedStatement::kAlways) {
    ++reruns_;
    ticks_ += recorded.ticks;
    run_time_ += recorded.time;
  }
  statements_.push_back(std::move(recorded));
}

}  // namespace sextant::sql

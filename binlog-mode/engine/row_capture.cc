// See row_capture.h.
#include "binlog-mode/engine/row_capture.h"

#include <algorithm>
#include <cmath>
#include <set>

#include "binlog-mode/engine/position_table.h"
#include "binlog-mode/engine/statistics_sql.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::binlog {
namespace {

// An event takes more than so many bytes: with more rows a transaction is too large in any case.
constexpr size_t kLeastRowBytes = 12;
constexpr double kExactIntegers = 9007199254740992;  // up to here a real number holds any

// The table that has this root page; null: none.
absl::StatusOr<const TableShape*> TableAt(RowReader* reader, int64_t root_page) {
  ASSIGN_OR_RETURN(const StatementPtr stmt,
                   Prepare(reader->db(), Text("SELECT name FROM main.sqlite_schema WHERE ",
                                              "type = 'table' AND rootpage = ", root_page)));
  if (sqlite3_step(stmt.get()) != SQLITE_ROW) return static_cast<const TableShape*>(nullptr);
  return reader->Shape(ColumnText(stmt.get(), 0));
}

}  // namespace

// It reads few pages, each time after a commit of another connection: SQLite would map the file
// anew for that.
CaptureShared::CaptureShared(sqlite3* db) : committed(db) {
  Run(db, "PRAGMA mmap_size=0").IgnoreError();
}

RowCapture::RowCapture(sqlite3* db, CaptureShared* shared)
    : db_(db), shared_(shared), current_(db) {
  Install(db_, this);
  sqlite3_rollback_hook(
      db_, [](void* self) { static_cast<RowCapture*>(self)->Forget(); }, this);
}

RowCapture::~RowCapture() {
  Install(db_, nullptr);
  sqlite3_rollback_hook(db_, nullptr, nullptr);
}

absl::Status RowCapture::BeginStatement(StatementKind kind) {
  if (kind == StatementKind::kVacuum) {
    return absl::InvalidArgumentError(
        "VACUUM is refused in binlog mode: it renumbers the rows by which replicas find them");
  }
  kind_ = kind;
  if (kind != StatementKind::kRows && kind != StatementKind::kOther) return absl::OkStatus();
  may_have_written_ = true;
  may_have_changed_all_ |= kind == StatementKind::kOther;
  if (generation_ != shared_->schema_generation) current_.Forget();
  generation_ = shared_->schema_generation;
  return absl::OkStatus();
}

// Before it writes, a transaction may stand on a state that is no longer the last committed one,
// and what differs then is not its doing.
bool RowCapture::IsWriting() const { return sqlite3_txn_state(db_, "main") == SQLITE_TXN_WRITE; }

absl::Status RowCapture::EndStatement(sqlite3_stmt* stmt) {
  const StatementKind kind = std::exchange(kind_, StatementKind::kRead);
  if (sqlite3_get_autocommit(db_) != 0) {  // committed, or rolled back as a whole
    Forget();
    return absl::OkStatus();
  }
  is_prepared_ = false;  // the transaction goes on after all
  const bool may_undo = kind == StatementKind::kControl && schema_.has_any();
  if (IsWriting() && (kind == StatementKind::kOther || may_undo)) {
    const absl::Status followed = schema_.Follow(db_, shared_->committed.db(), sqlite3_sql(stmt));
    if (broken_.ok()) broken_ = followed;
    if (schema_.has_any()) {
      by_name_.clear();
      current_.Forget();
    }
  }
  if (kind != StatementKind::kRows && kind != StatementKind::kOther) return absl::OkStatus();
  return broken_.ok() ? schema_.Check() : broken_;
}

void RowCapture::OnPreupdate(int op, const char* database, const char* table, int64_t rowid_before,
                             int64_t rowid_after) {
  if (sqlite3_stricmp(database, "main") == 0) OnRow(op, table, rowid_before, rowid_after);
}

void RowCapture::OnRow(int op, std::string_view table, int64_t rowid_before, int64_t rowid_after) {
  if (!broken_.ok() || table == kPositionTable || table == "sqlite_sequence") return;
  if (HoldsStatistics(table)) {
    has_new_statistics_ = true;
    return;
  }
  auto it = by_name_.find(table);
  if (it == by_name_.end()) {
    const absl::StatusOr<const TableShape*> shape = CurrentShape(table);
    broken_ = shape.status();
    if (!broken_.ok()) return;
    it = by_name_.emplace(table, std::pair(*shape, &touched_[(*shape)->root_page])).first;
  }
  const auto& [shape, touched] = it->second;
  if (shape->has_rowid) {
    // Where a row is put there was none: whatever it replaces is told as deleted before.
    if (op != SQLITE_INSERT) touched->Add(rowid_before, /*may_be_old=*/true);
    if (op != SQLITE_DELETE) touched->Add(rowid_after, /*may_be_old=*/false);
  } else {
    if (op != SQLITE_INSERT) broken_ = TouchKey(*shape, /*is_old=*/true, touched);
    if (op != SQLITE_DELETE && broken_.ok()) broken_ = TouchKey(*shape, /*is_old=*/false, touched);
  }
  if (touched->size() > kMaxTransactionBytes / kLeastRowBytes) broken_ = TransactionTooLarge();
}

absl::Status RowCapture::TouchKey(const TableShape& shape, bool is_old, TouchedTable* touched) {
  std::string key;
  for (const ImageColumn& column : shape.columns) {
    if (!column.is_key) continue;
    sqlite3_value* value = nullptr;
    const int rc = is_old ? sqlite3_preupdate_old(db_, column.number, &value)
                          : sqlite3_preupdate_new(db_, column.number, &value);
    if (rc != SQLITE_OK) {
      return absl::InternalError(Text("reading the key of ", shape.name, ": ", sqlite3_errstr(rc)));
    }
    if (is_old && column.may_be_rounded && sqlite3_value_type(value) == SQLITE_FLOAT &&
        std::abs(sqlite3_value_double(value)) >= kExactIntegers) {
      touched->AddAll();
      return absl::OkStatus();
    }
    PutValue(ToValue(value), &key);
  }
  touched->Add(std::move(key));
  return absl::OkStatus();
}

// The connection itself is asked only where it must be: what it is asked is counted against its
// session.
absl::StatusOr<const TableShape*> RowCapture::CurrentShape(std::string_view table) {
  const bool may_differ = schema_.has_any() || kind_ == StatementKind::kOther;
  return may_differ ? current_.Shape(table) : shared_->committed.Shape(table);
}

absl::Status RowCapture::PrepareCommit(Gtid gtid) {
  if (!may_have_written_) return absl::OkStatus();
  events_.Clear();
  if (IsWriting()) {  // otherwise another session may be, and what they share is its own
    const absl::Status captured = CaptureAll();
    current_.Release();
    shared_->committed.Release();
    RETURN_IF_ERROR(captured);
  }
  if (!events_.is_empty()) RETURN_IF_ERROR(WritePosition(db_, gtid));
  is_prepared_ = true;
  return absl::OkStatus();
}

// Rows leave under the old schema and come under the new one: between, the schema changes on those
// that no statement touched, which were there all the time, so that what was possible here is
// there.
absl::Status RowCapture::CaptureAll() {
  RETURN_IF_ERROR(broken_);
  RETURN_IF_ERROR(schema_.Check());
  ASSIGN_OR_RETURN(std::vector<RowChanges> tables, ChangedTables());
  for (RowChanges& table : tables) {
    RETURN_IF_ERROR(table.TakeOut(&shared_->committed, &current_, &events_));
  }
  for (const std::string& sql : schema_.Statements()) events_.AddStatement(sql);
  for (RowChanges& table : tables) RETURN_IF_ERROR(table.PutIn(&current_, &events_));
  if (has_new_statistics_) {
    ASSIGN_OR_RETURN(const std::vector<std::string> statistics, StatisticsSql(db_));
    for (const std::string& sql : statistics) events_.AddStatement(sql);
  }
  if (may_have_changed_all_) RETURN_IF_ERROR(CaptureNumbers());
  return CaptureSequences(tables);
}

absl::StatusOr<std::vector<RowChanges>> RowCapture::ChangedTables() {
  const std::set<int64_t> made = schema_.NewTables();
  for (const int64_t root_page : made) touched_[root_page].AddAll();
  std::vector<RowChanges> tables;
  for (auto& [root_page, touched] : touched_) {
    const TableShape* now = nullptr;
    const TableShape* before = nullptr;
    if (schema_.has_any()) {
      ASSIGN_OR_RETURN(now, TableAt(&current_, root_page));
      if (!made.contains(root_page)) {
        ASSIGN_OR_RETURN(before, TableAt(&shared_->committed, root_page));
      }
    } else {
      const auto is_it = [&](const auto& named) { return named.second.second == &touched; };
      now = before = std::find_if(by_name_.begin(), by_name_.end(), is_it)->second.first;
    }
    tables.emplace_back(&touched, before, now, !schema_.has_any());
  }
  return tables;
}

// What of the file's header is the user's.
absl::Status RowCapture::CaptureNumbers() {
  for (const char* pragma : {"PRAGMA main.user_version", "PRAGMA main.application_id"}) {
    ASSIGN_OR_RETURN(const int64_t before, QueryInteger(shared_->committed.db(), pragma));
    ASSIGN_OR_RETURN(const int64_t now, QueryInteger(db_, pragma));
    if (now != before) events_.AddStatement(Text(pragma, " = ", now));
  }
  return absl::OkStatus();
}

// Replaying and undoing rows moves sequences, too: those of the tables that have changed are told
// even where they are as before.
absl::Status RowCapture::CaptureSequences(const std::vector<RowChanges>& changed) {
  if (!shared_->sequences.has_value()) {
    ASSIGN_OR_RETURN(shared_->sequences, shared_->committed.ReadSequences());
  }
  ASSIGN_OR_RETURN(sequences_, current_.ReadSequences());
  std::set<std::string> moved, tables;
  for (const RowChanges& table : changed) {
    if (table.moves_sequence()) moved.insert(table.name());
  }
  tables = moved;
  for (const auto& [table, value] : sequences_) tables.insert(table);
  for (const auto& [table, value] : *shared_->sequences) tables.insert(table);
  for (const std::string& table : tables) {
    SequenceEvent event{.table = table};
    const auto before = shared_->sequences->find(table);
    if (before != shared_->sequences->end()) event.before = Value(before->second);
    const auto after = sequences_.find(table);
    if (after != sequences_.end()) event.after = Value(after->second);
    if (event.before != event.after || moved.contains(table)) events_.AddSequence(event);
  }
  return absl::OkStatus();
}

std::string RowCapture::TakeCommitted(Gtid gtid, uint64_t commit_micros) {
  std::string bytes;
  if (!events_.is_empty()) {
    SEXTANT_CHECK(is_prepared_) << "a transaction is committed that was not prepared";
    bytes = events_.Seal(gtid, commit_micros);
    shared_->sequences = std::move(sequences_);
  }
  if (schema_.has_any()) {
    ++shared_->schema_generation;
    shared_->committed.Forget();
  }
  Forget();
  return bytes;
}

void RowCapture::Forget() {
  if (schema_.has_any()) current_.Forget();
  touched_.clear();
  by_name_.clear();
  schema_.Clear();
  may_have_written_ = may_have_changed_all_ = has_new_statistics_ = false;
  broken_ = absl::OkStatus();
  events_.Clear();
  is_prepared_ = false;
  sequences_.clear();
}

}  // namespace sextant::binlog

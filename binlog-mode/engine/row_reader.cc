// See row_reader.h.
#include "binlog-mode/engine/row_reader.h"

#include <utility>

#include "common/base/check.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::binlog {

absl::StatusOr<const TableShape*> RowReader::Shape(std::string_view table) {
  const auto it = shapes_.find(table);
  if (it != shapes_.end()) return &it->second;
  ASSIGN_OR_RETURN(TableShape shape, ReadTableShape(db_, table));
  return &shapes_.emplace(std::string(table), std::move(shape)).first->second;
}

absl::StatusOr<bool> RowReader::Read(const TableShape& shape, const RowKey& key, Image* image) {
  Reset();
  RETURN_IF_ERROR(Begin());
  StatementPtr& select = selects_[shape.name];
  if (select == nullptr) {
    ASSIGN_OR_RETURN(select, Prepare(db_, shape.SelectSql()));
  }
  at_ = select.get();
  if (shape.has_rowid) {
    sqlite3_bind_int64(at_, 1, key.rowid);
  } else {
    std::string_view columns = key.columns;
    Value value;
    for (int index = 1; !columns.empty(); ++index) {
      SEXTANT_CHECK(GetValue(&columns, &value)) << "a key of " << shape.name;
      Bind(at_, index, value);
    }
  }
  image->clear();
  const int rc = sqlite3_step(at_);
  if (rc == SQLITE_DONE) return false;
  if (rc != SQLITE_ROW) return SqliteError(db_, Text("reading a row of ", shape.name));
  for (size_t i = 0; i < shape.columns.size(); ++i) {
    image->push_back(ToValue(sqlite3_column_value(at_, static_cast<int>(i))));
  }
  return true;
}

absl::Status RowReader::ForEachKey(const TableShape& shape,
                                   const std::function<void(const RowKey&)>& take) {
  ASSIGN_OR_RETURN(const StatementPtr stmt, Prepare(db_, shape.KeysSql()));
  int rc = 0;
  while ((rc = sqlite3_step(stmt.get())) == SQLITE_ROW) {
    if (shape.has_rowid) {
      take({.rowid = sqlite3_column_int64(stmt.get(), 0)});
      continue;
    }
    std::string columns;
    for (int i = 0; i < sqlite3_column_count(stmt.get()); ++i) {
      PutValue(ToValue(sqlite3_column_value(stmt.get(), i)), &columns);
    }
    take({.columns = columns});
  }
  return rc == SQLITE_DONE ? absl::OkStatus() : SqliteError(db_, Text("reading ", shape.name));
}

absl::StatusOr<RowReader::Sequences> RowReader::ReadSequences() {
  Sequences sequences;
  if (!sequences_.has_value()) {
    absl::StatusOr<StatementPtr> all = Prepare(db_, "SELECT name, seq FROM main.sqlite_sequence");
    sequences_ = all.ok() ? *std::move(all) : nullptr;
  }
  sqlite3_stmt* const stmt = sequences_->get();
  if (stmt == nullptr) return sequences;
  absl::Status status;
  while (sqlite3_step(stmt) == SQLITE_ROW) {
    const std::string table(ColumnText(stmt, 0));
    const bool is_integer = sqlite3_column_type(stmt, 1) == SQLITE_INTEGER;
    if (is_integer && sequences.emplace(table, sqlite3_column_int64(stmt, 1)).second) continue;
    status = absl::FailedPreconditionError(
        Text("sqlite_sequence does not hold exactly one number for table ", table));
  }
  if (sqlite3_reset(stmt) != SQLITE_OK) return SqliteError(db_, "reading sqlite_sequence");
  RETURN_IF_ERROR(status);
  return sequences;
}

absl::Status RowReader::Begin() {
  if (sqlite3_get_autocommit(db_) == 0) return absl::OkStatus();
  if (begin_ == nullptr) {
    ASSIGN_OR_RETURN(begin_, Prepare(db_, "BEGIN"));
    ASSIGN_OR_RETURN(end_, Prepare(db_, "COMMIT"));
  }
  sqlite3_step(begin_.get());
  if (sqlite3_reset(begin_.get()) != SQLITE_OK) return SqliteError(db_, "beginning to read");
  has_begun_ = true;
  return absl::OkStatus();
}

void RowReader::Reset() {
  if (at_ != nullptr) sqlite3_reset(std::exchange(at_, nullptr));
}

void RowReader::Release() {
  Reset();
  if (!std::exchange(has_begun_, false)) return;
  sqlite3_step(end_.get());
  sqlite3_reset(end_.get());
}

void RowReader::Forget() {
  Release();
  selects_.clear();
  sequences_.reset();
  shapes_.clear();
}

std::string KeyOf(const TableShape& shape, const Image& image) {
  std::string key;
  for (size_t i = 0; i < image.size(); ++i) {
    if (shape.columns[i].is_key) PutValue(image[i], &key);
  }
  return key;
}

}  // namespace sextant::binlog

// See row_images.h.
#include "compute-node/sql/rows/row_images.h"

#include <algorithm>
#include <bit>
#include <string>

#include "common/base/check.h"
#include "common/base/text.h"
#include "compute-node/sql/connection.h"
#include "compute-node/sql/own_query.h"
#include "compute-node/sql/sql_error.h"
#include "compute-node/sql/statement_io.h"
#include "sql/request/value_bytes.h"

namespace sextant::sql {
namespace {

uint64_t HashOfRow(const Row& row) {
  uint64_t hash = 0;
  for (const Value& value : row) {
    hash = KeyIn(KeyIn(hash, value.index()), TextOrBlobOf(value));
    if (const auto* const whole = std::get_if<int64_t>(&value)) hash = KeyIn(hash, *whole);
    if (const auto* const real = std::get_if<double>(&value))
      hash = KeyIn(hash, std::bit_cast<uint64_t>(*real));
  }
  return hash;
}

// Leaves `row` empty if no row has that name.
int FindRow(Connection& connection, const TableKeys& table, const Row& name, Row* row) {
  row->clear();
  return VisitOwnQuery(connection, table.select_row, name,
                       [row](sqlite3_stmt* stmt) { *row = ReadRow(stmt); });
}

// Whether foreign keys would refuse or cascade if SQLite changed the rows one by one. They do
// neither if the statement has checked them, and has changed one row, or rows of one parent table
// in one way that keeps their keys. Only unique columns can be referred to.
bool HasKeyEffects(const std::vector<RowImage>& rows, bool has_checked) {
  return std::ranges::any_of(rows, [&](const RowImage& image) {
    const TableKeys& table = *image.table;
    if (!has_checked) return table.links.has_children || !table.links.foreign_keys.empty();
    if (!table.links.has_children || rows.size() == 1) return false;
    const auto is_like = [&](const RowImage& other) {
      return other.table == image.table && other.kind == image.kind;
    };
    const bool is_first = &image == rows.data();
    return !(is_first ? std::ranges::all_of(rows, is_like) : is_like(rows[0])) ||
           std::ranges::count(table.links.foreign_keys, table.name,
                              &TableLinks::ForeignKey::parent) > 0 ||
           std::ranges::any_of(image.columns, [&](int place) { return table.plain[place].is_key; });
  });
}

// Turns the row before the statement into the change that leads to `after`.
void Compare(Row after, RowImage* image) {
  const Row before = std::exchange(image->values, {});
  image->before = HashOfRow(before);
  if (image->kind == RowImage::kInsert) {
    image->values = std::move(after);
    return;
  }
  SEXTANT_CHECK(after.empty() || after.size() == before.size()) << "one query has read both rows";
  if (after.empty()) image->kind = RowImage::kDelete;
  for (int place = 0; place < std::ssize(after); ++place) {
    if (after[place] == before[place]) continue;
    image->columns.push_back(place);
    image->values.push_back(std::move(after[place]));
  }
}

}  // namespace

void RowCapture::Count(const Row& row) {
  is_complete_ &= memory_.Grow(sizeof(RowImage) + HeapBytesOf(row)).ok();
  is_complete_ &= memory_.bytes() <= max_bytes_;
}

void RowCapture::Add(LockKey key, RowImage image) {
  SEXTANT_CHECK(image.kind != RowImage::kDelete) << "only Finish knows which rows are gone";
  if (!is_complete_ || !known_.insert(key).second) return;
  if (image.kind == RowImage::kUpdate) {
    const int rc = FindRow(connection_, *image.table, image.name, &image.values);
    if (rc != SQLITE_OK || image.values.empty()) GiveUp();
  }
  Count(image.values);
  rows_.push_back(std::move(image));
}

int RowCapture::Finish(bool has_failed, std::optional<RowImages>* images) {
  RowImages made;
  for (RowImage& image : rows_) {
    if (!is_complete_) break;
    Row after;
    const int rc = FindRow(connection_, *image.table, image.name, &after);
    if (rc != SQLITE_OK) return rc;
    Compare(std::move(after), &image);
    Count(image.values);
    // An update that changes nothing still shows whether the lock on its row was kept.
    const bool may_be_void =
        image.kind == RowImage::kInsert || (has_failed && image.kind != RowImage::kDelete);
    if (may_be_void && image.values.empty()) continue;
    made.has_triggers |= image.table->links.has_triggers;
    made.bytes += sizeof(image) + HeapBytesOf(image.name) + HeapBytesOf(image.values);
    made.rows.push_back(std::move(image));
  }
  made.has_key_effects =
      made.has_triggers || HasKeyEffects(made.rows, connection_.checks_foreign_keys());
  if (is_complete_) *images = std::move(made);
  return SQLITE_OK;
}

Switches::Wish RowImages::WishFor(const Switches& switches) const {
  const Switches::Wish actual = switches.actual();
  return {.foreign_keys = !has_key_effects && *actual.foreign_keys,
          .triggers = !has_triggers && actual.triggers};
}

// New rows come last, when the others have given up their unique values.
int RowApplier::Apply(RowImages& images) {
  std::vector<std::pair<RowImage*, std::optional<Row>>> inserts;
  for (RowImage& image : images.rows) {
    std::optional<Row> postponed;
    const int rc = image.kind != RowImage::kInsert ? Change(image, &postponed) : SQLITE_OK;
    if (rc != SQLITE_OK) return rc;
    if (image.kind == RowImage::kInsert || postponed.has_value())
      inserts.emplace_back(&image, std::move(postponed));
  }
  for (const auto& [image, postponed] : inserts) {
    const int rc = Insert(*image, postponed.has_value() ? *postponed : image->values);
    if (rc != SQLITE_OK) return rc;
  }
  return SQLITE_OK;
}

Row RowApplier::NameOf(RowImage& image) {
  if (moved_.empty() || !image.table->has_hidden_rowid()) return image.name;
  const auto found = moved_.find({image.table->key, std::get<int64_t>(image.name[0])});
  if (found == moved_.end()) return image.name;
  renamed_.emplace_back(&image, found->second);
  return {found->second};
}

// Rows may have exchanged unique values. Such a row is deleted, and left in `postponed`.
int RowApplier::Change(RowImage& image, std::optional<Row>* postponed) {
  SEXTANT_CHECK(image.kind != RowImage::kInsert && image.columns.size() == image.values.size());
  const TableKeys& table = *image.table;
  const Row name = NameOf(image);
  Row row;
  int rc = FindRow(connection_, table, name, &row);
  if (rc != SQLITE_OK) return rc;
  if (row.empty() || HashOfRow(row) != image.before) return SQLITE_CONSTRAINT;
  if (image.kind == RowImage::kUpdate) {
    if (image.columns.empty()) connection_.row_watch().NoteUnchanged(image.table, name, row);
    if (image.columns.empty()) return SQLITE_OK;
    std::string sql = Text("UPDATE OR ABORT ", table.path, " SET ");
    for (const int place : image.columns) sql.append(table.plain[place].name).append("=?,");
    sql.back() = ' ';
    Row parameters = image.values;
    parameters.insert(parameters.end(), name.begin(), name.end());
    rc = VisitOwnQuery(connection_, sql + table.where_row, parameters);
    if (rc != SQLITE_CONSTRAINT_UNIQUE && rc != SQLITE_CONSTRAINT_PRIMARYKEY) return rc;
    for (size_t i = 0; i < image.columns.size(); ++i) row[image.columns[i]] = image.values[i];
    *postponed = std::move(row);
    connection_.switches().Replace({false, connection_.switches().actual().triggers});
  }
  return VisitOwnQuery(connection_, Text("DELETE FROM ", table.path, table.where_row), name);
}

int RowApplier::Insert(RowImage& image, const Row& values) {
  const TableKeys& table = *image.table;
  if (!table.has_hidden_rowid()) return VisitOwnQuery(connection_, table.insert_row, values);
  const std::pair place(table.key, std::get<int64_t>(image.name[0]));
  if (image.kind == RowImage::kInsert) moved_.erase(place);
  Row parameters = values;
  parameters.push_back(NameOf(image)[0]);
  int rc = VisitOwnQuery(connection_, table.insert_row, parameters);
  if (!image.may_move) return rc;
  if (PrimaryCode(rc) == SQLITE_CONSTRAINT) {
    parameters.back() = Value();
    rc = VisitOwnQuery(connection_, table.insert_row, parameters);
    moved_[place] = sqlite3_last_insert_rowid(connection_.db());
  }
  connection_.row_watch().LockAtCommit(table, std::get<int64_t>(NameOf(image)[0]));
  return rc;
}

void RowApplier::KeepMoves() {
  for (const auto& [image, rowid] : renamed_) image->name = {rowid};
}

}  // namespace sextant::sql

// See part.h.
#include "sql/changes/shards/part.h"

#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "common/base/crc32c.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "sql/schema/sql_reader.h"
#include "sql/schema/table.h"
#include "sql/shard/slot.h"

namespace sextant::changes {

absl::StatusOr<OwnShare::Key> OwnShare::KeyOf(const Shape& table) {
  if (const auto known = keys_.find(table); known != keys_.end()) return known->second;
  Key key;
  const std::map<std::string, std::string>& names = layout_->map.keys;
  if (const auto name = names.find(schema::Lower(table->name)); name != names.end()) {
    const auto column = schema::FindNamed(table->columns, name->second);
    if (column == table->columns.end()) {
      return absl::DataLossError(Text(table->name, " lacks its shard key ", name->second));
    }
    key.column = column - table->columns.begin();
    ASSIGN_OR_RETURN(key.collation, shard::SlotCollationIn(table->sql, name->second));
  }
  return keys_[table] = key;
}

void OwnShare::Begin(const std::shared_ptr<const Layout>& layout) {
  had_own_rows_.clear();
  const std::shared_ptr<const Layout> before = std::exchange(layout_, layout);
  if (before == layout) return;
  keys_.clear();
  if (before == nullptr || shard_ >= before->size() || !before->map.is_swept()) return;
  for (const auto& [table, column] : before->map.keys) had_own_rows_.insert(table);
}

void OwnShare::Note(const SchemaChange& change) {
  if (change.before == nullptr || had_own_rows_.erase(schema::Lower(change.before->name)) == 0) {
    return;
  }
  if (change.after != nullptr) had_own_rows_.insert(schema::Lower(change.after->name));
}

absl::StatusOr<std::optional<RowChange>> OwnShare::Of(RowChange change) {
  ASSIGN_OR_RETURN(const Key key, layout_->size() > 1 ? KeyOf(change.table) : Key());
  const bool was_own =
      !had_own_rows_.empty() && had_own_rows_.contains(schema::Lower(change.table->name));
  for (std::optional<sql::Row>* const row : {&change.before, &change.after}) {
    if (!row->has_value() || (row == &change.before && was_own)) continue;
    // A row without a slot is from before its table had a key, so every shard has it.
    const std::optional<shard::Slot> slot =
        key.column ? shard::SlotOf((**row)[*key.column], key.collation) : std::nullopt;
    if ((slot ? layout_->map.OwnerOf(*slot).value() : 0) != shard_) row->reset();
  }
  change.keys = nullptr;  // they are those of one shard
  return change.before || change.after ? std::optional(std::move(change)) : std::nullopt;
}

uint64_t SumOf(const Position& position) {
  uint64_t sum = 0;
  for (const Lsn lsn : position) sum += lsn.value();
  return sum;
}

std::string PositionText(const Position& position) {
  std::string text;
  for (const Lsn lsn : position) text += Text(text.empty() ? "" : ".", lsn.value());
  return absl::StrFormat("%s-%08x", text, Crc32c(text));
}

absl::StatusOr<Position> ParsePosition(std::string_view text) {
  Position position;
  for (const absl::string_view number :
       absl::StrSplit(std::string(text.substr(0, text.find('-'))), '.')) {
    if (uint64_t lsn = 0; absl::SimpleAtoi(number, &lsn)) position.emplace_back(lsn);
  }
  if (!position.empty() && PositionText(position) == text) return position;
  return absl::InvalidArgumentError(
      Text("'", text, "' is not a position of shards: give one that a stream has told, unchanged"));
}

}  // namespace sextant::changes

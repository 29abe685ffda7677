// See part.h.
#include "sql/changes/shards/part.h"

#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "common/base/crc32c.h"
#include "common/base/text.h"
#include "sql/schema/sql_reader.h"
#include "sql/schema/table.h"
#include "sql/shard/slot.h"

namespace sextant::changes {
namespace {

size_t OwnerOfRow(const shard::ShardMap& map, const TableShape& table, const sql::Row& row) {
  const auto key = map.keys.find(schema::Lower(table.name));
  if (key == map.keys.end()) return 0;
  const auto column = schema::FindNamed(table.columns, key->second);
  if (column == table.columns.end()) return 0;
  // A row without a slot is from before its table had a key, so every shard has it.
  const std::optional<shard::Slot> slot = shard::SlotOf(row[column - table.columns.begin()]);
  return slot.has_value() ? map.OwnerOf(*slot).value() : 0;
}

}  // namespace

std::optional<RowChange> OwnShare(const shard::ShardMap& map, size_t number, RowChange change) {
  for (std::optional<sql::Row>* const row : {&change.before, &change.after}) {
    if (row->has_value() && OwnerOfRow(map, *change.table, **row) != number) row->reset();
  }
  if (!change.before.has_value() && !change.after.has_value()) return std::nullopt;
  change.keys = nullptr;  // they are those of one shard
  return change;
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

// See shard_map.h.
#include "sql/shard/shard_map.h"

#include <algorithm>

#include "common/base/check.h"
#include "common/base/text.h"
#include "sql/schema/sql_reader.h"
#include "sql/shard/own_tables.h"

namespace sextant::shard {
namespace {

constexpr int64_t kSlotCount = 1 << 16;

int64_t IntegerIn(const sql::Row& row, size_t column) {
  const auto* const integer = column < row.size() ? std::get_if<int64_t>(&row[column]) : nullptr;
  return integer != nullptr ? *integer : -1;
}

absl::Status DamagedMap() {
  return absl::DataLossError(
      "the table sextant_shards does not give each slot to one shard: restore a backup");
}

}  // namespace

bool Has(const Slots& slots, Slot slot) {
  return std::ranges::any_of(slots, [slot](SlotRange range) { return range.Has(slot); });
}

ShardNumber ShardMap::OwnerOf(Slot slot) const {
  const auto owner =
      std::ranges::find_if(shards, [slot](const ShardInfo& one) { return Has(one.slots, slot); });
  SEXTANT_CHECK(owner != shards.end()) << "slot " << slot;
  return ShardNumber(owner - shards.begin());
}

bool ShardMap::is_swept() const { return std::ranges::all_of(shards, &ShardInfo::is_swept); }

SlotRange EvenShare(size_t index, size_t count) {
  return {static_cast<Slot>(index * kSlotCount / count),
          static_cast<Slot>((index + 1) * kSlotCount / count - 1)};
}

ShardMap EvenMap(const std::vector<VolumeId>& volumes) {
  ShardMap map{.version = 1, .shards = {}};
  for (size_t i = 0; i < volumes.size(); ++i) {
    map.shards.push_back({.volume = volumes[i], .slots = {EvenShare(i, volumes.size())}});
  }
  return map;
}

absl::StatusOr<ShardMap> ParseMap(const std::vector<sql::Row>& rows) {
  ShardMap map{.shards = {}};
  std::map<int64_t, const sql::Row*> ranges;
  for (const sql::Row& row : rows) {
    const int64_t kind = IntegerIn(row, 0);
    if (row.size() != 6) return DamagedMap();
    if (kind == 0) map.version = IntegerIn(row, 1);
    if (kind == 1) ranges[IntegerIn(row, 1)] = &row;
    if (kind == 2) map.keys[sql::ToText(row[1])] = sql::ToText(row[2]);
  }
  int64_t next = 0;
  for (const auto& [first, row] : ranges) {
    const int64_t last = IntegerIn(*row, 2);
    const int64_t number = IntegerIn(*row, 3);
    if (first != next || last < first || number < 0 || number >= std::ssize(ranges)) {
      return DamagedMap();
    }
    next = last + 1;
    map.shards.resize(std::max<size_t>(map.shards.size(), number + 1));
    ShardInfo& shard = map.shards[number];
    shard.slots.push_back({static_cast<Slot>(first), static_cast<Slot>(last)});
    shard.volume = VolumeId(static_cast<uint64_t>(IntegerIn(*row, 4)));
    shard.is_swept &= IntegerIn(*row, 5) == 1;
  }
  const auto is_empty = [](const ShardInfo& shard) { return shard.slots.empty(); };
  if (map.version < 1 || next != kSlotCount || std::ranges::any_of(map.shards, is_empty)) {
    return DamagedMap();
  }
  return map;
}

std::vector<std::string> StoreMapSql(const ShardMap& map) {
  const auto make = [](std::string_view definition) {
    return Text("CREATE TABLE IF NOT EXISTS main.", NameAndColumns(definition));
  };
  std::vector<std::string> sql = {
      make(kVersionDefinition),
      make(kShardsDefinition),
      make(kKeysDefinition),
      Text("REPLACE INTO main.sextant_shard_version(rowid, version) VALUES(1, ", map.version, ")"),
      "DELETE FROM main.sextant_shards",
      "DELETE FROM main.sextant_shard_keys"};
  if (map.shards.size() > 1) sql.push_back(make(kDecisionsDefinition));
  for (size_t number = 0; number < map.shards.size(); ++number) {
    const ShardInfo& shard = map.shards[number];
    for (const SlotRange range : shard.slots) {
      sql.push_back(Text("INSERT INTO main.sextant_shards VALUES(", range.first, ", ", range.last,
                         ", ", number, ", ", static_cast<int64_t>(shard.volume.value()), ", ",
                         shard.is_swept ? 1 : 0, ")"));
    }
  }
  for (const auto& [table, column] : map.keys) {
    sql.push_back(Text("INSERT INTO main.sextant_shard_keys VALUES(", schema::Quoted(table, '\''),
                       ", ", schema::Quoted(column, '\''), ")"));
  }
  return sql;
}

}  // namespace sextant::shard

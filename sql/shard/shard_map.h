// The shard map: which shard owns which slots, and by which column a table is sharded. It lies in
// three tables of the database, of which every shard has a copy. Core.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "common/base/ids.h"
#include "sql/request/value.h"
#include "sql/shard/commit/shard_number.h"
#include "sql/shard/shard_name.h"

namespace sextant::shard {

using Slot = uint16_t;

struct SlotRange {
  Slot first = 0, last = 0xffff;  // both included

  bool Has(Slot slot) const { return first <= slot && slot <= last; }
  bool operator==(const SlotRange&) const = default;
};
using Slots = std::vector<SlotRange>;
bool Has(const Slots& slots, Slot slot);
// One of `count` equal shares of all slots.
SlotRange EvenShare(size_t index, size_t count);

struct ShardInfo {
  VolumeId volume = {};  // 0: that of the node which is asked
  Slots slots;
  bool is_swept = true;  // false after a split, while it still stores rows of other shards

  bool operator==(const ShardInfo&) const = default;
};

struct ShardMap {
  // Rises with every change of the map or the schema. 0: the database has no map.
  int64_t version = 0;
  std::vector<ShardInfo> shards = {{.slots = {{}}}};  // by number
  std::map<std::string, std::string> keys;            // table -> column, in lower case

  const ShardInfo& at(ShardNumber shard) const { return shards.at(shard.value()); }
  std::vector<ShardNumber> numbers() const { return NumbersOfShards(shards.size()); }
  ShardNumber OwnerOf(Slot slot) const;
  bool is_swept() const;
  bool operator==(const ShardMap&) const = default;
};

// One shard for each volume, with equal shares of the slots.
ShardMap EvenMap(const std::vector<VolumeId>& volumes);

inline constexpr char kHasMap[] =
    "SELECT count(*) FROM main.sqlite_schema WHERE "
    "sql = 'CREATE TABLE sextant_shard_version(version INTEGER NOT NULL)'";
// Its rows are the input of ParseMap.
inline constexpr char kSelectMap[] =
    "SELECT 0, version, 0, 0, 0, 0 FROM main.sextant_shard_version UNION ALL "
    "SELECT 1, first_slot, last_slot, shard, volume, is_swept FROM main.sextant_shards UNION ALL "
    "SELECT 2, table_name, column_name, 0, 0, 0 FROM main.sextant_shard_keys";
// DATA_LOSS unless every slot has exactly one owner.
absl::StatusOr<ShardMap> ParseMap(const std::vector<sql::Row>& rows);
// The statements that store `map`, and create its tables if they are missing.
std::vector<std::string> StoreMapSql(const ShardMap& map);

}  // namespace sextant::shard

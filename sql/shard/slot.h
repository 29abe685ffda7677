// The slot of a shard key. Stored rows depend on it, so it never changes. Core.
//
// The hash is blinder than every comparison of SQLite: 1, 1.0 and ' 01' have one slot, and so have
// 'Ab' and 'ab '. In a column with a Unicode collation, so have all texts that it finds equal.
// Printable ASCII has the same slots in every column.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "sql/collation/collation.h"
#include "sql/request/value.h"
#include "sql/shard/shard_map.h"

namespace sextant::shard {

// nullopt for NULL, and for a real that could change its value on the way into a column: a
// fraction, or one of more than 15 digits.
std::optional<Slot> SlotOf(const sql::Value& key,
                           sql::Collation collation = sql::Collation::kBinary);

// What the slots of a column with this collation of SQLite depend on. SQLite's own count as
// kBinary. Equal keys of two columns are sure to share a slot only if this is the same for both.
sql::Collation SlotCollation(std::string_view name);
// The same for a column in the text of CREATE TABLE.
absl::StatusOr<sql::Collation> SlotCollationIn(std::string_view table_sql, std::string_view column);
// The last argument of the guard's functions, with its comma. Empty for kBinary.
std::string CollationArgument(sql::Collation collation);

// The number that a numeric column makes of the value; any other value unchanged.
sql::Value AsNumber(const sql::Value& value);

// The least id above `floor` whose slot is one of `slots`. nullopt: there is none.
std::optional<int64_t> NextIdIn(const Slots& slots, int64_t floor);

// "0-16383,20000-20000"
std::string SlotsText(const Slots& slots);
std::optional<Slots> ParseSlots(std::string_view text);
// SQL for whether the value of this column has one of the slots. It is NULL if that has none.
std::string OwnsSql(std::string_view column, const Slots& slots, sql::Collation collation);

}  // namespace sextant::shard

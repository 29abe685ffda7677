// See guard.h.
#include "sql/shard/guard.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "common/base/crc32c.h"
#include "common/base/prng.h"
#include "common/base/text.h"
#include "sql/shard/slot.h"
#include "sql/sqlite/value_conversion.h"

namespace sextant::shard {
namespace {

// The second argument, parsed once for the statement. Null: the error is set.
const Slots* SlotsArgument(sqlite3_context* context, sqlite3_value** values) {
  if (sqlite3_get_auxdata(context, 1) == nullptr) {
    if (std::optional<Slots> slots = ParseSlots(sql::ToText(sql::ValueOfArgument(values[1])))) {
      sqlite3_set_auxdata(context, 1, new Slots(*std::move(slots)),
                          [](void* parsed) { delete static_cast<Slots*>(parsed); });
    }
  }
  const auto* const slots = static_cast<const Slots*>(sqlite3_get_auxdata(context, 1));
  if (slots == nullptr) sqlite3_result_error(context, "give slots as in '0-99,200-299'", -1);
  return slots;
}

// Of one of the first two arguments, by the collation that a third may name.
std::optional<Slot> SlotOfArgument(int index, int count, sqlite3_value** values) {
  const std::string name = count > 2 ? sql::ToText(sql::ValueOfArgument(values[2])) : "";
  return SlotOf(sql::ValueOfArgument(values[index]), SlotCollation(name));
}

void SqlOwns(sqlite3_context* context, int count, sqlite3_value** values) {
  const Slots* const slots = SlotsArgument(context, values);
  const std::optional<Slot> slot = SlotOfArgument(0, count, values);
  if (slots != nullptr && slot.has_value()) sqlite3_result_int(context, Has(*slots, *slot) ? 1 : 0);
}

void SqlNextId(sqlite3_context* context, int /*count*/, sqlite3_value** values) {
  const Slots* const slots = SlotsArgument(context, values);
  if (slots == nullptr) return;
  const std::optional<int64_t> id = NextIdIn(*slots, sqlite3_value_int64(values[0]));
  if (id.has_value()) return sqlite3_result_int64(context, *id);
  sqlite3_result_error(context, "the ids of the table are used up: give each row its id", -1);
}

void SqlExpect(sqlite3_context* context, int /*count*/, sqlite3_value** values) {
  if (sqlite3_value_int64(values[0]) == sqlite3_value_int64(values[1])) return;
  sqlite3_result_error(context, "the schema or the shards keep changing: retry", -1);
  sqlite3_result_error_code(context, kStaleCode);
}

void SqlSameKey(sqlite3_context* context, int count, sqlite3_value** values) {
  if (SlotOfArgument(0, count, values) == SlotOfArgument(1, count, values)) {
    return sqlite3_result_value(context, values[1]);
  }
  sqlite3_result_error(context, "a shard key cannot change", -1);
  sqlite3_result_error_code(context, kKeyChangeCode);
}

void SqlSameId(sqlite3_context* context, int /*count*/, sqlite3_value** values) {
  if (sql::ValueOfArgument(values[0]) == AsNumber(sql::ValueOfArgument(values[1]))) {
    return sqlite3_result_value(context, values[0]);
  }
  sqlite3_result_error(context, "an id cannot change", -1);
  sqlite3_result_error_code(context, kIdChangeCode);
}

uint64_t Mixed(uint64_t hash, uint64_t more) { return Prng(Prng(hash).Next() ^ more).Next(); }

uint64_t HashOf(const sql::Value& value) {
  if (const auto* integer = std::get_if<int64_t>(&value)) return *integer;
  if (const auto* real = std::get_if<double>(&value)) return std::bit_cast<uint64_t>(*real);
  return Mixed(value.index(), Crc32c(sql::ToText(value)));
}

}  // namespace

void Guard::Install(sqlite3* db) {
  db_ = db;
  // No view, index or trigger may depend on them.
  constexpr int kFlags = SQLITE_UTF8 | SQLITE_DIRECTONLY;
  const auto define = [&](const char* name, int count, auto function) {
    sqlite3_create_function(db, name, count, kFlags, this, function, nullptr, nullptr);
  };
  define("sextant_shard_expect", 2, SqlExpect);
  define("sextant_shard_verdict", 0, Verdict);
  define("sextant_shard_same_id", 2, SqlSameId);
  for (const int count : {2, 3}) {
    define("sextant_shard_same_key", count, SqlSameKey);
    define("sextant_shard_owns", count, SqlOwns);
  }
  define("sextant_shard_next_id", 2, SqlNextId);
}

void Guard::Begin(const sql::Statement& statement, bool may_sweep) {
  if (statement.orders == nullptr) return;
  orders_ = statement.orders;
  checksum_ = 0;
  violation_.clear();
  old_values_.Forget();
  sqlite3_set_last_insert_rowid(db_, orders_->last_insert_rowid);
  inputs_ = {.seed = orders_->seed, .time = orders_->time};
  run_.emplace(&inputs_);
  if (orders_->mode != Orders::kSweep || !may_sweep) return;
  // SQLite prepares the statement again for these.
  sqlite3_db_config(db_, SQLITE_DBCONFIG_ENABLE_FKEY, -1, &foreign_keys_.emplace());
  sqlite3_db_config(db_, SQLITE_DBCONFIG_ENABLE_FKEY, 0, nullptr);
  sqlite3_db_config(db_, SQLITE_DBCONFIG_ENABLE_TRIGGER, 0, nullptr);
}

void Guard::End() {
  run_.reset();
  if (!foreign_keys_.has_value()) return;
  sqlite3_db_config(db_, SQLITE_DBCONFIG_ENABLE_FKEY, *foreign_keys_, nullptr);
  sqlite3_db_config(db_, SQLITE_DBCONFIG_ENABLE_TRIGGER, 1, nullptr);
  foreign_keys_.reset();
}

void Guard::OnRow(int operation, const char* table, int64_t rowid_before, int64_t rowid_after) {
  if (orders_->mode == Orders::kUnwatched || orders_->mode == Orders::kSweep) return;
  if (!violation_.empty()) return;
  const auto sharded = std::ranges::find_if(orders_->tables, [table](const auto& one) {
    return sqlite3_stricmp(one.name.c_str(), table) == 0;
  });
  if (sharded != orders_->tables.end()) {
    if (operation != SQLITE_INSERT) CheckKey(*sharded, SQLITE_DELETE, rowid_before);
    if (operation != SQLITE_DELETE) CheckKey(*sharded, operation, rowid_after);
  } else if (orders_->mode == Orders::kCopiedRows) {
    AddToChecksum(operation, table, rowid_before, rowid_after);
  } else {
    violation_ = Text("the statement would change the copied table ", table,
                      " on one shard alone: write that table in a statement of its own");
  }
}

// SQLITE_DELETE stands for the old row.
void Guard::CheckKey(const Orders::ShardedTable& table, int operation, int64_t rowid) {
  sql::Value key = rowid;
  if (!table.is_id) {
    sqlite3_value* value = nullptr;
    if (operation == SQLITE_DELETE) {
      value = old_values_.Read(db_, {"main", table.name.c_str(), rowid}, table.key);
    } else {
      sqlite3_preupdate_new(db_, table.key, &value);
    }
    key = value != nullptr ? sql::ValueOfArgument(value) : sql::Value();
  }
  const std::optional<Slot> slot = SlotOf(key, table.collation);
  if (!slot.has_value()) {
    violation_ = Text("the shard key of ", table.name, " cannot be NULL or a fraction");
  } else if (!Has(orders_->slots, *slot)) {
    violation_ = Text("the statement would write a row of ", table.name,
                      " on a shard that does not own its key: write that row by itself");
  }
}

// A sum, because the order of the changes may differ between shards. Copies lack the same fields,
// so the hook's own old values serve, and shards of all releases agree on them.
void Guard::AddToChecksum(int operation, std::string_view table, int64_t rowid_before,
                          int64_t rowid_after) {
  uint64_t hash = Mixed(Mixed(Crc32c(table), rowid_before), rowid_after);
  for (const bool is_new : {false, true}) {
    if (operation == (is_new ? SQLITE_DELETE : SQLITE_INSERT)) continue;
    const auto read = is_new ? sqlite3_preupdate_new : sqlite3_preupdate_old;
    sqlite3_value* value = nullptr;
    for (int i = 0; i < sqlite3_preupdate_count(db_) && read(db_, i, &value) == SQLITE_OK; ++i) {
      hash = Mixed(hash, HashOf(sql::ValueOfArgument(value)));
    }
  }
  checksum_ += Mixed(hash, operation);
}

void Guard::Verdict(sqlite3_context* context, int /*count*/, sqlite3_value** /*values*/) {
  Guard& self = *static_cast<Guard*>(sqlite3_user_data(context));
  sqlite3_result_int64(context, static_cast<int64_t>(std::exchange(self.checksum_, 0)));
  if (self.violation_.empty()) return;
  sqlite3_result_error(context, std::exchange(self.violation_, {}).c_str(), -1);
  sqlite3_result_error_code(context, kGuardCode);
}

}  // namespace sextant::shard

// The part of StatementRun that checks the stored rows of a table against the rules across shards.
#include <algorithm>
#include <map>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "shards/router/failure.h"
#include "shards/router/statement_run.h"
#include "sql/shard/slot.h"

namespace sextant::shard {
namespace {

constexpr size_t kIdsOfPage = 10'000;
constexpr size_t kNamedIds = 10;

}  // namespace

absl::Status StatementRun::CheckStoredKeys(const Table& table) {
  std::vector<Call> calls = OnAllShards({});
  for (Call& call : calls) {
    const ShardInfo& shard = schema().map.at(call.shard);
    const std::string owns = OwnsSql(table.columns[table.key].name,
                                     shard.is_swept ? shard.slots : Slots(1), table.key_collation);
    call.statements.push_back(
        {Text("SELECT 1 FROM ", table.Path(), " WHERE ", owns, " IS NOT 1 LIMIT 1")});
  }
  ASSIGN_OR_RETURN(const Answers answers, transaction_.Run(std::move(calls)));
  if (std::ranges::all_of(answers, [](const auto& results) { return results[0].rows.empty(); })) {
    return absl::OkStatus();
  }
  return Cannot(Text("shard ", table.name, " by ", table.columns[table.key].name),
                "with this type and collation, a row's key would be NULL, a fraction, or that of "
                "another shard; create a new table, and copy the rows");
}

// This merges the ids of all shards in their order, and so holds one page of each at most. During a
// split, a shard also has rows that it no longer owns.
absl::Status StatementRun::CheckStoredIds(const Table& table) {
  const std::string id = table.Quoted(table.rowid_column);
  const std::string& key = table.columns[table.key].name;
  std::map<ShardNumber, int64_t> next_ids;
  for (const ShardNumber shard : schema().map.numbers()) next_ids[shard] = INT64_MIN;
  std::map<int64_t, sql::Value> keys;
  std::string named;
  size_t count = 0;
  while (!next_ids.empty()) {
    const auto [shard, first] =
        *std::ranges::min_element(next_ids, {}, [](const auto& next) { return next.second; });
    keys.erase(keys.begin(), keys.lower_bound(first));
    const ShardInfo& info = schema().map.at(shard);
    const std::string query =
        Text("SELECT ", id, ", ", table.Quoted(table.key), " FROM ", table.Path(), " WHERE ", id,
             " >= ? AND ", info.is_swept ? "1" : OwnsSql(key, info.slots, table.key_collation),
             " ORDER BY 1 LIMIT ", kIdsOfPage);
    ASSIGN_OR_RETURN(const Answers answers, transaction_.Run({{shard, {{query, {first}}}}}));
    shards_.NoteProgress();
    int64_t last = INT64_MAX;
    for (const sql::Row& row : answers[0][0].rows) {
      last = std::get<int64_t>(row[0]);
      const auto [other, is_new] = keys.emplace(last, row[1]);
      if (is_new || ++count > kNamedIds) continue;
      named += Text("; id ", last, " has ", key, " = ", sql::ToText(other->second), " and ", key,
                    " = ", sql::ToText(row[1]));
    }
    next_ids.erase(shard);
    if (answers[0][0].rows.size() == kIdsOfPage && last < INT64_MAX) next_ids[shard] = last + 1;
  }
  if (count == 0) return absl::OkStatus();
  return absl::InvalidArgumentError(
      Text(table.name, " stores ", count, count == 1 ? " id" : " ids", " twice", named,
           ": insert one row of each pair again without its id, and delete the old one"));
}

}  // namespace sextant::shard

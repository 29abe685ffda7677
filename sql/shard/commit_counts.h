// Every shard counts the commits that it has made with each other shard. Two shards have the same
// of these commits exactly if their counts of each other are equal, so a restore can find a cut
// without a clock. docs/design/shard-commits.md. Core.
#pragma once

#include <cstdint>
#include <string>

#include "common/base/text.h"
#include "sql/shard/commit/shard_number.h"
#include "sql/shard/own_tables.h"

namespace sextant::shard {

// The count for shard N is this row plus N of the table of decisions. The rows below are decisions.
inline constexpr int64_t kFirstCountRow = 1000;

inline int64_t CountRowOf(ShardNumber other) { return kFirstCountRow + other.value(); }

// Its parameter is a CountRowOf.
inline constexpr char kRaiseCount[] =
    "INSERT INTO main.sextant_shard_commits VALUES(?1, 1) "
    "ON CONFLICT DO UPDATE SET commit_id = commit_id + 1";

inline std::string HighestCountSql() {
  return Text("SELECT coalesce(max(commit_id), 0) FROM main.", kDecisionsTable,
              " WHERE shard >= ", kFirstCountRow);
}

inline std::string SetCountSql(ShardNumber other, int64_t count) {
  return Text("REPLACE INTO main.", kDecisionsTable, " VALUES(", CountRowOf(other), ", ", count,
              ")");
}

}  // namespace sextant::shard

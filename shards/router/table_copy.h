// Recognises the INSERT by which a migration copies the rows of a sharded table into another table.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "shards/router/local_db.h"
#include "shards/router/schema.h"

namespace sextant::shard {

struct TableCopy {
  const Table* from = nullptr;
  bool has_filter = false;
  // For each of its columns, the target's column that gets it unchanged, or else the one of its
  // name that gets any value; -1: there is none.
  std::vector<int> heirs;
  // Each row keeps its shard key and its id, so each shard can copy its own rows.
  bool stays_on_shard = false;
};

// `source`: the query of the INSERT, which fills `columns` of `target`. nullopt unless it reads
// only one sharded table, and makes each of its rows of just one row.
std::optional<TableCopy> FindTableCopy(const Schema& schema, LocalDb& plain,
                                       const std::string& source, const Table& target,
                                       const std::vector<std::string>& columns);

}  // namespace sextant::shard

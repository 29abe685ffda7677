// The model: an empty database against which statements are compiled for the prover.
//
// Each sharded table is WITHOUT ROWID, and its unique keys begin with the shard key. It has no
// triggers, foreign keys or other indexes. Statistics make a scan look dear. The model must never
// know more than the real schema, or SQLite would leave out code that a shard runs.
//
// Thread-safety: none.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "shards/router/local_db.h"
#include "shards/router/schema.h"

namespace sextant::shard {

struct Model {
  std::unique_ptr<LocalDb> db;
  std::set<int> roots;                                         // of the sharded b-trees
  std::map<sql::Collation, std::set<int>> roots_by_collation;  // of their keys

  static absl::StatusOr<std::unique_ptr<Model>> Open(const Schema& schema);

  // Whether the statement or one of its triggers opens a sharded table. In doubt it does.
  bool TouchesShardedTable(const std::string& sql) const;
  // Those of the keys of the sharded tables that it opens.
  std::set<sql::Collation> CollationsOf(const Program& program) const;
  // Empty if it opens no sharded table. An error: not proved.
  absl::StatusOr<KeysByCursor> KeysOf(const std::string& sql) const;
  // An UPDATE or DELETE finds its rows with the cursors up to this one.
  absl::StatusOr<int> LastOwnCursor(const Table& table) const;
};

}  // namespace sextant::shard

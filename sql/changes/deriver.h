// Deriver: the row and schema changes between two states of a SQLite database, from its b-trees.
// docs/design/changes.md explains how. It does no I/O of its own, and is used by one thread at a
// time.
//
// Errors: DATA_LOSS for a damaged page, UNIMPLEMENTED for a UTF-16 database, FAILED_PRECONDITION
// for a volume that holds no SQLite database, and those of views and sinks. After an error the
// deriver must be opened anew.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "sql/changes/change.h"
#include "sql/changes/page_view.h"

namespace sextant::changes {

// The tables to tell, without regard to ASCII case. Empty: all.
using TableFilter = std::set<std::string>;

// Which tables of a volume are meant.
enum class Scope : uint8_t {
  kDatabase,   // the users' tables; one of several shards gives ShardRefusal()
  kShard,      // the users' tables, with whatever rows this volume stores
  kOwnTables,  // only those of sql/shard/own_tables.h
};
absl::Status ShardRefusal();

// What a sink needs to follow a kAlter.
enum class Alteration : uint8_t {
  kSimple,    // the rows that differ. A commit without a schema note is told only such a kAlter.
  kInPlace,   // the same
  kAllRows,   // an update of every row
  kEmptied,   // it empties the table, and needs all rows as inserts; also if the key changes
  kNewTable,  // a drop and a create instead
};
// Null: kSimple, or kNewTable if the key changes.
using ChooseAlteration = std::function<Alteration(const SchemaChange&)>;
// Whether the key has the same columns after a kAlter.
bool KeepsKey(const SchemaChange& alter);

// For one state alone. CopyTable tells the table as created, and its rows.
// NOT_FOUND: no such table is told.
absl::StatusOr<std::vector<Shape>> ReadTables(PageView& view);
absl::Status CopyTable(PageView& view, const std::string& name, ChangeSink& sink);

class Deriver {
 public:
  // Reads the schema. In a database without auto_vacuum it also reads every page of the tables.
  static absl::StatusOr<std::unique_ptr<Deriver>> Open(PageView& now, TableFilter filter = {},
                                                       ChooseAlteration choose = {},
                                                       Scope scope = Scope::kDatabase);
  virtual ~Deriver() = default;

  // By name.
  virtual std::vector<Shape> tables() const = 0;
  // Tells every table as created, and then every row as inserted.
  virtual absl::Status Copy(PageView& now, ChangeSink& sink) = 0;
  // Goes from the present state, `before`, to `after`. `changed` has every page that differs.
  virtual absl::Status Step(PageView& before, PageView& after, const std::vector<PageNo>& changed,
                            ChangeSink& sink) = 0;
};

}  // namespace sextant::changes

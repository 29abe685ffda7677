// Plan: how a SELECT, INSERT, UPDATE or DELETE is routed. It depends on the text and the schema,
// but not on the values of parameters or on where keys lie.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "shards/router/aggregate.h"
#include "shards/router/model.h"
#include "shards/router/pool.h"
#include "shards/router/prover.h"
#include "shards/router/schema.h"
#include "shards/router/table_copy.h"
#include "shards/router/tokens.h"
#include "sql/text/statement_kind.h"

namespace sextant::shard {

// An INSERT whose rows the router computes, and then hands to their shards.
struct InsertParts {
  Piece head;                        // up to the table's name and alias
  std::vector<std::string> columns;  // quoted; none with DEFAULT VALUES
  Piece source;                      // a query; empty with DEFAULT VALUES
  Piece tail;                        // the upsert and RETURNING
  int key = -1, id = -1;             // among the columns; a missing id is added as the last
  bool is_source_constant = false;   // it reads no table
  bool may_stream = false;           // the source cannot see the rows that are inserted
  std::optional<TableCopy> copy;
};

// The keys that are constants in the sense of constants.h.
struct ComputedKeys {
  std::vector<Piece> expressions;
  bool has_mysql_semantics = false;
  Pool<LocalDb>* calculators = nullptr;

  absl::StatusOr<sql::Row> For(const sql::Row& values) const;
};

// The rows of an UPDATE or DELETE, where only the router can find them.
struct Selection {
  Piece query;   // gives the primary key of each, as ORDER BY 1 expects, and then its shard key
  Piece ending;  // The statement for each shard ends with this RETURNING or ORDER BY.
};

struct Plan {
  enum Kind {
    kRead,
    kChange,  // an UPDATE or DELETE of a sharded table
    kCopied,  // a write that touches only copied tables
    kInsert,  // any other INSERT
  };
  Kind kind = kRead;
  std::vector<std::string> parameter_names;
  const Table* table = nullptr;  // that is written; null: a view
  Keys keys;
  ComputedKeys computed_keys;  // in addition to them
  // Why it is refused if its keys are not on one shard (kRead) or not one key (kChange); OK: it is
  // not.
  absl::Status if_spread;

  bool reads_tables = false;
  bool asks_session = false;               // it calls last_insert_rowid() or changes()
  bool sets_key = false, sets_id = false;  // the second: an id beside the key
  bool has_limit = false, has_collate = false;
  std::optional<Aggregate> aggregate;
  Piece before_where, where, after_where;  // of kChange
  std::string joined_key;                  // of an UPDATE with FROM: its table's key, qualified
  std::optional<Selection> selection;      // of kChange, in place of `if_spread`
  InsertParts insert;

  bool has_parameter_as_key() const;
  // The slots of its keys; nullopt: they may be any.
  std::optional<std::set<Slot>> SlotsFor(const sql::Row& values) const;
  // Of a statement that goes unchanged to the shard of one key.
  std::optional<Slot> OnlySlotFor(const sql::Row& values) const;
};

// UNIMPLEMENTED: refused. Any other error: the router cannot compile it.
// `plain`: as OpenPlain makes it. `kind`: of this very text.
absl::StatusOr<Plan> MakePlan(const Schema& schema, LocalDb& plain, const Model& model,
                              const std::string& sql, const sql::StatementKind& kind);

// Whether MySQL's clients store these bytes in a binary column only as a blob. The router does not
// seek a text with them there, and does not store one.
bool IsBinaryData(std::string_view text, bool has_mysql_semantics);

absl::Status CannotChangeKey(const Table& table);
absl::Status CannotChangeId(const Table& table);

// " (a, b) VALUES (?, ?), (?, ?) "
std::string RowsSql(const std::vector<std::string>& columns, size_t count);

// The values of a statement's parameters, by number.
absl::StatusOr<sql::Row> ValuesOf(const sql::Statement& statement, const Plan& plan);

}  // namespace sextant::shard

// What a change of the schema does to the shard keys.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "shards/router/plan.h"
#include "shards/router/schema.h"
#include "shards/router/tokens.h"

namespace sextant::shard {

// What an ALTER TABLE or a RENAME TABLE renames, in either dialect. Names are in lower case.
struct Renames {
  std::string altered;                         // the table of an ALTER TABLE
  std::map<std::string, std::string> columns;  // of that table
  std::set<std::string> dropped;  // its columns; the statement may add others of these names
  std::vector<std::pair<std::string, std::string>> tables;  // one after the other

  explicit Renames(const Tokens& tokens);
  // The names after the statement.
  std::string OfTable(std::string table) const;
  std::string OfColumn(const std::string& column) const;
};

// Each maps a table to a column, in lower case.
struct KeyNames {
  std::map<std::string, std::string> current;  // as ShardMap::keys
  std::map<std::string, std::string> former;   // as Schema::former_keys

  static KeyNames Of(const Schema& schema) { return {schema.map.keys, schema.former_keys}; }
  bool operator==(const KeyNames&) const = default;
};

// The keys that go with the schema `after` the statement, which still has those of `before`.
// UNIMPLEMENTED: a copied table would take the place of a sharded one.
absl::StatusOr<KeyNames> KeysAfter(const Tokens& statement, const Schema& before,
                                   const Schema& after);

// Of a table that the statement has created without the key that its name had. Empty: none has.
std::string WarningOfLostKey(const Schema& before, const Schema& after);

// The column by which this copied table is to be sharded if it is empty when it gets the rows of
// this INSERT. Empty: it stays copied. UNIMPLEMENTED: the client must choose.
absl::StatusOr<std::string> KeyToKeep(const Schema& schema, const Plan& insert);

}  // namespace sextant::shard

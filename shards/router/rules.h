// The rules that the schema of a sharded database keeps. They ensure that each shard can check its
// constraints and run its triggers by itself.
#pragma once

#include "absl/status/status.h"
#include "shards/router/local_db.h"
#include "shards/router/schema.h"

namespace sextant::shard {

// UNIMPLEMENTED names the first object that breaks a rule. `plain`: as OpenPlain makes it.
absl::Status CheckRules(const Schema& schema, LocalDb& plain);

// One of those rules: no object of the user has the name of a table of the shards.
absl::Status CheckOwnNames(const Schema& schema);

// Whether the text asks to keep half a statement: OR FAIL, ON CONFLICT FAIL or RAISE(FAIL).
bool HasFailClause(std::string_view sql);

}  // namespace sextant::shard

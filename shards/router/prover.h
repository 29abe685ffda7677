// The prover answers which shard keys a statement can touch. It follows the registers through
// SQLite's bytecode for the model (model.h), in which every sharded b-tree begins with the key.
// Whatever it does not understand is not proved. Core.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "sql/collation/collation.h"
#include "sql/request/value.h"
#include "sql/sqlite/instruction.h"

namespace sextant::shard {

using sql::Instruction;
using Program = std::vector<Instruction>;

// The values with which b-trees are sought or written.
struct Keys {
  bool is_any = false;  // a scan, or a computed value
  std::vector<sql::Value> constants;
  std::set<int> parameters;                            // from 1
  sql::Collation collation = sql::Collation::kBinary;  // for SlotOf; the model fills it in

  // None, but for the keys of rows that were found otherwise.
  bool empty() const { return !is_any && constants.empty() && parameters.empty(); }
  void Add(const Keys& more);
};
using KeysByCursor = std::map<int, Keys>;

// `roots`: the root pages of the sharded b-trees. `row_keys`: in a trigger, the operands of Param
// that are the keys of OLD and NEW. UNIMPLEMENTED: the program is not understood.
absl::StatusOr<KeysByCursor> Prove(const Program& program, const std::set<int>& roots,
                                   const std::set<int>& row_keys = {});

// An UPDATE or DELETE in two passes first lists the primary keys of its rows. Returns the cursor
// that finds them. `last_own`: the last of the cursors that change them.
std::optional<int> CursorOfFirstPass(const Program& program, int last_own);

// An UPDATE with FROM first lists its rows with their new values. Returns whether it does so only
// within the loop of this cursor, so that each entry depends on just one of the cursor's rows.
bool ListsRowsWithinLoop(const Program& program, int cursor, int last_own);

// This needs no proof.
bool OpensAny(const Program& program, const std::set<int>& roots);

}  // namespace sextant::shard

// Translate: one statement of a MySQL client, as what the server does for it.
//
// The dialect is SQLite's. What clients of MySQL send by themselves, and what every program of
// theirs uses, is translated: by tables, for there is no end to what could be. A statement never
// changes its meaning silently: literals stay what they are (tokens.h), and what SQLite would take
// for something else is refused.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "frontend/dialect/session_commands.h"
#include "frontend/dialect/tokens.h"
#include "frontend/dialect/variables.h"

namespace sextant::mysql {

struct Plan {
  enum Kind { kSql, kBegin, kCommit, kRollback, kSet, kSessions };
  enum Effect { kReads, kWrites, kDefines, kControls };  // of kSql; kControls: no data
  Kind kind = kSql;
  Effect effect = kControls;
  Rendered sql;            // of kSql and kBegin
  std::string table;       // no rows mean that there is no such table
  Settings settings;       // of kSet
  SessionCommand command;  // of kSessions
  bool is_silent = false;  // nobody wants its rows
  bool is_insert = false;
  bool is_plain_insert = false;  // every row that it changes is a new one
  std::string advice;  // for when SQLite does not understand it: what only MySQL knows in it

  size_t bytes() const { return sizeof(Plan) + sql.bytes() + table.size() + advice.size(); }
};

// INVALID_ARGUMENT: no SQL. UNIMPLEMENTED: only MySQL has it. NOT_FOUND: no such variable.
// OUT_OF_RANGE: not a value of it. FAILED_PRECONDITION: no such database.
// RESOURCE_EXHAUSTED: --sql-memory is used up.
absl::StatusOr<Plan> Translate(Tokens tokens, std::string_view source, const Session& session,
                               TokenMemory* memory);

}  // namespace sextant::mysql

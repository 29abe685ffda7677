// Statements that take several statements of SQLite, which take effect together or not at all.
#pragma once

#include <string_view>

#include "compute-node/sql/async.h"
#include "compute-node/sql/statement_runner.h"
#include "sql/schema/change.h"

namespace sextant::sql {

// The parts of the request that they use.
struct DefinitionRun {
  RequestContext& context;
  Reply& reply;
  StatementRunner& runner;
  MysqlStatement& mysql;
};

Task<bool> RunSchemaChange(DefinitionRun run, const Statement& statement, schema::Change change);
// `assignments`: the text after ALTER DATABASE SET.
Task<bool> RunAlterDatabase(DefinitionRun run, const Statement& statement,
                            std::string_view assignments);

}  // namespace sextant::sql

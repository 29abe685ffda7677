// StatementKind: what a statement may do to its transaction, and to the file.
//
// SQLite says whether it writes; its first word says the rest. A word that is not known means the
// kind that is looked at most closely, so a text that is read wrongly costs time and nothing else.
#pragma once

#include <sqlite3.h>

#include "sql/text/statement_kind.h"

namespace sextant::binlog {

enum class StatementKind {
  kRead,
  kRows,     // changes rows, and never the schema
  kOther,    // may change whatever a file holds: schema, statistics, numbers in its header
  kVacuum,   // renumbers rows
  kBegin,    //
  kControl,  // SAVEPOINT, ROLLBACK, and settings of the connection
  kRelease,  // commits where its savepoint began the transaction
  kCommit,   // whatever else may commit
};

StatementKind KindOf(sqlite3_stmt* stmt, const sql::StatementKind& kind);

}  // namespace sextant::binlog

// See statement_kind.h.
#include "binlog-mode/engine/statement_kind.h"

namespace sextant::binlog {

StatementKind KindOf(sqlite3_stmt* stmt, const sql::StatementKind& kind) {
  const bool is_read = sqlite3_stmt_readonly(stmt) != 0;
  if (sqlite3_stmt_isexplain(stmt) != 0) return StatementKind::kRead;
  if (is_read && sqlite3_column_count(stmt) > 0) return StatementKind::kRead;
  if (kind.verb == sql::Verb::kBegin) return StatementKind::kBegin;
  if (is_read) {
    if (kind.verb == sql::Verb::kRelease) return StatementKind::kRelease;
    return kind.may_commit ? StatementKind::kCommit : StatementKind::kControl;
  }
  if (kind.changes_rows()) return StatementKind::kRows;
  return kind.verb == sql::Verb::kVacuum ? StatementKind::kVacuum : StatementKind::kOther;
}

}  // namespace sextant::binlog

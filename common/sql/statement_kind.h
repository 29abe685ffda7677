// What a statement may do, told from its first words. Careful where it is not sure: an answer "may"
// costs a retry or a hop, a wrong "may not" would repeat a write.
#pragma once

#include <string_view>
#include <vector>

namespace sextant::client {

struct StatementKind {
  bool may_change = true;  // data, if only with the commit that it is
  // The open transaction: COMMIT and the like; ROLLBACK, after which what follows commits by
  // itself.
  bool may_commit = true;
  bool may_roll_back = true;
  enum After { kAsBefore, kOpen, kNone };
  After after = kAsBefore;  // whether a transaction is open then, if all went well
  // Only the writer can run it: it changes data, or begins a transaction that may.
  bool needs_writer = true;
};
StatementKind KindOf(std::string_view sql, bool is_script);

// Whether statements that were sent and not answered may have committed something;
// `in_transaction`: one was open before them.
bool MayHaveCommitted(bool in_transaction, const std::vector<StatementKind>& statements);
// Whether who sent them means what comes next for a transaction.
bool IsOpenAfter(bool in_transaction, const std::vector<StatementKind>& statements);

// Whether it asks what its session's last writes did: last_insert_rowid(), changes(). Only the
// session that wrote knows.
bool AsksOwnWrites(std::string_view sql);

}  // namespace sextant::client

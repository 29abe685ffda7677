// Classify: what a statement may do, judged by its first tokens. Core.
//
// In doubt the answer is "may". A wrong "may" costs a retry or a trip to the writer. A wrong "may
// not" would repeat a write, or report a committed transaction as rolled back.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "sql/text/locking_clause.h"

namespace sextant::sql {

// A statement that begins with WITH has the verb that follows its common table expressions.
enum class Verb : uint8_t {
  kUnknown,
  kEmpty,
  kSelect,  // or VALUES
  kExplain,
  kPragma,
  kInsert,  // or REPLACE
  kUpdate,
  kDelete,
  kCreate,
  kAlter,
  kDrop,
  kAnalyze,
  kReindex,
  kVacuum,
  kAttach,
  kDetach,
  kBegin,
  kCommit,  // or END
  kRollback,
  kSavepoint,
  kRelease,
  kRollbackTo,
  kCall,  // no SQL, but a shard's step or a call for a named lock
};

// The table that an INSERT, UPDATE or DELETE writes. Names are in lower case, without quotes.
struct WrittenName {
  std::string schema;  // empty: the statement names none
  std::string table;   // empty: the statement is malformed
  size_t end = 0;      // the offset of the text that follows the name
};

// The defaults describe a statement about which nothing is known.
struct StatementKind {
  Verb verb = Verb::kUnknown;
  bool may_change = true;     // data or settings, if only by committing
  bool may_commit = true;     // the open transaction
  bool may_roll_back = true;  // the open transaction; later statements then commit automatically
  bool needs_writer = true;   // it changes something, or begins a transaction that may
  enum After : uint8_t { kAsBefore, kOpen, kNone };
  After after = kAsBefore;  // whether a transaction is open after the statement has succeeded
  bool is_classified = false;
  WrittenName target = {};  // if it changes rows
  int packed_rows = 0;      // An INSERT has so many in place of VALUES (packed_cells.h).
  std::vector<LockingClause> locking = {};  // that Outline has taken off the text

  bool changes_rows() const {
    return verb == Verb::kInsert || verb == Verb::kUpdate || verb == Verb::kDelete;
  }
  bool begins() const { return verb == Verb::kBegin || verb == Verb::kSavepoint; }
  bool controls() const { return verb >= Verb::kBegin && verb <= Verb::kRollbackTo; }
  bool rolls_back() const { return verb == Verb::kRollback || verb == Verb::kRollbackTo; }
};

// Classifies the first statement of the text.
StatementKind Classify(std::string_view sql);
// What all statements of the text may do together. The verb is that of the first.
StatementKind ClassifyScript(std::string_view script);

// Whether statements that were sent and not answered may have committed something.
// `in_transaction` says whether a transaction was open before them.
bool MayHaveCommitted(bool in_transaction, const std::vector<StatementKind>& statements);
// Whether the sender of the statements expects a transaction to be open after them.
bool IsOpenAfter(bool in_transaction, const std::vector<StatementKind>& statements);

// Whether the text names last_insert_rowid(), changes() or total_changes(). Only the session that
// wrote can answer these. Reads the whole text.
bool AsksOwnWrites(std::string_view sql);

}  // namespace sextant::sql

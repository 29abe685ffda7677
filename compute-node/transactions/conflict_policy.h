// ConflictPolicy: what a writer learns from conflicts, so that they stay rare. Core.
//
// - A statement whose result caused a conflict locks its rows from then on. The locks are shared,
//   until the statement is seen to read one row that its transaction then changes.
// - After three conflicts in a row, the next attempt takes the write lock, so nobody starves.
// - A program that said a plain BEGIN may not expect conflicts. A kind of its transactions takes
//   the write lock while more than about 1 % of them fail.
//
// Statements are known by their shape, which is their text without values. A lesson is forgotten
// after a minute in which it was of no use.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "common/base/instant.h"
#include "compute-node/transactions/row_lock_table.h"

namespace sextant::sql {

// A transaction is known by its first statement, because a retry may come on another connection.
struct TransactionKind {
  std::string shape;
  uint64_t fingerprint = 0;  // of the text with its values
  bool has_budget = false;   // the setting made it concurrent
};

class ConflictPolicy {
 public:
  static constexpr absl::Duration kMemory = absl::Minutes(1);
  static constexpr size_t kMaxLessons = 1024;  // of each sort
  static constexpr int kMaxConflictsInARow = 3;
  // A conflict adds so much debt, and each start removes one.
  static constexpr int kDebtOfConflict = 100;
  static constexpr int kDebtLimit = 32 * kDebtOfConflict;

  // A transaction starts. Returns whether it must take the write lock at once.
  bool Start(const TransactionKind& kind, Instant now);
  void NoteCommit(const TransactionKind& kind) { streaks_.erase(kind.fingerprint); }
  // `shape`: of the statement whose result changed; empty: it is not known.
  void NoteConflict(const TransactionKind& kind, const std::string& shape, Instant now);
  // A lock of this statement prevented a conflict.
  void NoteUseful(const std::string& shape, Instant now);
  // The one row that this statement read was then changed by its transaction.
  void NoteReadThenChanged(const std::string& shape);

  // How the statement locks its rows; nullopt: it does not.
  std::optional<LockMode> ModeOf(const std::string& shape, Instant now);
  bool locks_statements() const { return !modes_.empty(); }

 private:
  template <typename T>
  struct Lesson {
    T value{};
    Instant used;
  };
  template <typename Key, typename T>
  static T& Touch(std::map<Key, Lesson<T>>* lessons, const Key& key, Instant now);
  void ForgetOld(Instant now);

  std::map<std::string, Lesson<LockMode>> modes_;  // by the shape of a statement
  std::map<std::string, Lesson<int>> debts_;       // by the shape of a kind
  std::map<uint64_t, Lesson<int>> streaks_;        // by fingerprint
  Instant next_sweep_;
};

}  // namespace sextant::sql

// OpenTransaction: what a session knows of its transaction besides what SQLite knows.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/log/lsn.h"
#include "compute-node/sql/transaction_record.h"
#include "compute-node/transactions/conflict_policy.h"

namespace sextant::sql {

struct OpenTransaction {
  enum class Mode {
    kPlain,       // it is never replayed: it has the write lock, or only reads
    kDeferred,    // it takes the write lock at its first write
    kConcurrent,  // it writes in its own connection, and takes the write lock to commit
  };
  Mode mode = Mode::kPlain;
  TransactionRecord record;       // unless it is plain
  bool has_written = false;       // or has tried to, be it only to a temporary table
  bool keeps_write_lock = false;  // it was concurrent, and has the lock until it ends
  // A router has taken the lock for it, and may yield that to keep the order of shards. It is
  // recorded all the same. Once it has yielded, only its record is left.
  bool may_yield = false, has_yielded = false;
  // A result has changed since its snapshot. It can go on reading, and a commit will fail.
  bool is_outdated = false;

  TransactionId id;   // at the coordinator; 0: it has not joined
  Lsn commit_before;  // the connection's last commit when it joined

  bool has_budget = false;              // the setting made it concurrent
  std::optional<TransactionKind> kind;  // from its first statement on
  // The next holder of these locks must see this transaction's commit, as if it had changed them.
  std::vector<RowKey> claimed;
  std::map<RowKey, std::string> lone_reads;  // shapes of statements that share one row's lock
};

}  // namespace sextant::sql

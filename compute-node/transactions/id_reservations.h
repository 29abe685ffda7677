// IdReservations: gives concurrent transactions different ids for their new rows. Core.
//
// SQLite numbers a new row after the largest id that its transaction sees. Transactions that do not
// see each other would all choose the same id, and all but one would fail. Nothing here is stored.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "compute-node/transactions/ids.h"

namespace sextant::sql {

struct IdRequest {
  std::string table;  // in lower case
  int64_t floor = 0;  // the largest id that the table has or had, as the transaction sees it
  int64_t count = 1;
  bool has_write_lock = false;  // The transaction then sees every commit.
};

class IdReservations {
 public:
  // Returns the first of `count` consecutive ids, or nullopt if they would pass INT64_MAX.
  std::optional<int64_t> Reserve(LockOwner owner, const IdRequest& request);
  // The ids from `first` to `last` were not needed. They are given out again if none follows them.
  void Return(const std::string& table, int64_t first, int64_t last);
  // The holder of the write lock has inserted this id, which older snapshots do not show.
  void NoteInserted(const std::string& table, int64_t id);
  void Release(LockOwner owner);

  // Call when no transaction is open: numbering is SQLite's own again.
  void Clear() { tables_.clear(); }
  bool empty() const { return tables_.empty(); }

 private:
  struct Table {
    int64_t highest = 0;         // This is the highest id that was reserved or inserted.
    std::set<LockOwner> owners;  // These owners have reserved ids and not committed them.
  };
  std::map<std::string, Table> tables_;
};

}  // namespace sextant::sql

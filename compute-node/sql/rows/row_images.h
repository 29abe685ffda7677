// Row images: the net effect of one statement on rows, with that of its triggers and cascades.
//
// A transaction below SERIALIZABLE applies them to a newer state in place of its SQL. The preupdate
// hook only names the rows. Queries read their values, so an image is what the transaction saw,
// even after a statement that failed midway. Methods return a SQLite code, as in own_query.h.
//
// Thread-safety: none; these objects belong to one connection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "compute-node/sql/rows/table_keys.h"
#include "compute-node/sql/switches.h"
#include "sql/request/value.h"
#include "sql/session/memory_budget.h"

namespace sextant::sql {

class Connection;

struct RowImage {
  enum Kind : uint8_t { kInsert, kUpdate, kDelete };

  std::shared_ptr<const TableKeys> table;
  Row name;  // the values of the table's row_columns
  Kind kind = kUpdate;
  // The row is new, and no column shows its rowid. If that rowid is taken, it gets another one.
  bool may_move = false;
  uint64_t before = 0;       // a hash of the row's plain columns, if it existed
  std::vector<int> columns;  // An update has changed these of the table's plain columns.
  Row values;                // These belong to `columns`, or to all plain columns of a new row.
};

struct RowImages {
  std::vector<RowImage> rows;
  // SQLite must only change the rows, so these must be off while the images are applied.
  bool has_triggers = false, has_key_effects = false;
  size_t bytes = 0;

  // It leaves a switch as it is wherever that does not matter.
  Switches::Wish WishFor(const Switches& switches) const;
};

// Collects the images of a statement during its first run.
class RowCapture {
 public:
  RowCapture(Connection* connection, size_t max_bytes)
      : connection_(*connection), max_bytes_(max_bytes) {}

  // The hook calls this before the row changes. `image` has its table and name, and is an insert if
  // no row has that name yet.
  void Add(LockKey key, RowImage image);
  // The statement has changed something that no image describes.
  void GiveUp() { is_complete_ = false; }
  // Reads the rows after the statement. Leaves `images` empty if the capture has given up.
  int Finish(bool has_failed, std::optional<RowImages>* images);

 private:
  void Count(const Row& row);

  Connection& connection_;
  const size_t max_bytes_;
  bool is_complete_ = true;
  std::vector<RowImage> rows_;  // until Finish, their values are those before the statement
  absl::flat_hash_set<LockKey> known_;
  MemoryReservation memory_;
};

// Applies the images of a transaction's statements in their order.
class RowApplier {
 public:
  explicit RowApplier(Connection* connection) : connection_(*connection) {}

  // Returns SQLITE_CONSTRAINT if a row is not as the statement found it, or a key is taken. The
  // caller has set the switches that the images wish for, in a scope.
  int Apply(RowImages& images);
  bool has_moved_rows() const { return !renamed_.empty(); }
  // Gives the images the new rowids of the rows that have moved. All images must have been applied.
  void KeepMoves();

 private:
  Row NameOf(RowImage& image);
  int Change(RowImage& image, std::optional<Row>* postponed);
  int Insert(RowImage& image, const Row& values);

  Connection& connection_;
  std::map<std::pair<LockKey, int64_t>, int64_t> moved_;  // by table and former rowid
  std::vector<std::pair<RowImage*, int64_t>> renamed_;
};

}  // namespace sextant::sql

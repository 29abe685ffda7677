// OrderedUpdate: makes one run of MySQL's UPDATE ... ORDER BY change its rows in that order.
//
// SQLite uses the order only to choose the rows, although unique keys and triggers depend on it.
// So an outer statement sorts the rowids, and passes them to a function that runs an inner UPDATE
// for each. SQLite commits or undoes the inner statements together with the outer one.
//
// Thread-safety: none; the object belongs to one connection.
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <optional>
#include <string>

#include "compute-node/sql/statement_cache.h"
#include "sql/request/types.h"

namespace sextant::sql {

class Connection;

class OrderedUpdate {
 public:
  static void Install(Connection* connection);

  explicit OrderedUpdate(Connection* connection) : connection_(*connection) {}
  ~OrderedUpdate() { End(/*has_succeeded=*/false); }
  OrderedUpdate(const OrderedUpdate&) = delete;
  OrderedUpdate& operator=(const OrderedUpdate&) = delete;

  // If the statement is such an UPDATE, `outer` gets the bound statement to run in its place.
  // `rewritten` replaces the statement's text unless it is empty. Returns a SQLite code.
  int Begin(const Statement& statement, const std::string& rewritten, PreparedStatement* outer);
  // Gives the connection the count of changed rows, which SQLite has only for each inner run.
  void End(bool has_succeeded);

 private:
  static void UpdateRows(sqlite3_context* context, int count, sqlite3_value** values);
  static void CurrentRow(sqlite3_context* context, int count, sqlite3_value** values);

  Connection& connection_;
  PreparedStatement inner_;
  std::optional<int64_t> rowid_;  // This is set from the first inner run on.
  int64_t changes_ = 0;
};

}  // namespace sextant::sql

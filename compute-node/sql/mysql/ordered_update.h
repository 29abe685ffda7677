// OrderedUpdate: makes one run of MySQL's UPDATE ... ORDER BY change its rows in that order.
//
// SQLite uses the order only to choose the rows, although unique keys and triggers depend on it.
// Where they do, an outer statement calls a function that runs an inner UPDATE for each row. SQLite
// commits or undoes those together with the outer one. One query yields the rows with their new
// values, so whatever does not depend on the row is evaluated once.
//
// Thread-safety: none; the object belongs to one connection.
#pragma once

#include <sqlite3.h>

#include <cstdint>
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

  // If the order can change the result, `outer` gets the statement to run in place of the UPDATE.
  // `rewritten` replaces the statement's text unless it is empty. Returns a SQLite code.
  int Begin(const Statement& statement, const std::string& rewritten, PreparedStatement* outer);
  // Gives the connection the count of changed rows, which SQLite has only for each inner run.
  void End(bool has_succeeded);

 private:
  static void UpdateRows(sqlite3_context* context, int count, sqlite3_value** values);
  int UpdateEachRow();

  Connection& connection_;
  PreparedStatement rows_, inner_;
  bool has_begun_ = false;
  int64_t changes_ = 0;
};

}  // namespace sextant::sql

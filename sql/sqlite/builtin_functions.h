// Builtins: SQLite's own functions, called from within functions of ours.
//
// SQLite gives no way to call them but a statement; that runs on a private database without tables,
// for the connection that asks is in the middle of one.
//
// Thread-safety: none, as of the connection that it belongs to.
#pragma once

#include <sqlite3.h>

#include <memory>
#include <string>

#include "sql/sqlite/sqlite_query.h"

namespace sextant::sql {

// By which SQLite's JSON functions tell JSON from other text.
inline constexpr unsigned kJsonSubtype = 'J';

class Builtins {
 public:
  // Those of the function that is called.
  static Builtins& Of(sqlite3_context* context);

  // `sql`, with `values` as its parameters, on its one row. Null: the error is the function's.
  SqliteStatement Run(sqlite3_context* context, const std::string& sql, int count,
                      sqlite3_value** values);
  // The same for one function of these arguments.
  SqliteStatement Call(sqlite3_context* context, const char* function, int count,
                       sqlite3_value** values);

 private:
  SqliteDatabase db_;  // opened when it is needed first
};

// The user data of each function that may ask them.
struct BuiltinsUse {
  std::shared_ptr<Builtins> builtins;
  const char* function;  // of SQLite's, where ours is another name for it
  static void Drop(void* use) { delete static_cast<BuiltinsUse*>(use); }
};

// jsonb(), jsonb_set() and so on, as other names of json(), json_set().
void DefineJsonb(sqlite3* db, const std::shared_ptr<Builtins>& builtins);

}  // namespace sextant::sql

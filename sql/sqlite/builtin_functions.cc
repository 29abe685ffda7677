// See builtin_functions.h.
#include "sql/sqlite/builtin_functions.h"

#include "common/base/text.h"

namespace sextant::sql {
namespace {

const BuiltinsUse& UseOf(sqlite3_context* context) {
  return *static_cast<const BuiltinsUse*>(sqlite3_user_data(context));
}

// It has the clock.
const char* VfsOf(sqlite3_context* context) {
  sqlite3_vfs* vfs = nullptr;
  sqlite3_file_control(sqlite3_context_db_handle(context), "main", SQLITE_FCNTL_VFS_POINTER, &vfs);
  return vfs != nullptr ? vfs->zName : nullptr;
}

void CallUnderOtherName(sqlite3_context* context, int count, sqlite3_value** values) {
  const SqliteStatement answer =
      Builtins::Of(context).Call(context, UseOf(context).function, count, values);
  if (answer == nullptr) return;
  sqlite3_value* const value = sqlite3_column_value(answer.get(), 0);
  const unsigned subtype = sqlite3_value_subtype(value);
  sqlite3_result_value(context, value);
  if (subtype != 0) sqlite3_result_subtype(context, subtype);
}

struct OtherName {
  const char* name;
  const char* function;
  int arguments;
};
constexpr OtherName kJsonb[] = {
    {"jsonb", "json", 1},
    {"jsonb_array", "json_array", -1},
    {"jsonb_extract", "json_extract", -1},
    {"jsonb_insert", "json_insert", -1},
    {"jsonb_object", "json_object", -1},
    {"jsonb_patch", "json_patch", 2},
    {"jsonb_remove", "json_remove", -1},
    {"jsonb_replace", "json_replace", -1},
    {"jsonb_set", "json_set", -1},
};

}  // namespace

Builtins& Builtins::Of(sqlite3_context* context) { return *UseOf(context).builtins; }

SqliteStatement Builtins::Run(sqlite3_context* context, const std::string& sql, int count,
                              sqlite3_value** values) {
  constexpr int kFlags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_MEMORY |
                         SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_PRIVATECACHE;
  if (db_ == nullptr && OpenSqlite(":memory:", kFlags, &db_, VfsOf(context)) != SQLITE_OK) {
    db_.reset();
    sqlite3_result_error_nomem(context);
    return nullptr;
  }
  sqlite3_stmt* prepared = nullptr;
  int code = sqlite3_prepare_v2(db_.get(), sql.c_str(), -1, &prepared, nullptr);
  SqliteStatement statement(prepared);
  for (int i = 0; i < count && code == SQLITE_OK; ++i) {
    code = sqlite3_bind_value(prepared, i + 1, values[i]);
  }
  if (code == SQLITE_OK && sqlite3_step(prepared) == SQLITE_ROW) return statement;
  sqlite3_result_error(context, sqlite3_errmsg(db_.get()), -1);
  return nullptr;
}

SqliteStatement Builtins::Call(sqlite3_context* context, const char* function, int count,
                               sqlite3_value** values) {
  std::string sql = Text("SELECT ", function, "(");
  for (int i = 0; i < count; ++i) {
    // A parameter is plain text, even where the value was JSON.
    const bool is_json = sqlite3_value_subtype(values[i]) == kJsonSubtype;
    sql += Text(i > 0 ? ", " : "", is_json ? "json(?" : "(?", i + 1, ")");
  }
  return Run(context, sql + ")", count, values);
}

void DefineJsonb(sqlite3* db, const std::shared_ptr<Builtins>& builtins) {
  constexpr int kFlags = SQLITE_UTF8 | SQLITE_INNOCUOUS | SQLITE_DETERMINISTIC | SQLITE_SUBTYPE;
  for (const OtherName& jsonb : kJsonb) {
    sqlite3_create_function_v2(db, jsonb.name, jsonb.arguments, kFlags,
                               new BuiltinsUse{builtins, jsonb.function}, CallUnderOtherName,
                               nullptr, nullptr, BuiltinsUse::Drop);
  }
}

}  // namespace sextant::sql

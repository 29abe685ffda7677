// See schema_guard.h.
#include "compute-node/sql/guards/schema_guard.h"

#include <algorithm>
#include <cstddef>
#include <vector>

#include "common/auth/user_table.h"
#include "common/base/text.h"
#include "compute-node/sql/guards/crash_book.h"
#include "compute-node/sql/guards/program_check.h"
#include "compute-node/sql/guards/table_references.h"
#include "sql/request/database_settings.h"
#include "sql/sqlite/sqlite_query.h"
#include "sql/text/lexer.h"
#include "sql/text/statement_text.h"

namespace sextant::sql {
namespace {

bool IsNamed(const char* name, const char* wanted) {
  return name != nullptr && sqlite3_stricmp(name, wanted) == 0;
}

// Quoting cannot split the prefix, so a text without it names no reserved object.
bool MentionsReservedName(std::string_view sql) {
  constexpr std::string_view kStem = auth::kReservedStem;
  for (size_t at = sql.find('_'); at != std::string_view::npos; at = sql.find('_', at + 1)) {
    if (sql.size() - at < kStem.size()) break;
    if (sqlite3_strnicmp(sql.data() + at, kStem.data(), kStem.size()) == 0) return true;
  }
  return false;
}

// VACUUM copies every table with statements of its own. VACUUM INTO evaluates an expression.
bool IsPlainVacuum(std::string_view sql) {
  Lexer lexer(sql);
  return lexer.Take("VACUUM") && !lexer.Take("INTO") &&
         (lexer.Next().Is(";") || !lexer.Take("INTO"));
}

bool IsCreation(int action) {
  static_assert(SQLITE_CREATE_INDEX == 1 && SQLITE_CREATE_VIEW == 8);
  return (action >= SQLITE_CREATE_INDEX && action <= SQLITE_CREATE_VIEW) ||
         action == SQLITE_CREATE_VTABLE;
}

bool ChangesRows(int action) {
  return action == SQLITE_INSERT || action == SQLITE_UPDATE || action == SQLITE_DELETE;
}

bool StoresSql(int action) {
  return action == SQLITE_CREATE_VIEW || action == SQLITE_CREATE_TEMP_VIEW ||
         action == SQLITE_CREATE_TRIGGER || action == SQLITE_CREATE_TEMP_TRIGGER;
}

bool ContainsUserTable(std::string_view sql) {
  const std::vector<std::string> names = AllNames(sql);
  return std::find(names.begin(), names.end(), auth::kUserTable) != names.end();
}

std::string UserTableIsClosed() {
  return Text("the table ", auth::kUserTable, " is closed to SQL: use `sextant user`");
}

std::string ObjectIsClosed(std::string_view name) {
  return Text(name, " refers to the table ", auth::kUserTable, ", which is closed to SQL: drop ",
              name);
}

// Names the closed object through which the first statement of `sql` reaches the users, if any.
std::string WhyClosed(std::string_view sql, const std::set<std::string>& closed_tables) {
  for (const std::string& name : TableReferences(TakeStatement(&sql))) {
    if (closed_tables.contains(name)) return ObjectIsClosed(name);
  }
  return UserTableIsClosed();
}

std::string NameIsReserved(std::string_view name) {
  return Text("the name ", name, " is reserved: names that begin with ", auth::kReservedStem,
              "_ belong to Sextant; choose another name");
}

// Calls `take` for each row of the schema. Returns a SQLite code.
template <typename Take>
int ForEachObject(sqlite3* db, Take take) {
  SqliteQuery row(db, "SELECT type, name, sql, rootpage FROM main.sqlite_schema");
  while (row.Next()) take(row.TextAt(0), row.TextAt(1), row.TextAt(2), row.IntegerAt(3) != 0);
  return row.code();
}

}  // namespace

int SchemaGuard::Refresh(bool* has_changed) {
  refusal_.clear();
  if (!is_stale_ || sqlite3_get_autocommit(db_) == 0) return SQLITE_OK;
  Closed closed;
  if (const int rc = Load(&closed); rc != SQLITE_OK) return rc;
  *has_changed = closed != closed_;
  closed_ = std::move(closed);
  // No statement adds a closed object, but any connection may drop one.
  is_stale_ = closed_ != Closed();
  return SQLITE_OK;
}

// Each pass closes the objects that name one that is closed. Most schemas need only one pass.
int SchemaGuard::Load(Closed* closed) {
  const auto is_closed = [closed](const std::string& name) {
    return name == auth::kUserTable || closed->tables.contains(name);
  };
  for (bool has_grown = true; std::exchange(has_grown, false);) {
    const int rc = ForEachObject(db_, [&](std::string_view type, std::string_view name,
                                          std::string_view sql, bool has_pages) {
      if (closed->tables.empty() && !MentionsReservedName(sql)) return;
      if (!has_pages && ContainsUserTable(sql)) is_name_stored_ = true;
      const std::vector<std::string> references = TableReferences(sql);
      if (std::none_of(references.begin(), references.end(), is_closed)) return;
      if (has_pages) {
        closed->has_foreign_key = true;
      } else if (type == "trigger") {
        closed->triggers.insert(FoldName(name));
      } else {
        has_grown |= closed->tables.insert(FoldName(name)).second;
      }
    });
    if (rc != SQLITE_OK) return rc;
  }
  return SQLITE_OK;
}

void SchemaGuard::BeginCompile() {
  reserved_.reset();
  stores_sql_ = false;
  is_reusable_ = true;
}

int SchemaGuard::Authorize(int action, const char* a, const char* b, const char* database,
                           const char* trigger) {
  if (action == SQLITE_PRAGMA) {  // this one would tell whether a user exists
    if (!closed_.has_foreign_key || !IsNamed(a, "foreign_key_check")) return SQLITE_OK;
    Refuse(ObjectIsClosed("a foreign key"));
    return SQLITE_DENY;
  }
  if (trigger != nullptr && !closed_.triggers.empty() &&
      closed_.triggers.contains(FoldName(trigger))) {
    Refuse(ObjectIsClosed(trigger));
    return SQLITE_DENY;
  }
  if (IsNamed(a, auth::kUserTable) || IsNamed(b, auth::kUserTable)) {
    if (action == SQLITE_ANALYZE) return SQLITE_IGNORE;  // statistics may hold samples of keys
    is_reusable_ = false;
    const std::string_view sql = RunningSql::Now();  // empty for the node's own statements
    if (manages_users_ || sql.empty() || IsPlainVacuum(sql)) return SQLITE_OK;
    Refuse(WhyClosed(sql, closed_.tables));
    return SQLITE_DENY;
  }
  if (ChangesRows(action) && IsNamed(a, kSettingsTable)) {
    const std::string_view sql = RunningSql::Now();
    is_reusable_ = false;
    if (manages_users_ || sql.empty() || IsPlainVacuum(sql)) return SQLITE_OK;
    Refuse(Text("the table ", kSettingsTable, " is read-only: use `sextant database set`"));
    return SQLITE_DENY;
  }
  stores_sql_ |= StoresSql(action);
  if (IsCreation(action) && a != nullptr && auth::IsReservedName(a)) {
    reserved_ = {a, action == SQLITE_CREATE_TRIGGER, IsNamed(database, "main")};
  }
  return SQLITE_OK;
}

int SchemaGuard::Check(std::string_view sql) {
  if (!is_name_stored_ && !MentionsReservedName(sql)) return SQLITE_OK;
  if (stores_sql_ && !manages_users_ && ContainsUserTable(sql)) return Refuse(UserTableIsClosed());
  for (const std::string& name : TableReferences(sql)) {
    if (closed_.tables.contains(name)) return Refuse(ObjectIsClosed(name));
    if (name != auth::kUserTable) continue;
    if (!manages_users_) return Refuse(UserTableIsClosed());
    is_reusable_ = false;
  }
  const std::optional<std::string> target = RenameTarget(sql);
  if (target.has_value() && auth::IsReservedName(*target)) return Refuse(NameIsReserved(*target));
  const int rc = reserved_.has_value() ? CheckCreation(*reserved_) : SQLITE_OK;
  return rc == SQLITE_OK && !manages_users_ ? CheckProgram(sql) : rc;
}

int SchemaGuard::CheckProgram(std::string_view sql) {
  SkipToStatement(&sql);
  // The first two contain no query, and may open every table. EXPLAIN runs nothing.
  if (Lexer(sql).Next().IsAnyOf({"PRAGMA", "REINDEX", "EXPLAIN"})) return SQLITE_OK;
  const bool was_reusable = is_reusable_;
  bool opens = false;
  const int rc = OpensTable(db_, sql, auth::kUserTable, &opens);
  is_reusable_ = was_reusable;  // the check itself names the table
  return opens ? Refuse(UserTableIsClosed()) : rc;
}

// CREATE ... IF NOT EXISTS passes if an earlier release created the object.
int SchemaGuard::CheckCreation(const Creation& creation) {
  is_reusable_ = false;
  bool exists = false;
  const int rc =
      ForEachObject(db_, [&](std::string_view type, std::string_view name, const auto&, bool) {
        exists |=
            (type == "trigger") == creation.is_trigger && FoldName(name) == FoldName(creation.name);
      });
  if (rc != SQLITE_OK) return rc;
  return exists && creation.is_in_main ? SQLITE_OK : Refuse(NameIsReserved(creation.name));
}

int SchemaGuard::Refuse(std::string why) {
  refusal_ = std::move(why);
  return SQLITE_AUTH;
}

}  // namespace sextant::sql

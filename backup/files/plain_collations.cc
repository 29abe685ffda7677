// See plain_collations.h.
#include "backup/files/plain_collations.h"

#include <sqlite3.h>

#include <algorithm>
#include <filesystem>
#include <functional>
#include <string_view>
#include <vector>

#include "absl/strings/str_replace.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "sql/collation/names.h"
#include "sql/schema/sql_reader.h"
#include "sql/sqlite/newer_functions.h"
#include "sql/sqlite/sqlite_query.h"
#include "sql/text/lexer.h"

namespace sextant::backup {
namespace {

// A replaced collation reads `/*was NAME*/NOCASE `. The comment comes first, because SQLite drops
// one at the end of a statement.
constexpr std::string_view kWasBegin = "/*was ", kWasEnd = "*/";

bool NamesUnicodeCollation(const sql::Token& token) {
  return sql::IsUnicode(sql::CollationOfSqlite(token.Unquoted().text));
}

std::string WithPlainCollation(std::string_view definition, std::string_view collation) {
  std::string text;
  sql::Lexer lexer(definition);
  bool is_collation = false;
  for (sql::Token token = lexer.NextRaw(); token.kind != sql::Token::kEnd;
       token = lexer.NextRaw()) {
    const bool is_replaced = is_collation && NamesUnicodeCollation(token);
    text += is_replaced ? Text(kWasBegin, token.text, kWasEnd, collation, " ") : Text(token.text);
    if (!token.IsBlank()) is_collation = token.Is("COLLATE");
  }
  return text;
}

// Empty: the token is no such comment.
std::string_view ReplacedNameIn(const sql::Token& token) {
  if (token.kind != sql::Token::kComment || !token.text.starts_with(kWasBegin)) return {};
  const sql::Token name = sql::Lexer(token.text.substr(kWasBegin.size())).Next();
  return NamesUnicodeCollation(name) ? name.text : std::string_view();
}

// The rowid, table and text of each object that may name a Unicode collation.
std::vector<sql::Row> ObjectsWithCollations(sqlite3* db) {
  std::vector<sql::Row> objects;
  sql::SqliteQuery(db, "SELECT rowid, tbl_name, sql FROM sqlite_schema WHERE sql LIKE '%sextant%'")
      .Finish(&objects);
  return objects;
}

absl::StatusOr<sql::SqliteDatabase> OpenForCollations(const std::string& path, int flags) {
  sql::SqliteDatabase db;
  if (const int code = sql::OpenSqlite(path, flags, &db, "unix"); code != SQLITE_OK) {
    return absl::UnavailableError(Text(path, ": ", sqlite3_errstr(code)));
  }
  sql::DefineNewerFunctions(db.get());
  return db;
}

// Returns SQLite's code. Adds the tables and views that `rewrite` changes to `changed`.
int ReplaceCollations(sqlite3* db, const std::vector<sql::Row>& objects,
                      const std::function<std::string(std::string_view)>& rewrite,
                      std::set<std::string>* changed) {
  int code = SQLITE_OK;
  const auto run = [&](const std::string& text, const sql::Row& parameters = {}) {
    if (code == SQLITE_OK) code = sql::SqliteQuery(db, text, parameters).Finish();
  };
  run("BEGIN");
  run("PRAGMA writable_schema = ON");
  for (const sql::Row& object : objects) {
    const std::string text = rewrite(sql::ToText(object[2]));
    if (text == sql::ToText(object[2])) continue;
    run("UPDATE sqlite_schema SET sql = ? WHERE rowid = ?", {text, object[0]});
    changed->insert(sql::ToText(object[1]));
  }
  run("PRAGMA writable_schema = RESET");
  for (const std::string& table : *changed) {
    if (code != SQLITE_OK) break;  // Another query would replace SQLite's message.
    // SQLite builds the indexes of a table without rowids as if that were in order already.
    const bool lacks_rowids =
        sql::SqliteQuery(db, "SELECT 1 FROM pragma_table_list(?) WHERE wr", {table}).Next();
    for (int round = lacks_rowids ? 2 : 1; round > 0; --round)
      run("REINDEX main." + schema::Quoted(table));
  }
  run("COMMIT");
  return code;
}

}  // namespace

std::string WithOriginalCollations(std::string_view definition) {
  std::string text;
  sql::Lexer lexer(definition);
  bool is_collation = false;
  for (sql::Token token = lexer.NextRaw(); token.kind != sql::Token::kEnd;
       token = lexer.NextRaw()) {
    const std::string_view name = is_collation ? ReplacedNameIn(token) : std::string_view();
    if (!name.empty() && lexer.Peek().IsAnyOf({"NOCASE", "BINARY"})) {
      lexer.Next();
      lexer = sql::Lexer(lexer.rest().substr(lexer.rest().starts_with(' ') ? 1 : 0));
      token = {.kind = sql::Token::kWord, .text = name};
    }
    text += token.text;
    if (!token.IsBlank()) is_collation = token.Is("COLLATE");
  }
  return text;
}

absl::StatusOr<PlainCollations> UsePlainCollations(const std::string& path) {
  ASSIGN_OR_RETURN(const sql::SqliteDatabase db, OpenForCollations(path, SQLITE_OPEN_READWRITE));
  const std::vector<sql::Row> objects = ObjectsWithCollations(db.get());
  PlainCollations done{.collation = "NOCASE"};
  const auto plain = [&](std::string_view text) {
    return WithPlainCollation(text, done.collation);
  };
  int code = ReplaceCollations(db.get(), objects, plain, &done.changed);
  if (code == SQLITE_CONSTRAINT) {  // NOCASE finds keys equal that differ only behind a zero byte
    sql::SqliteQuery(db.get(), "ROLLBACK").Finish();
    done.collation = "BINARY";
    code = ReplaceCollations(db.get(), objects, plain, &done.changed);
  }
  if (code != SQLITE_OK && !done.changed.empty())
    return absl::UnavailableError(sqlite3_errmsg(db.get()));
  for (const std::string& table : done.changed) {
    sql::SqliteQuery check(db.get(), Text("PRAGMA quick_check(", schema::Quoted(table, '\''), ")"));
    if (check.Next() && check.TextAt(0) != "ok") done.fault = check.TextAt(0);
  }
  return done;
}

absl::StatusOr<bool> HasReplacedCollations(const std::string& path) {
  // Otherwise SQLite would create files beside a database in WAL mode.
  const std::string uri = Text("file://",
                               absl::StrReplaceAll(std::filesystem::absolute(path).string(),
                                                   {{"%", "%25"}, {"?", "%3f"}, {"#", "%23"}}),
                               "?immutable=1");
  ASSIGN_OR_RETURN(const sql::SqliteDatabase db,
                   OpenForCollations(uri, SQLITE_OPEN_READONLY | SQLITE_OPEN_URI));
  return std::ranges::any_of(ObjectsWithCollations(db.get()), [](const sql::Row& object) {
    const std::string text = sql::ToText(object[2]);
    return WithOriginalCollations(text) != text;
  });
}

absl::Status UseOriginalCollations(const std::string& path) {
  ASSIGN_OR_RETURN(const sql::SqliteDatabase db, OpenForCollations(path, SQLITE_OPEN_READWRITE));
  std::set<std::string> changed;
  const int code = ReplaceCollations(db.get(), ObjectsWithCollations(db.get()),
                                     WithOriginalCollations, &changed);
  if (code == SQLITE_OK) return absl::OkStatus();
  if (code != SQLITE_CONSTRAINT) return absl::UnavailableError(sqlite3_errmsg(db.get()));
  return absl::FailedPreconditionError(Text(
      sqlite3_errmsg(db.get()),
      ". The file has keys that differ only in letter case or accents: change or delete them"));
}

}  // namespace sextant::backup

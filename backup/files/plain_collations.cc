// See plain_collations.h.
#include "backup/files/plain_collations.h"

#include <sqlite3.h>

#include <string_view>
#include <vector>

#include "common/base/text.h"
#include "sql/collation/names.h"
#include "sql/schema/sql_reader.h"
#include "sql/sqlite/newer_functions.h"
#include "sql/sqlite/sqlite_query.h"
#include "sql/text/lexer.h"

namespace sextant::backup {
namespace {

std::string WithPlainCollation(std::string_view definition, std::string_view collation) {
  std::string text;
  sql::Lexer lexer(definition);
  bool is_collation = false;
  for (sql::Token token = lexer.NextRaw(); token.kind != sql::Token::kEnd;
       token = lexer.NextRaw()) {
    const bool is_replaced =
        is_collation && sql::IsUnicode(sql::CollationOfSqlite(token.Unquoted().text));
    text += is_replaced ? Text(" ", collation, " ") : std::string(token.text);
    if (!token.IsBlank()) is_collation = token.Is("COLLATE");
  }
  return text;
}

// Returns SQLite's code. `objects`: the rowid, table and text of each.
int ReplaceCollations(sqlite3* db, const std::vector<sql::Row>& objects, PlainCollations* done) {
  int code = SQLITE_OK;
  const auto run = [&](const std::string& text, const sql::Row& parameters = {}) {
    if (code == SQLITE_OK) code = sql::SqliteQuery(db, text, parameters).Finish();
  };
  run("BEGIN");
  run("PRAGMA writable_schema = ON");
  for (const sql::Row& object : objects) {
    const std::string text = WithPlainCollation(sql::ToText(object[2]), done->collation);
    if (text == sql::ToText(object[2])) continue;
    run("UPDATE sqlite_schema SET sql = ? WHERE rowid = ?", {text, object[0]});
    done->changed.insert(sql::ToText(object[1]));
  }
  run("PRAGMA writable_schema = RESET");
  for (const std::string& table : done->changed) {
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

absl::StatusOr<PlainCollations> UsePlainCollations(const std::string& path) {
  sql::SqliteDatabase db;
  if (const int code = sql::OpenSqlite(path, SQLITE_OPEN_READWRITE, &db, "unix");
      code != SQLITE_OK) {
    return absl::UnavailableError(Text(path, ": ", sqlite3_errstr(code)));
  }
  sql::DefineNewerFunctions(db.get());
  std::vector<sql::Row> objects;
  sql::SqliteQuery(db.get(),
                   "SELECT rowid, tbl_name, sql FROM sqlite_schema WHERE sql LIKE '%sextant%'")
      .Finish(&objects);
  PlainCollations done{.collation = "NOCASE"};
  int code = ReplaceCollations(db.get(), objects, &done);
  if (code == SQLITE_CONSTRAINT) {  // NOCASE finds keys equal that differ only behind a zero byte
    sql::SqliteQuery(db.get(), "ROLLBACK").Finish();
    done.collation = "BINARY";
    code = ReplaceCollations(db.get(), objects, &done);
  }
  if (code != SQLITE_OK && !done.changed.empty())
    return absl::UnavailableError(sqlite3_errmsg(db.get()));
  for (const std::string& table : done.changed) {
    sql::SqliteQuery check(db.get(), Text("PRAGMA quick_check(", schema::Quoted(table, '\''), ")"));
    if (check.Next() && check.TextAt(0) != "ok") done.fault = check.TextAt(0);
  }
  return done;
}

}  // namespace sextant::backup

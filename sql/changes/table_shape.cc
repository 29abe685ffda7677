// See table_shape.h.
#include "sql/changes/table_shape.h"

#include <sqlite3.h>

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_replace.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::changes {
namespace {

using Rows = std::vector<sql::Row>;

std::string Literal(const std::string& text) {
  return Text("'", absl::StrReplaceAll(text, {{"'", "''"}}), "'");
}

std::string TextOf(const sql::Value& value) {
  const std::string* const text = std::get_if<std::string>(&value);
  return text != nullptr ? *text : "";
}

sql::Value ValueAt(sqlite3_stmt* statement, int column) {
  const int type = sqlite3_column_type(statement, column);
  if (type == SQLITE_NULL) return {};
  if (type == SQLITE_INTEGER) return int64_t{sqlite3_column_int64(statement, column)};
  if (type == SQLITE_FLOAT) return sqlite3_column_double(statement, column);
  const auto* const data = static_cast<const char*>(sqlite3_column_blob(statement, column));
  std::string bytes(data, data + sqlite3_column_bytes(statement, column));
  return type == SQLITE_TEXT ? sql::Value(std::move(bytes)) : sql::Blob{std::move(bytes)};
}

// A private database in memory.
class Scratch {
 public:
  // Runs one statement. DATA_LOSS: SQLite does not accept it.
  absl::StatusOr<Rows> Run(const std::string& text) {
    if (db_ == nullptr) {
      sqlite3* db = nullptr;
      sqlite3_open(":memory:", &db);
      db_.reset(db);
    }
    sqlite3_stmt* statement = nullptr;
    int code = sqlite3_prepare_v2(db_.get(), text.c_str(), -1, &statement, nullptr);
    Rows rows;
    while ((code == SQLITE_OK || code == SQLITE_ROW) &&
           (code = sqlite3_step(statement)) == SQLITE_ROW) {
      sql::Row& row = rows.emplace_back();
      for (int i = 0; i < sqlite3_column_count(statement); ++i) {
        row.push_back(ValueAt(statement, i));
      }
    }
    sqlite3_finalize(statement);
    if (code == SQLITE_DONE) return rows;
    const bool is_refused = code == SQLITE_ERROR || code == SQLITE_CORRUPT;
    return absl::Status(
        is_refused ? absl::StatusCode::kDataLoss : absl::StatusCode::kResourceExhausted,
        sqlite3_errmsg(db_.get()));
  }
  absl::Status RunAll(const std::vector<std::string>& texts) {
    for (const std::string& text : texts) RETURN_IF_ERROR(Run(text).status());
    return absl::OkStatus();
  }

 private:
  std::unique_ptr<sqlite3, decltype(&sqlite3_close)> db_{nullptr, &sqlite3_close};
};

// https://www.sqlite.org/datatype3.html, section 3.1.
Affinity AffinityOf(const std::string& declared, bool is_strict) {
  const std::string type = absl::AsciiStrToUpper(declared);
  const auto has = [&type](const char* part) { return absl::StrContains(type, part); };
  if (has("INT")) return Affinity::kInteger;
  if (has("CHAR") || has("CLOB") || has("TEXT")) return Affinity::kText;
  if (has("BLOB") || type.empty() || (is_strict && type == "ANY")) return Affinity::kBlob;
  return has("REAL") || has("FLOA") || has("DOUB") ? Affinity::kReal : Affinity::kNumeric;
}

// Adds such a column to a table with a row, and reads it. That fails unless the default is
// constant. SQLite reports a default without its parentheses, and a bare word must not get any.
absl::StatusOr<sql::Value> FillOf(Affinity affinity, const std::string& expression) {
  constexpr const char* kTypes[] = {"BLOB", "TEXT", "NUMERIC", "INTEGER", "REAL"};
  Scratch scratch;
  RETURN_IF_ERROR(scratch.RunAll({"CREATE TABLE t(a)", "INSERT INTO t VALUES(0)"}));
  for (const std::string& form : {Text("(", expression, "\n)"), expression}) {
    const absl::Status added = scratch.RunAll(
        {Text("ALTER TABLE t ADD b ", kTypes[static_cast<int>(affinity)], " DEFAULT ", form)});
    if (absl::IsDataLoss(added)) continue;
    RETURN_IF_ERROR(added);
    ASSIGN_OR_RETURN(const Rows rows, scratch.Run("SELECT b FROM t"));
    return rows[0][0];
  }
  return sql::Value();
}

void AddRowidAsKey(TableShape* shape) {
  std::string name = "_rowid_";
  const auto is_taken = [&name](const Column& c) { return absl::EqualsIgnoreCase(c.name, name); };
  while (std::any_of(shape->columns.begin(), shape->columns.end(), is_taken)) name += "_";
  shape->columns.insert(shape->columns.begin(), {name, "INTEGER", Affinity::kInteger, true, {}});
  for (size_t& column : shape->fields) ++column;
  shape->key = {0};
  shape->rowid_column = 0;
  shape->has_added_key = true;
}

absl::Status ReadKeyOrder(Scratch& scratch, const std::map<int64_t, size_t>& by_id,
                          TableShape* shape) {
  using Collation = SortColumn::Collation;
  ASSIGN_OR_RETURN(const Rows fields,
                   scratch.Run(Text("PRAGMA main.index_xinfo(", Literal(shape->key_index), ")")));
  for (const sql::Row& info : fields) {
    const auto column = by_id.find(std::get<int64_t>(info[1]));
    if (std::get<int64_t>(info[5]) == 0 || column == by_id.end()) break;
    const std::string collation = absl::AsciiStrToUpper(TextOf(info[4]));
    shape->key_order.push_back({.column = column->second,
                                .collation = collation == "NOCASE"  ? Collation::kNoCase
                                             : collation == "RTRIM" ? Collation::kRightTrim
                                                                    : Collation::kBinary,
                                .is_descending = std::get<int64_t>(info[3]) != 0});
  }
  return absl::OkStatus();
}

absl::Status ReadShape(TableShape* shape) {
  constexpr int64_t kVirtualColumn = 2;
  const std::string name = Literal(shape->name);
  Scratch scratch;
  // SQLite is lenient with a schema that it loads, unlike with a statement that it runs.
  RETURN_IF_ERROR(scratch.RunAll({"CREATE TABLE t(a)", "PRAGMA writable_schema = ON",
                                  Text("UPDATE sqlite_schema SET name = ", name,
                                       ", tbl_name = ", name, ", sql = ", Literal(shape->sql)),
                                  "PRAGMA writable_schema = RESET"}));
  const auto ask = [&](const char* pragma) {
    return scratch.Run(Text("PRAGMA main.", pragma, "(", name, ")"));
  };
  const auto number = [](const sql::Value& value) { return std::get<int64_t>(value); };
  ASSIGN_OR_RETURN(const Rows tables, ask("table_list"));
  if (tables.size() != 1 || TextOf(tables[0][2]) != "table") {
    return absl::DataLossError("it is not an ordinary table");
  }
  shape->is_without_rowid = number(tables[0][4]) != 0;

  ASSIGN_OR_RETURN(const Rows columns, ask("table_xinfo"));
  std::map<int64_t, size_t> by_id;
  std::map<int64_t, size_t> by_key_position;
  for (const sql::Row& info : columns) {
    if (number(info[6]) == kVirtualColumn) continue;
    by_id[number(info[0])] = shape->columns.size();
    if (number(info[5]) > 0) by_key_position[number(info[5])] = shape->columns.size();
    Column column{.name = TextOf(info[1]), .type = TextOf(info[2])};
    column.affinity = AffinityOf(column.type, /*is_strict=*/number(tables[0][5]) != 0);
    column.is_not_null = number(info[3]) != 0;
    if (const std::string expression = TextOf(info[4]); !expression.empty()) {
      ASSIGN_OR_RETURN(column.fill, FillOf(column.affinity, expression));
    }
    shape->columns.push_back(std::move(column));
  }
  if (shape->columns.empty()) return absl::DataLossError("it has no columns");
  for (const auto& [position, column] : by_key_position) shape->key.push_back(column);

  if (shape->is_without_rowid) {
    ASSIGN_OR_RETURN(const Rows fields, ask("index_xinfo"));
    for (const sql::Row& info : fields) shape->fields.push_back(by_id[number(info[1])]);
    shape->key_index = shape->name;
    return ReadKeyOrder(scratch, by_id, shape);
  }
  for (const auto& [id, column] : by_id) shape->fields.push_back(column);
  ASSIGN_OR_RETURN(const Rows indexes, ask("index_list"));
  const auto is_key = [](const sql::Row& index) { return TextOf(index[3]) == "pk"; };
  if (const auto index = std::ranges::find_if(indexes, is_key); index != indexes.end()) {
    shape->key_index = TextOf((*index)[1]);
    return ReadKeyOrder(scratch, by_id, shape);
  }
  if (shape->key.empty()) {
    AddRowidAsKey(shape);
  } else {
    shape->rowid_column = shape->key[0];
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Shape> ShapeOf(const std::string& name, const std::string& sql) {
  TableShape shape{.name = name, .sql = sql};
  if (const absl::Status read = ReadShape(&shape); !read.ok()) {
    return absl::Status(read.code(), Text("cannot read the definition of table ", name, ": ",
                                          View(read.message())));
  }
  return std::make_shared<const TableShape>(std::move(shape));
}

}  // namespace sextant::changes

// See gather.h.
#include "shards/router/gather.h"

#include <algorithm>
#include <bit>
#include <deque>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/str_join.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/base/utf8.h"
#include "shards/router/failure.h"
#include "sql/collation/names.h"
#include "sql/schema/sql_reader.h"
#include "sql/shard/result_parts.h"
#include "sql/shard/slot.h"
#include "sql/sqlite/value_conversion.h"

namespace sextant::shard {
namespace {

// An inner loop asks for each outer row. After so many requests, and after each doubling, its table
// is copied to the router if it has at most kRowsPerRequest rows for each.
constexpr int64_t kFewRequests = 32;
constexpr int64_t kRowsPerRequest = 128;
constexpr size_t kMaxListValues = 10'000;
constexpr int kStepsPerLook = 4000;

struct Term {
  int column = 0;  // as in ScanQuery
  std::string_view op;
  bool is_list = false;   // of IN
  bool is_exact = false;  // only the shard can test it
  bool has_own_collation = false;
};

// One way in which the query reads a table.
struct Loop {
  ScanQuery query;
  std::vector<Term> terms;
  int64_t requests = 0;
  std::unique_ptr<LocalDb> copy;
};

std::string_view OperatorOf(int op) {
  switch (op) {
    case SQLITE_INDEX_CONSTRAINT_EQ:
      return "=";
    case SQLITE_INDEX_CONSTRAINT_GT:
      return ">";
    case SQLITE_INDEX_CONSTRAINT_GE:
      return ">=";
    case SQLITE_INDEX_CONSTRAINT_LT:
      return "<";
    case SQLITE_INDEX_CONSTRAINT_LE:
      return "<=";
    case SQLITE_INDEX_CONSTRAINT_MATCH:
      return "MATCH";
    default:
      return "";
  }
}

// Whether its rowid is the same whatever the shards are. OR and RIGHT JOIN tell rows apart by it,
// or else by the primary key.
bool HasTrueRowid(const Table& table) {
  return !table.rowid.empty() && (!table.is_sharded() || table.rowid_column >= 0);
}

std::string ColumnDefinitions(const Table& table) {
  return absl::StrJoin(table.columns, ", ", [](std::string* out, const Column& column) {
    *out += DefinitionOf(column);
  });
}

// A virtual table is not told the affinity of the other side. If that is numeric, text that looks
// like a number is compared as one. All such text sorts before ':', or before 'A' by Unicode.
void AddCondition(const Term& term, sql::Row values, ScanQuery* query) {
  const std::vector<Column>& columns = query->table->columns;
  const bool is_numeric = term.column == std::ssize(columns) || columns[term.column].is_numeric();
  const auto is_text = [](const sql::Value& value) {
    return std::holds_alternative<std::string>(value);
  };
  const auto is_number = [](const sql::Value& value) {
    return std::holds_alternative<int64_t>(value) || std::holds_alternative<double>(value);
  };
  const std::string name = query->NameOf(term.column);
  // A text that is no UTF-8, such as a bound of LIKE, arrives as a blob.
  const bool is_mended =
      !term.is_list && is_text(values[0]) && !IsUtf8(std::get<std::string>(values[0]));
  std::string test = term.is_list ? Text(name, " IN (", Placeholders(values.size()), ")")
                                  : Text(name, " ", term.op, is_mended ? " ? || ''" : " ?");
  if (!term.is_exact) {
    const bool has_number = std::ranges::any_of(values, is_number);
    if (std::ranges::any_of(values, is_text) && !term.has_own_collation) return;
    if (values.size() > kMaxListValues || (!is_numeric && has_number && term.op != "=")) return;
    if (!is_numeric && (has_number || term.op[0] == '<')) {
      test = sql::IsUnicode(sql::CollationOfSqlite(columns[term.column].collation))
                 ? Text("(", test, " OR ", name, " < 'A')")
                 : Text("(", test, " OR (", name, " >= '' AND ", name, " < ':'))");
    }
  }
  query->conditions += " AND " + test;
  std::ranges::move(values, std::back_inserter(query->values));
}

sql::Row ValuesOfTerm(const Term& term, sqlite3_value* argument) {
  if (!term.is_list) return {sql::ValueOfArgument(argument)};
  sql::Row values;
  sqlite3_value* value = nullptr;
  for (int rc = sqlite3_vtab_in_first(argument, &value); rc == SQLITE_OK && value != nullptr;
       rc = sqlite3_vtab_in_next(argument, &value)) {
    values.push_back(sql::ValueOfArgument(value));
  }
  return values;
}

void KeepOwners(const ShardMap& map, const Table& table, const Term& term, const sql::Row& keys,
                std::vector<ShardNumber>* shards) {
  std::set<ShardNumber> owners;
  for (const sql::Value& key : keys) {
    if (key == sql::Value()) continue;
    const std::optional<Slot> slot = SlotOf(key, table.key_collation);
    // Another collation may find texts of several slots equal.
    if (!slot.has_value() || (std::holds_alternative<std::string>(key) && !term.has_own_collation))
      return;
    owners.insert(map.OwnerOf(*slot));
  }
  std::erase_if(*shards, [&](ShardNumber shard) { return !owners.contains(shard); });
}

}  // namespace

struct Gatherer::Running {
  const GatherContext& context;
  std::deque<Loop> loops;
  absl::Status error;  // that stopped the query

  int Fail(absl::Status why) {
    if (why.ok()) return SQLITE_OK;
    error = std::move(why);
    return SQLITE_ERROR;
  }
};

class RemoteTable : public sqlite3_vtab {
 public:
  RemoteTable(Gatherer* gatherer, const Table* table)
      : sqlite3_vtab{}, gatherer(*gatherer), table(*table) {}

  static int Connect(sqlite3* db, void* gatherer, int /*count*/, const char* const* arguments,
                     sqlite3_vtab** out, char** /*error*/) {
    const Table* const table = static_cast<Gatherer*>(gatherer)->schema_.Find(arguments[2]);
    std::string sql = "CREATE TABLE x(" + ColumnDefinitions(*table);
    const char* before = ", PRIMARY KEY(";
    for (const UniqueKey::Part& part : table->primary_key.parts) {
      if (!HasTrueRowid(*table)) sql += std::exchange(before, ", ") + table->Quoted(part);
    }
    sql += std::string_view(before) == ", " ? ")) WITHOUT ROWID" : ")";
    const int rc = sqlite3_declare_vtab(db, sql.c_str());
    if (rc == SQLITE_OK) *out = new RemoteTable(static_cast<Gatherer*>(gatherer), table);
    return rc;
  }

  int ChooseLoop(sqlite3_index_info* info) const {
    Gatherer::Running& running = *gatherer.running_;
    Loop loop{.query = {.table = &table}};
    for (int column = 0; column < std::ssize(table.columns); ++column) {
      // RIGHT JOIN reads the primary key although colUsed does not name it.
      loop.query.wanted.push_back((info->colUsed >> std::min(column, 63) & 1) != 0 ||
                                  table.primary_key.Has(column));
    }
    double rows = table.is_sharded() ? 1e6 : 1e4;
    for (int i = 0; i < info->nConstraint; ++i) {
      const std::optional<Term> term = TermOf(info, i);
      if (!term.has_value() || (info->aConstraint[i].usable == 0 && !term->is_exact)) continue;
      if (info->aConstraint[i].usable == 0) return SQLITE_CONSTRAINT;
      if (term->is_list) sqlite3_vtab_in(info, i, 1);
      loop.terms.push_back(*term);
      info->aConstraintUsage[i] = {static_cast<int>(loop.terms.size()), term->is_exact};
      const bool is_key = term->column == table.key || table.primary_key.Has(term->column) ||
                          term->column == std::ssize(table.columns);
      rows /= term->op[0] == '<' || term->op[0] == '>' ? 3 : is_key ? 1e4 : 100;
    }
    if (!table.is_virtual() && sqlite3_vtab_distinct(info) == 0) {
      for (int i = 0; i < info->nOrderBy; ++i) {
        loop.query.order.push_back(
            {ColumnOf(info->aOrderBy[i].iColumn), info->aOrderBy[i].desc != 0});
      }
    }
    // Each further page would make the shards sort again.
    loop.query.is_one_page = !loop.query.order.empty() && !running.context.has_limit;
    info->orderByConsumed = loop.query.order.empty() ? 0 : 1;
    info->estimatedRows = static_cast<int64_t>(rows) + 1;
    info->estimatedCost = rows + 100;
    info->idxNum = static_cast<int>(running.loops.size());
    running.loops.push_back(std::move(loop));
    return SQLITE_OK;
  }

  Gatherer& gatherer;
  const Table& table;

 private:
  int ColumnOf(int index) const {
    return index >= 0                ? index
           : table.rowid_column >= 0 ? table.rowid_column
                                     : static_cast<int>(table.columns.size());
  }

  // The collation of an IN is not told truly where the statement names one.
  std::optional<Term> TermOf(sqlite3_index_info* info, int i) const {
    Term term{ColumnOf(info->aConstraint[i].iColumn), OperatorOf(info->aConstraint[i].op)};
    const Column* const column =
        term.column < std::ssize(table.columns) ? &table.columns[term.column] : nullptr;
    term.is_exact =
        table.is_virtual() &&
        (term.op == "MATCH" || (column != nullptr && column->is_hidden && term.op == "="));
    if (term.op.empty() || (term.op == "MATCH" && !term.is_exact)) return std::nullopt;
    term.is_list = !term.is_exact && sqlite3_vtab_in(info, i, -1) != 0;
    term.has_own_collation =
        column == nullptr ||
        (schema::IsSameName(sqlite3_vtab_collation(info, i), column->collation) &&
         !(term.is_list && gatherer.running_->context.has_collate));
    return term;
  }
};

class RemoteCursor : public sqlite3_vtab_cursor {
 public:
  explicit RemoteCursor(const RemoteTable& remote)
      : sqlite3_vtab_cursor{},
        schema_(remote.gatherer.schema_),
        running_(*remote.gatherer.running_),
        table_(remote.table) {}
  static RemoteCursor& Of(sqlite3_vtab_cursor* cursor) {
    return *static_cast<RemoteCursor*>(cursor);
  }

  int Filter(int loop, sqlite3_value** arguments) {
    const int rc = running_.Fail(Begin(running_.loops[loop], arguments));
    return rc == SQLITE_OK ? Next() : rc;
  }
  int Next() { return running_.Fail(Advance()); }
  const sql::Row* row() const { return row_; }  // null: at the end

 private:
  std::vector<ShardNumber> AllShards() const {
    if (!table_.is_sharded()) return {running_.context.any_shard()};
    return schema_.map.numbers();
  }

  absl::Status Begin(Loop& loop, sqlite3_value** arguments) {
    ScanQuery query = loop.query;
    std::vector<ShardNumber> shards = AllShards();
    for (size_t i = 0; i < loop.terms.size(); ++i) {
      const Term& term = loop.terms[i];
      sql::Row values = ValuesOfTerm(term, arguments[i]);
      if (term.column == table_.key && term.op == "=")
        KeepOwners(schema_.map, table_, term, values, &shards);
      AddCondition(term, std::move(values), &query);
    }
    ++loop.requests;
    if (loop.copy == nullptr && !table_.is_virtual() && loop.requests >= kFewRequests &&
        std::has_single_bit(static_cast<uint64_t>(loop.requests))) {
      RETURN_IF_ERROR(CopyIfSmall(loop));
    }
    scan_.reset();
    copy_ = loop.copy.get();
    if (copy_ == nullptr) {
      scan_.emplace(schema_, std::move(query), shards);
      return absl::OkStatus();
    }
    const std::string sql =
        query.SelectSql() + (query.order.empty() ? "" : " ORDER BY " + query.OrderSql() + "NULL");
    if (local_ == nullptr || sqlite3_db_handle(local_.get()) != copy_->db() ||
        sqlite3_sql(local_.get()) != sql) {
      ASSIGN_OR_RETURN(local_, copy_->Prepare(sql));
    }
    return copy_->Bind(local_.get(), query.values);
  }

  absl::Status Advance() {
    if (scan_.has_value()) {
      ASSIGN_OR_RETURN(row_, scan_->Next(running_.context.fetch));
      return absl::OkStatus();
    }
    ASSIGN_OR_RETURN(const bool has_row, copy_->Step(local_.get(), &local_row_));
    row_ = has_row ? &local_row_ : nullptr;
    return absl::OkStatus();
  }

  absl::Status CopyIfSmall(Loop& loop) {
    const int64_t most = loop.requests * kRowsPerRequest;
    std::vector<Call> calls;
    for (const ShardNumber shard : AllShards()) {
      const std::string sql =
          Text("SELECT count(*) FROM (SELECT 1 FROM ", table_.Path(), " LIMIT ?)");
      calls.push_back({shard, {{.sql = sql, .parameters = {most + 1}}}});
    }
    ASSIGN_OR_RETURN(const Answers counts, running_.context.fetch.run(std::move(calls)));
    int64_t rows = 0;
    for (const auto& results : counts) rows += std::get<int64_t>(results[0].rows[0][0]);
    if (rows > most) return absl::OkStatus();
    ASSIGN_OR_RETURN(std::unique_ptr<LocalDb> copy, LocalDb::Open());
    RETURN_IF_ERROR(Fill(loop, *copy));
    std::string indexed;
    for (const Term& term : loop.terms) {
      if (term.column == std::ssize(table_.columns)) continue;
      const std::string name = table_.Quoted(term.column);
      indexed = indexed.empty()  ? name
                : term.op == "=" ? Text(name, ", ", indexed)
                                 : Text(indexed, ", ", name);
    }
    if (!indexed.empty()) {
      RETURN_IF_ERROR(copy->Run(
          Text("CREATE INDEX `#terms` ON ", schema::Quoted(table_.name), "(", indexed, ")")));
    }
    loop.copy = std::move(copy);
    return absl::OkStatus();
  }

  absl::Status Fill(const Loop& loop, LocalDb& copy) {
    RETURN_IF_ERROR(
        copy.Run(Text("CREATE TABLE ", table_.Path(), "(", ColumnDefinitions(table_), ")")));
    RETURN_IF_ERROR(copy.Run("BEGIN"));
    const size_t count = table_.columns.size() + (HasTrueRowid(table_) ? 1 : 0);
    std::string names;
    for (size_t i = 0; i < count; ++i)
      names += Text(i > 0 ? ", " : "", loop.query.NameOf(static_cast<int>(i)));
    ASSIGN_OR_RETURN(const LocalDb::Prepared insert,
                     copy.Prepare(Text("INSERT INTO ", table_.Path(), "(", names, ") VALUES(",
                                       Placeholders(count), ")")));
    for (Scan all(schema_, {&table_, loop.query.wanted}, AllShards());;) {
      ASSIGN_OR_RETURN(const sql::Row* const row, all.Next(running_.context.fetch));
      if (row == nullptr) return copy.Run("COMMIT");
      RETURN_IF_ERROR(copy.Bind(insert.get(), std::span(*row).first(count)));
      RETURN_IF_ERROR(copy.Step(insert.get()).status());
    }
  }

  const Schema& schema_;
  Gatherer::Running& running_;
  const Table& table_;
  std::optional<Scan> scan_;  // or else the rows come from the copy
  LocalDb* copy_ = nullptr;
  LocalDb::Prepared local_;
  sql::Row local_row_;
  const sql::Row* row_ = nullptr;
};

namespace {

int DeleteRemoteTable(sqlite3_vtab* table) {
  delete static_cast<RemoteTable*>(table);
  return SQLITE_OK;
}

// With an xCreate of its own, the module's name is no table.
constexpr sqlite3_module kRemoteModule = {
    .xCreate =
        [](sqlite3* db, void* gatherer, int count, const char* const* arguments, sqlite3_vtab** out,
           char** error) {
          return RemoteTable::Connect(db, gatherer, count, arguments, out, error);
        },
    .xConnect = RemoteTable::Connect,
    .xBestIndex =
        [](sqlite3_vtab* table, sqlite3_index_info* info) {
          return static_cast<RemoteTable*>(table)->ChooseLoop(info);
        },
    .xDisconnect = DeleteRemoteTable,
    .xDestroy = DeleteRemoteTable,
    .xOpen =
        [](sqlite3_vtab* table, sqlite3_vtab_cursor** cursor) {
          *cursor = new RemoteCursor(*static_cast<RemoteTable*>(table));
          return SQLITE_OK;
        },
    .xClose =
        [](sqlite3_vtab_cursor* cursor) {
          delete &RemoteCursor::Of(cursor);
          return SQLITE_OK;
        },
    .xFilter =
        [](sqlite3_vtab_cursor* cursor, int loop, const char*, int, sqlite3_value** arguments) {
          return RemoteCursor::Of(cursor).Filter(loop, arguments);
        },
    .xNext = [](sqlite3_vtab_cursor* cursor) { return RemoteCursor::Of(cursor).Next(); },
    .xEof =
        [](sqlite3_vtab_cursor* cursor) {
          return RemoteCursor::Of(cursor).row() == nullptr ? 1 : 0;
        },
    .xColumn =
        [](sqlite3_vtab_cursor* cursor, sqlite3_context* context, int column) {
          const sql::Row* const row = RemoteCursor::Of(cursor).row();
          if (row != nullptr) sql::SetFunctionResult(context, (*row)[column]);
          return SQLITE_OK;
        },
    .xRowid =
        [](sqlite3_vtab_cursor* cursor, sqlite3_int64* rowid) {
          const sql::Row* const row = RemoteCursor::Of(cursor).row();
          const auto* const id = row != nullptr ? std::get_if<int64_t>(&row->back()) : nullptr;
          *rowid = id != nullptr ? *id : 0;
          return SQLITE_OK;
        },
};

}  // namespace

Gatherer::Gatherer(const Schema& schema) : schema_(schema) {}

absl::StatusOr<std::unique_ptr<Gatherer>> Gatherer::Open(const Schema& schema) {
  std::unique_ptr<Gatherer> gatherer(new Gatherer(schema));
  ASSIGN_OR_RETURN(gatherer->db_, LocalDb::Open());
  LocalDb& db = *gatherer->db_;
  sqlite3_create_module(db.db(), "sextant_remote", &kRemoteModule, gatherer.get());
  RETURN_IF_ERROR(db.Run("BEGIN"));
  for (const auto& [name, table] : schema.tables) {
    RETURN_IF_ERROR(db.Run(Text("CREATE VIRTUAL TABLE ", table.Path(), " USING sextant_remote")));
  }
  for (const SchemaObject& object : schema.objects) {
    if (object.type == "view") RETURN_IF_ERROR(db.Run(object.sql));
  }
  RETURN_IF_ERROR(db.Run("COMMIT"));
  return gatherer;
}

absl::StatusOr<sql::StatementResult> Gatherer::Run(const sql::Statement& query,
                                                   const GatherContext& context) {
  Running running{context};
  running_ = &running;
  const auto look = [](void* state) {
    Running& now = *static_cast<Running*>(state);
    return now.Fail(sql::HeapBudget().HasRoom(0) ? now.context.why_stopped() : sql::HeapUsedUp());
  };
  sqlite3_progress_handler(db_->db(), kStepsPerLook, look, &running);
  db_->session() = *context.session;
  absl::StatusOr<sql::StatementResult> result = Collect(query);
  *context.session = db_->session();
  sqlite3_progress_handler(db_->db(), 0, nullptr, nullptr);
  running_ = nullptr;
  RETURN_IF_ERROR(running.error);
  return result;
}

absl::StatusOr<sql::StatementResult> Gatherer::Collect(const sql::Statement& query) {
  absl::StatusOr<LocalDb::Prepared> prepared = db_->Prepare(query.sql);
  if (!prepared.ok())
    return Cannot("run this query over several shards", View(prepared.status().message()));
  sqlite3_stmt* const stmt = prepared->get();
  RETURN_IF_ERROR(db_->Bind(stmt, query.parameters));
  sql::StatementResult result;
  for (int i = 0; i < sqlite3_column_count(stmt); ++i) {
    const char* const name = sqlite3_column_name(stmt, i);
    result.columns.push_back({name != nullptr ? name : ""});
  }
  const GatherContext& context = running_->context;
  for (size_t bytes = 0;;) {
    sql::Row row;
    ASSIGN_OR_RETURN(const bool has_row, db_->Step(stmt, &row));
    if (!has_row) return result;
    if (context.sink == nullptr) {
      RETURN_IF_ERROR(context.memory->Grow(BytesOf(row)));
    } else if (result.rows.size() == kRowsOfPart || bytes >= kBytesOfPart) {
      RETURN_IF_ERROR(context.sink(TakePart(&result)));
      bytes = 0;
    }
    bytes += BytesOf(row);
    result.rows.push_back(std::move(row));
  }
}

}  // namespace sextant::shard

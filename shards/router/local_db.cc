// See local_db.h.
#include "shards/router/local_db.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "shards/router/failure.h"
#include "sql/request/value_bytes.h"
#include "sql/schema/mysql_form.h"
#include "sql/shard/guard.h"
#include "sql/sqlite/column_functions.h"
#include "sql/sqlite/explain.h"
#include "sql/sqlite/newer_functions.h"
#include "sql/sqlite/optimizer_faults.h"
#include "sql/sqlite/temp_file.h"
#include "sql/sqlite/value_conversion.h"
#include "sql/text/statement_text.h"

namespace sextant::shard {
namespace {

constexpr int kMaxValueBytes = 64 << 20;
// Seek-scans and Bloom filters, in SQLite's numbers. The prover follows neither.
constexpr uint32_t kUnfollowedOptimizations = 0x20000 | 0x80000;

// Those of a shard, but for dbstat.
const char* local_modules[] = {"fts3",      "fts3tokenize", "fts4",      "fts4aux",
                               "fts5",      "fts5vocab",    "geopoly",   "json_each",
                               "json_tree", "rtree",        "rtree_i32", nullptr};

std::string LowerOrEmpty(const char* text) { return text != nullptr ? schema::Lower(text) : ""; }

SessionValues& SessionOf(sqlite3_context* context) {
  return *static_cast<SessionValues*>(sqlite3_user_data(context));
}

}  // namespace

const char* Uses::Calls(std::initializer_list<const char*> names) const {
  for (const char* name : names) {
    if (functions.contains(name)) return name;
  }
  return nullptr;
}

bool Uses::has_chance() const {
  return std::ranges::any_of(functions, [](const std::string& name) {
    return name.find("rand") != std::string::npos || name.find("uuid") != std::string::npos;
  });
}

absl::StatusOr<std::unique_ptr<LocalDb>> LocalDb::Open() {
  std::unique_ptr<LocalDb> local(new LocalDb);
  constexpr int kFlags =
      SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_EXRESCODE;
  if (sqlite3_open_v2("", &local->db_, kFlags, sql::PlainFileVfs()) != SQLITE_OK)
    return local->LastError();
  sqlite3* const db = local->db_;
  sqlite3_drop_modules(db, local_modules);
  sqlite3_db_config(db, SQLITE_DBCONFIG_ENABLE_LOAD_EXTENSION, 0, nullptr);
  sqlite3_limit(db, SQLITE_LIMIT_LENGTH, kMaxValueBytes);
  sqlite3_limit(db, SQLITE_LIMIT_EXPR_DEPTH, 1000);
  sqlite3_limit(db, SQLITE_LIMIT_WORKER_THREADS, 0);
  sqlite3_set_authorizer(db, Authorize, local.get());
  local->DefineFunctions();
  RETURN_IF_ERROR(local->Run("PRAGMA journal_mode = MEMORY"));
  return local;
}

void LocalDb::DefineFunctions() {
  sql::DefineNewerFunctions(db_);
  sql::DefineRandomFunctions(db_);
  sql::DefineAskLock(db_, &lock_question_);
  using Function = void (*)(sqlite3_context*, int, sqlite3_value**);
  const auto define = [this](const char* name, int count, Function function) {
    sqlite3_create_function(db_, name, count, SQLITE_UTF8, &session_, function, nullptr, nullptr);
  };
  define("last_insert_rowid", 0, [](sqlite3_context* context, int, sqlite3_value**) {
    sqlite3_result_int64(context, SessionOf(context).last_insert_rowid);
  });
  define("changes", 0, [](sqlite3_context* context, int, sqlite3_value**) {
    sqlite3_result_int64(context, SessionOf(context).changes);
  });
  // On a shard, these two also note their argument.
  const Function identity = [](sqlite3_context* context, int, sqlite3_value** values) {
    sqlite3_result_value(context, values[0]);
  };
  define("mysql_given_id", 1, identity);
  define("mysql_key", 2, identity);
  define("mysql_last_insert_id", 1, [](sqlite3_context* context, int, sqlite3_value** values) {
    const int64_t id = sqlite3_value_int64(values[0]);
    SessionOf(context).mysql_last_insert_id = id;
    if (sqlite3_value_type(values[0]) != SQLITE_NULL) sqlite3_result_int64(context, id);
  });
  define("mysql_default_collation", 0, [](sqlite3_context* context, int, sqlite3_value**) {
    const schema::Database empty{.has_mysql_semantics = SessionOf(context).has_mysql_semantics};
    sql::SetFunctionResult(context, std::string(schema::CollationOf(empty, {})));
  });
}

int LocalDb::Authorize(void* self, int action, const char* a, const char* b,
                       const char* /*database*/, const char* within) {
  Uses* const uses = static_cast<LocalDb*>(self)->uses_;
  if (action == SQLITE_FUNCTION) {
    std::string name = LowerOrEmpty(b);
    if (name == "load_extension" || name == "fts3_tokenizer") return SQLITE_DENY;
    if (uses != nullptr) uses->functions.insert(std::move(name));
  }
  const bool is_access = action == SQLITE_READ || action == SQLITE_INSERT ||
                         action == SQLITE_UPDATE || action == SQLITE_DELETE;
  if (is_access && uses != nullptr) {
    uses->accesses.push_back({action, LowerOrEmpty(a), LowerOrEmpty(b), LowerOrEmpty(within)});
  }
  return action == SQLITE_ATTACH ? SQLITE_DENY : SQLITE_OK;
}

absl::Status LocalDb::LastError() const {
  const int code = sqlite3_extended_errcode(db_);
  RETURN_IF_ERROR(sql::LackOfTemp(code));
  sql::Error error = sql::ToError(SqliteFailure(code, sqlite3_errmsg(db_)));
  if (error.mysql_number == sql::LockQuestion::kErrorNumber) error.lock_question = lock_question_;
  return sql::ToStatus(error);
}

absl::StatusOr<LocalDb::Prepared> LocalDb::Prepare(const std::string& sql, Uses* uses) {
  if (sql::IsNestedTooDeeply(sql)) return SqliteFailure(SQLITE_ERROR, "parser stack overflow");
  const uint32_t disabled = sql::FaultyOptimizationsFor(sql) | kUnfollowedOptimizations;
  if (std::exchange(disabled_optimizations_, disabled) != disabled) {
    sqlite3_test_control(SQLITE_TESTCTRL_OPTIMIZATIONS, db_, disabled);
  }
  sqlite3_stmt* stmt = nullptr;
  const char* tail = nullptr;
  uses_ = uses;
  const int rc = sqlite3_prepare_v2(db_, sql.c_str(), -1, &stmt, &tail);
  uses_ = nullptr;
  Prepared prepared(stmt);
  if (rc != SQLITE_OK) return LastError();
  if (stmt == nullptr || !sql::IsBlankSql(std::string_view(sql).substr(tail - sql.data()))) {
    return absl::InvalidArgumentError(
        "more than one statement in a text: send them one by one, or set script");
  }
  return prepared;
}

absl::Status LocalDb::Bind(sqlite3_stmt* stmt, std::span<const sql::Value> values) {
  sqlite3_reset(stmt);
  for (int i = 0; i < std::ssize(values); ++i) {
    if (sql::BindCopy(stmt, i + 1, values[i]) != SQLITE_OK) return LastError();
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> LocalDb::Step(sqlite3_stmt* stmt, sql::Row* row) {
  const int rc = sqlite3_step(stmt);
  if (rc == SQLITE_DONE) return false;
  if (rc != SQLITE_ROW) return LastError();
  if (row != nullptr) *row = sql::CopyOfRow(stmt);
  return true;
}

absl::StatusOr<std::vector<sql::Row>> LocalDb::Query(const std::string& sql,
                                                     const sql::Row& values) {
  ASSIGN_OR_RETURN(const Prepared stmt, Prepare(sql));
  RETURN_IF_ERROR(Bind(stmt.get(), values));
  for (std::vector<sql::Row> rows;;) {
    sql::Row row;
    ASSIGN_OR_RETURN(const bool has_row, Step(stmt.get(), &row));
    if (!has_row) return rows;
    rows.push_back(std::move(row));
  }
}

absl::Status LocalDb::Insert(const std::string& insert, const std::vector<sql::Row>& rows) {
  ASSIGN_OR_RETURN(const Prepared stmt, Prepare(insert));
  RETURN_IF_ERROR(Run("SAVEPOINT many"));
  absl::Status status;
  for (size_t i = 0; status.ok() && i < rows.size(); ++i) {
    status = Bind(stmt.get(), rows[i]);
    if (status.ok()) status = Step(stmt.get()).status();
  }
  status.Update(Run("RELEASE many"));
  return status;
}

absl::StatusOr<std::vector<Program>> LocalDb::List(const std::string& sql, Uses* uses) {
  ASSIGN_OR_RETURN(const Prepared prepared, Prepare("EXPLAIN " + sql, uses));
  sqlite3_stmt* const stmt = prepared.get();
  for (std::vector<Program> programs;;) {
    ASSIGN_OR_RETURN(const bool has_row, Step(stmt));
    if (!has_row) return programs;
    Instruction instruction = sql::ReadInstruction(stmt);
    if (instruction.address == 0) programs.emplace_back();
    programs.back().push_back(std::move(instruction));
  }
}

std::string Placeholders(size_t count) {
  std::string text;
  for (size_t i = 0; i < count; ++i) text += i == 0 ? "?" : ", ?";
  return text;
}

size_t BytesOf(const sql::Row& row) { return sizeof(sql::Row) + sql::HeapBytesOf(row); }

size_t BytesOfRows(const std::vector<sql::Row>& rows) {
  size_t bytes = 0;
  for (const sql::Row& row : rows) bytes += BytesOf(row);
  return bytes;
}

}  // namespace sextant::shard

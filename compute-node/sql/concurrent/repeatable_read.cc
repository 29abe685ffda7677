// See repeatable_read.h.
#include "compute-node/sql/concurrent/repeatable_read.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "compute-node/sql/concurrent/transaction_record.h"
#include "compute-node/sql/guards/table_references.h"
#include "compute-node/sql/own_query.h"
#include "compute-node/sql/reply.h"
#include "compute-node/sql/request_context.h"
#include "compute-node/sql/scout/lookahead_scope.h"
#include "compute-node/transactions/insert_rewrite.h"

namespace sextant::sql {
namespace {

// A copied row has had its effects in the transaction's own connection.
void SetCopies(Connection& connection, bool copies) {
  connection.switches().Replace(copies ? Switches::Wish{false, false} : Switches::Wish());
  connection.volume_file()->SetWritesPrivately(copies);
}

struct CopySql {
  explicit CopySql(const ChangedRow& row) {
    const TableKeys& table = *row.table;
    const std::string name = "main." + QuotedName(table.name);
    const auto& naming = table.primary_columns.empty() ? table.row_columns : table.primary_columns;
    std::string where = " WHERE 1";
    for (size_t i = 0; i < row.name.size(); ++i) where += Text(" AND ", naming[i], " IS ?", i + 1);
    std::string columns, values;
    if (table.description.has_rowid && table.primary_columns.empty()) {
      columns = "," + table.row_columns[0];
      values = ",?";
    }
    for (const ColumnDescription& column : table.description.columns) {
      if (!column.is_plain()) continue;
      columns += "," + QuotedName(column.name);
      values += ",?";
    }
    select = Text("SELECT ", columns.substr(1), " FROM ", name, where);
    remove = Text("DELETE FROM ", name, where);
    // The rowid that a key has now may be another row's in the snapshot, so it keeps its old one.
    takes_name = table.description.has_rowid && !table.primary.empty() && !row.name.empty();
    if (takes_name) {
      columns.insert(0, "," + table.row_columns[0]);
      values.insert(0, Text(",(SELECT ", table.row_columns[0], " FROM ", name, where, ")"));
    }
    insert =
        Text("REPLACE INTO ", name, "(", columns.substr(1), ") VALUES(", values.substr(1), ")");
  }

  std::string select, remove, insert;
  bool takes_name;  // `insert`, before the values
};

}  // namespace

RepeatableRead::RepeatableRead(Session* session, TransactionRecord* record)
    : session_(session),
      record_(record),
      read_point_(session->connection().volume_file()->read_point()),
      schema_version_(session->connection().volume_file()->schema_version()),
      kept_(session->connection().volume_file()->KeepSnapshot()),
      connection_(nullptr, GiveBack{session}) {}

void RepeatableRead::GiveBack::operator()(Connection* connection) const {
  if (connection->in_transaction())
    sqlite3_exec(connection->db(), "ROLLBACK", nullptr, nullptr, nullptr);
  SetCopies(*connection, false);
  connection->SetCancelled(nullptr);
  connection->ReadNewest();
  session->executor().GiveBack(std::unique_ptr<Connection>(connection), ConnectionUse::kCopies);
}

bool RepeatableRead::is_usable() const {
  Connection& own = session_->connection();
  return own.row_watch().changed_rows() != nullptr &&
         own.volume_file()->schema_version() == schema_version_;
}

int RepeatableRead::Begin() {
  int rc = connection_->in_transaction() ? RunOwnQuery(*connection_, "ROLLBACK") : SQLITE_OK;
  if (rc == SQLITE_OK) rc = RunOwnQuery(*connection_, "BEGIN");
  uint32_t version = 0;
  if (rc == SQLITE_OK) rc = PinSnapshot(*connection_, &version);
  is_begun_ = rc == SQLITE_OK;
  listed_ = 0;
  uncopied_.clear();
  return rc;
}

// A view or the function of a PRAGMA can read tables that the query does not name.
int RepeatableRead::CopyOwnRows(const Statement& query, Connection** failed) {
  Connection& own = session_->connection();
  *failed = connection_.get();
  int rc = is_begun_ && connection_->in_transaction() ? SQLITE_OK : Begin();
  const std::vector<ChangedRow>& changed = *own.row_watch().changed_rows();
  for (; listed_ < changed.size(); ++listed_)
    uncopied_[changed[listed_].table->name].push_back(listed_);
  if (uncopied_.empty()) return rc;
  const std::vector<std::string> names = TableReferences(query.sql);
  const bool reads_any =
      !own.HasCurrentFacts() || own.facts().has_views || Mentions(query.sql, "pragma_");
  for (auto& [table, rows] : uncopied_) {
    if (!reads_any && std::ranges::count(names, table) == 0) continue;
    for (const size_t row : std::exchange(rows, {})) {
      if (rc == SQLITE_OK) rc = CopyRow(changed[row], failed);
    }
  }
  is_begun_ = rc == SQLITE_OK;
  return rc;
}

int RepeatableRead::CopyRow(const ChangedRow& row, Connection** failed) {
  const CopySql sql(row);
  std::vector<Row> rows;
  int rc = RunOwnQuery(session_->connection(), sql.select, row.name, &rows);
  if (rc != SQLITE_OK) *failed = &session_->connection();
  if (rc == SQLITE_OK && (rows.empty() || row.name.empty()))
    rc = RunOwnQuery(*connection_, sql.remove, row.name);
  for (size_t i = 0; rc == SQLITE_OK && i < rows.size(); ++i) {
    if (sql.takes_name) rows[i].insert(rows[i].begin(), row.name.begin(), row.name.end());
    rc = RunOwnQuery(*connection_, sql.insert, std::move(rows[i]));
  }
  return rc;
}

Task<bool> RepeatableRead::Run(RequestContext& context, Reply& reply, const Statement& statement) {
  if (connection_ == nullptr) {
    SqlExecutor::Connected connected = co_await session_->Connect(ConnectionUse::kCopies);
    if (!context.Check(connected.status(), /*is_retriable=*/true)) co_return false;
    connection_.reset(connected->release());
    connection_->SetCancelled([session = session_] { return session->ShouldStop(); });
    connection_->file().SetPosition(Lsn(0));
    connection_->file().SetPatience(context.wait_left());
    connection_->statistics().Renew(session_->executor().engine());
    connection_->ReadAt(read_point_);
    SetCopies(*connection_, true);
  }
  connection_->file().SetPatience(context.wait_left());
  connection_->SetWrites(session_->connection().writes());
  Connection* failed = nullptr;
  int rc = CopyOwnRows(statement, &failed);
  PreparedStatement prepared;
  if (rc == SQLITE_OK) rc = connection_->statements().Prepare(statement, &prepared);
  if (rc != SQLITE_OK)
    co_return context.FailWithSqlite(rc, failed == connection_.get() ? failed : nullptr);
  sqlite3_stmt* const stmt = prepared.get();
  bool ok = context.Check(BindParameters(statement, prepared)) &&
            context.Check(connection_->file().BeginStatement(stmt, statement.kind));
  if (!ok) co_return false;
  reply.NoteShowsData();
  reply.results().BeginStatement();
  reply.results().SetNamesTables(true);
  session_->NoteStatement(statement.sql);
  session_->SetRunning(stmt, context.TimeLimit());
  connection_->write_watch().Begin(statement.kind, *statement.mysql);
  RecordedStatement recorded{.statement = record_ != nullptr ? statement : Statement()};
  std::optional<RecordedRun> run;
  if (record_ != nullptr) run.emplace(connection_.get(), &recorded, /*may_skip=*/false);
  const LookaheadScope looks_ahead(*connection_, prepared, &statement);
  const Instant begin = run::Now();
  while (ok && connection_->Step(stmt) == SQLITE_ROW) {
    if (run.has_value()) run->AddRow(stmt);
    reply.results().AddRow(stmt);
    if (reply.IsFull()) ok = co_await reply.Flush(stmt);
  }
  session_->SetRunning(nullptr);
  rc = sqlite3_reset(stmt);
  connection_->write_watch().End();
  const PageCosts pages = connection_->file().TakePageCosts();
  if (StatementWatch* const watch = context.options().watch) {
    const Instant end = run::Now();
    watch->Note(statement.sql, end - begin, end, /*is_read=*/ok && rc == SQLITE_OK, pages);
  }
  if (run.has_value()) {
    if (!ok || rc != SQLITE_OK) recorded.max_rows = run->rows();
    recorded.digest = run->Finish(stmt, SQLITE_OK);
    run.reset();
    if (recorded.max_rows > 0) record_->AddDormant(std::move(recorded));
  }
  if (!ok) co_return false;
  if (rc != SQLITE_OK) co_return context.FailWithSqlite(rc, connection_.get());
  reply.results().EndStatement(stmt, 0, sqlite3_last_insert_rowid(session_->connection().db()));
  reply.results().SetReport(connection_->write_watch().Report());
  co_return true;
}

}  // namespace sextant::sql

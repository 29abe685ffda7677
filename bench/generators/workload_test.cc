// Each workload's statements, run by SQLite itself: they are valid, and change what they say.
#include "bench/generators/workload.h"

#include <gtest/gtest.h>
#include <sqlite3.h>

namespace sextant::cli {
namespace {

class Database {
 public:
  Database() { EXPECT_EQ(sqlite3_open(":memory:", &db_), SQLITE_OK); }
  ~Database() { sqlite3_close(db_); }

  void Run(const std::string& sql) {
    ASSERT_EQ(sqlite3_exec(db_, sql.c_str(), nullptr, nullptr, nullptr), SQLITE_OK)
        << sql << ": " << sqlite3_errmsg(db_);
  }
  void Run(const client::Statement& statement) {
    sqlite3_stmt* stmt = nullptr;
    ASSERT_EQ(sqlite3_prepare_v2(db_, statement.sql.c_str(), -1, &stmt, nullptr), SQLITE_OK)
        << sqlite3_errmsg(db_);
    EXPECT_EQ(sqlite3_bind_parameter_count(stmt), std::ssize(statement.parameters));
    for (int i = 0; i < std::ssize(statement.parameters); ++i) {
      const client::Value& value = statement.parameters[i];
      if (const auto* integer = std::get_if<int64_t>(&value)) {
        sqlite3_bind_int64(stmt, i + 1, *integer);
      } else {
        const auto* blob = std::get_if<client::Blob>(&value);
        ASSERT_NE(blob, nullptr) << statement.sql;
        sqlite3_bind_blob(stmt, i + 1, blob->bytes.data(), static_cast<int>(blob->bytes.size()),
                          SQLITE_TRANSIENT);
      }
    }
    int step = SQLITE_ROW;
    while (step == SQLITE_ROW) step = sqlite3_step(stmt);
    EXPECT_EQ(step, SQLITE_DONE) << statement.sql << ": " << sqlite3_errmsg(db_);
    changes_ += sqlite3_stmt_readonly(stmt) != 0 ? 0 : sqlite3_changes(db_);
    sqlite3_finalize(stmt);
  }
  int64_t Rows() {
    sqlite3_stmt* stmt = nullptr;
    sqlite3_prepare_v2(db_, "SELECT count(*) FROM sextant_bench", -1, &stmt, nullptr);
    sqlite3_step(stmt);
    const int64_t rows = sqlite3_column_int64(stmt, 0);
    sqlite3_finalize(stmt);
    return rows;
  }
  int changes() const { return changes_; }

 private:
  sqlite3* db_ = nullptr;
  int changes_ = 0;
};

struct Expected {
  Workload workload;
  int statements = 1;
  int changes = 0;  // of one transaction
  int new_rows = 0;
};

TEST(Workloads, DoWhatTheySay) {
  constexpr int kTransactions = 20;
  for (const Expected& expected : std::initializer_list<Expected>{
           {Workload::kUpsert, 1, 1, 0},
           {Workload::kRead, 1, 0, 0},
           {Workload::kInsert, 1, 1, 1},
           {Workload::kIndexedUpdate, 1, 1, 0},
           {Workload::kMix, 18, 4, 0},
           {Workload::kBatch, 100, 100, 0},
       }) {
    SCOPED_TRACE(std::string(NameOf(expected.workload)));
    BenchOptions options{.value_bytes = 64, .rows = 6000, .workload = expected.workload, .seed = 7};
    Database database;
    for (const std::string& sql : SetUpStatements(options)) database.Run(sql);
    WorkloadRequests requests(options);
    client::Request request;
    for (int i = 0; i < kTransactions; ++i) {
      request = requests.Next();
      ASSERT_EQ(std::ssize(request.statements), expected.statements);
      for (const client::Statement& statement : request.statements) database.Run(statement);
    }
    EXPECT_EQ(request.is_atomic, expected.statements > 1);
    EXPECT_EQ(database.changes(), kTransactions * expected.changes);
    EXPECT_EQ(database.Rows(), 6000 + kTransactions * expected.new_rows);
  }
}

TEST(Workloads, AreKnownByName) {
  for (const std::string& name : WorkloadNames()) EXPECT_EQ(NameOf(*WorkloadOf(name)), name);
  EXPECT_FALSE(WorkloadOf("delete").ok());
}

}  // namespace
}  // namespace sextant::cli

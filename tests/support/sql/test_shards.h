// Shards in one process, for the tests of the router. Their sessions take turns: at most one has a
// transaction open, and nothing fails by itself.
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/base/check.h"
#include "common/base/text.h"
#include "shards/router/router_session.h"
#include "sql/shard/guard.h"
#include "sql/shard/result_parts.h"
#include "sql/shard/shards.h"
#include "sql/sqlite/newer_functions.h"
#include "sql/sqlite/optimizer_faults.h"
#include "sql/sqlite/value_conversion.h"

namespace sextant::shard {

// One database.
class TestShard {
 public:
  virtual ~TestShard() = default;
  // The request has one statement.
  virtual Reply Run(const sql::Request& request) = 0;
  virtual bool in_transaction() const = 0;

  Reply Run(std::string sql) { return Run(sql::Request{.statements = {{std::move(sql)}}}); }
};

// SQLite in memory, with a guard.
class SqliteShard final : public TestShard {
 public:
  SqliteShard() {
    sqlite3_open(":memory:", &db_);
    sqlite3_extended_result_codes(db_, 1);
    sql::DefineNewerFunctions(db_);
    sql::DefineRandomFunctions(db_);
    guard_.Install(db_);
    const auto hook = [](void* guard, sqlite3*, int operation, const char*, const char* table,
                         sqlite3_int64 before, sqlite3_int64 after) {
      auto* const self = static_cast<Guard*>(guard);
      if (self->is_active()) self->OnRow(operation, table, before, after);
    };
    sqlite3_preupdate_hook(db_, hook, &guard_);
  }
  ~SqliteShard() override { sqlite3_close(db_); }
  SqliteShard(const SqliteShard&) = delete;

  using TestShard::Run;
  Reply Run(const sql::Request& request) override {
    const sql::Statement& statement = request.statements[0];
    sqlite3_stmt* const stmt = Prepare(statement.sql);
    if (stmt == nullptr) return Failure();
    for (size_t i = 0; i < statement.parameters.size(); ++i)
      Bind(stmt, i + 1, statement.parameters[i]);
    for (const auto& [name, value] : statement.named_parameters) {
      Bind(stmt, sqlite3_bind_parameter_index(stmt, name.c_str()), value);
    }
    sql::StatementResult result;
    const int count = sqlite3_column_count(stmt);
    const int64_t total = sqlite3_total_changes64(db_);
    guard_.Begin(statement);
    const sql::RepeatableRun::Scope scope(guard_.is_active() ? guard_.run() : nullptr);
    while (!statement.is_only_described && sqlite3_step(stmt) == SQLITE_ROW) {
      sql::Row& row = result.rows.emplace_back();
      for (int i = 0; i < count; ++i)
        row.push_back(sql::ValueOfArgument(sqlite3_column_value(stmt, i)));
    }
    guard_.End();
    for (int i = 0; i < count; ++i) {
      const char* const type = sqlite3_column_decltype(stmt, i);
      result.columns.push_back({sqlite3_column_name(stmt, i), type != nullptr ? type : ""});
    }
    if (sqlite3_finalize(stmt) != SQLITE_OK) return Failure();
    result.changes = sqlite3_total_changes64(db_) != total ? sqlite3_changes64(db_) : 0;
    result.last_insert_rowid = sqlite3_last_insert_rowid(db_);
    return {{std::move(result)}};
  }
  bool in_transaction() const override { return sqlite3_get_autocommit(db_) == 0; }

  void CopyFrom(const SqliteShard& other) {
    sqlite3_backup* const backup = sqlite3_backup_init(db_, "main", other.db_, "main");
    sqlite3_backup_step(backup, -1);
    SEXTANT_CHECK(sqlite3_backup_finish(backup) == SQLITE_OK);
  }
  sqlite3* db() const { return db_; }

 private:
  // Around the faults of SQLite, as a compute node does.
  sqlite3_stmt* Prepare(const std::string& sql) {
    sqlite3_test_control(SQLITE_TESTCTRL_OPTIMIZATIONS, db_, sql::FaultyOptimizationsFor(sql));
    sqlite3_stmt* stmt = nullptr;
    if (sql::MustFindRowsFirst(sql::Classify(sql).verb, sql))
      sqlite3_prepare_v2(db_, sql::WithLimit(sql).c_str(), -1, &stmt, nullptr);
    if (stmt == nullptr) sqlite3_prepare_v2(db_, sql.c_str(), -1, &stmt, nullptr);
    return stmt;
  }

  static void Bind(sqlite3_stmt* stmt, size_t number, const sql::Value& value) {
    const int index = static_cast<int>(number);
    if (const auto* i = std::get_if<int64_t>(&value)) sqlite3_bind_int64(stmt, index, *i);
    if (const auto* d = std::get_if<double>(&value)) sqlite3_bind_double(stmt, index, *d);
    if (const auto* t = std::get_if<std::string>(&value)) {
      sqlite3_bind_text64(stmt, index, t->data(), t->size(), SQLITE_STATIC, SQLITE_UTF8);
    }
    if (const auto* b = std::get_if<sql::Blob>(&value)) {
      sqlite3_bind_blob64(stmt, index, b->bytes.data(), b->bytes.size(), SQLITE_STATIC);
    }
  }

  Reply Failure() const {
    return {.error = sql::Error{absl::StatusCode::kInvalidArgument, sqlite3_extended_errcode(db_),
                                sqlite3_errmsg(db_)}};
  }

  sqlite3* db_ = nullptr;
  Guard guard_;
};

// It also checks that the router keeps to the interface.
class TestShards final : public Shards {
 public:
  explicit TestShards(std::vector<TestShard*> shards) : shards_(std::move(shards)) {}
  ~TestShards() override { Rollback(); }

  // What has been asked for and answered.
  struct Counts {
    int64_t calls = 0, rows = 0, commits = 0, ahead = 0;
    std::set<ShardNumber> shards;
  };
  Counts TakeCounts() { return std::exchange(counts_, {}); }
  bool is_idle() const { return joined_.empty() && !has_cut_; }

  void BeginRequest(const sql::Request& request) override {
    request_ = {.role = request.role, .manages_users = request.manages_users};
  }
  void UseMap(const ShardMap& map) override { known_shards_ = map.shards.size(); }

  std::vector<Reply> Run(Scope scope, std::vector<Call> calls) override {
    SEXTANT_CHECK(scope != Scope::kAlone || (calls.size() == 1 && is_idle()));
    SEXTANT_CHECK(scope == Scope::kTransaction || joined_.empty());
    has_cut_ |= scope == Scope::kCut;
    std::vector<Reply> replies;
    for (size_t i = 0; i < calls.size(); ++i) {
      SEXTANT_CHECK(calls[i].shard.value() < known_shards_ &&
                    (i == 0 || calls[i - 1].shard < calls[i].shard));
      replies.push_back(RunCall(scope, calls[i]));
      if (calls[i].more != nullptr && !replies.back().error.has_value())
        CutIntoParts(calls[i].more, &replies.back());
    }
    return replies;
  }
  bool SendAhead(Call call) override {
    ++counts_.ahead;
    ahead_ = Run(Scope::kAlone, {std::move(call)})[0];
    return true;
  }
  bool AwaitAhead(absl::Duration) override { return !ahead_.error.has_value() && !ahead_.has_more; }
  Reply ReceiveAhead() override { return std::move(ahead_); }
  void EndCut() override { has_cut_ = false; }

  std::optional<sql::Error> Commit() override {
    ++counts_.commits;
    std::optional<sql::Error> error;
    for (const ShardNumber shard : joined_) {
      if (!error.has_value()) error = shards_[shard.value()]->Run("COMMIT").error;
    }
    Rollback();
    return error;
  }
  void Rollback() override {
    for (const ShardNumber shard : std::exchange(joined_, {}))
      shards_[shard.value()]->Run("ROLLBACK");
    has_cut_ = false;
  }
  void UseSettings(std::vector<sql::Statement> settings) override {
    for (TestShard* shard : shards_) {
      for (const sql::Statement& setting : settings) shard->Run(setting.sql);
    }
  }
  Reply RunLockCall(sql::Statement call) override {
    return shards_[0]->Run({.statements = {std::move(call)}});
  }

 private:
  // A few rows at a time, so that small tests meet parts.
  class Parts final : public MoreRows {
   public:
    explicit Parts(sql::StatementResult whole)
        : rows_(std::move(whole.rows)), rest_(std::move(whole)) {}

    Reply Next() override {
      while (at_ < rows_.size() && rest_.rows.size() < 7) rest_.rows.push_back(rows_[at_++]);
      if (at_ == rows_.size()) return {{std::move(rest_)}};
      return {.results = {TakePart(&rest_)}, .has_more = true};
    }

   private:
    const std::vector<sql::Row> rows_;
    sql::StatementResult rest_;
    size_t at_ = 0;
  };

  static void CutIntoParts(std::unique_ptr<MoreRows>* more, Reply* reply) {
    auto parts = std::make_unique<Parts>(std::move(reply->results.back()));
    Reply first = parts->Next();
    reply->results.back() = std::move(first.results[0]);
    reply->has_more = first.has_more;
    if (first.has_more) *more = std::move(parts);
  }

  Reply RunChecked(Call& call) {
    SEXTANT_CHECK(call.statements.size() == 1);
    Call checked{call.shard, {{kExpectVersion, {call.version}}, std::move(call.statements[0])}};
    if (checked.statements[1].orders != nullptr) checked.statements.push_back({kSelectVerdict});
    Reply reply = RunCall(Scope::kAlone, checked);
    if (reply.error.has_value()) return {.error = std::move(reply.error)};
    return {{std::move(reply.results[1])}};
  }

  Reply RunCall(Scope scope, Call& call) {
    SEXTANT_CHECK(call.version == 0 || scope == Scope::kAlone);
    if (call.version != 0) return RunChecked(call);
    TestShard& shard = *shards_[call.shard.value()];
    ++counts_.calls;
    counts_.shards.insert(call.shard);
    const bool is_own =
        scope == Scope::kCut || (scope == Scope::kAlone && call.statements.size() > 1);
    if (is_own || (scope == Scope::kTransaction && joined_.insert(call.shard).second))
      shard.Run("BEGIN");
    Reply reply;
    for (size_t i = 0; i < call.statements.size() && !reply.error.has_value(); ++i) {
      request_.statements = {std::move(call.statements[i])};
      Reply one = shard.Run(request_);
      reply.error = std::move(one.error);
      if (reply.error.has_value()) break;
      counts_.rows += std::ssize(one.results[0].rows);
      reply.results.push_back(std::move(one.results[0]));
    }
    reply.is_transaction_lost = scope == Scope::kTransaction && !shard.in_transaction();
    if (is_own && scope == Scope::kAlone && !reply.error.has_value())
      reply.error = shard.Run("COMMIT").error;
    if (is_own && shard.in_transaction()) shard.Run("ROLLBACK");
    return reply;
  }

  const std::vector<TestShard*> shards_;
  sql::Request request_;
  size_t known_shards_ = 1;
  std::set<ShardNumber> joined_;
  bool has_cut_ = false;
  Counts counts_;
  Reply ahead_;
};

// "1|a;2|b;", or "error: " and its message.
inline std::string TextOf(const std::vector<sql::StatementResult>& results,
                          const std::optional<sql::Error>& error) {
  if (error.has_value()) return "error: " + error->message;
  std::string text;
  for (const sql::StatementResult& result : results) {
    for (const sql::Row& row : result.rows) {
      for (size_t i = 0; i < row.size(); ++i) text += Text(i > 0 ? "|" : "", sql::ToText(row[i]));
      text += ";";
    }
  }
  return text;
}
inline std::string TextOf(const Reply& reply) { return TextOf(reply.results, reply.error); }
inline std::string TextOf(const sql::Response& response) {
  return TextOf(response.results, response.error);
}

// A client with a router of its own.
class RoutedClient {
 public:
  explicit RoutedClient(std::vector<TestShard*> shards) : shards_(std::move(shards)) {}

  sql::Response Execute(const sql::Request& request) {
    session_.SendAhead(request);
    sql::Response response = session_.Execute(request);
    SEXTANT_CHECK(response.in_transaction || shards_.is_idle());
    return response;
  }
  sql::Response Execute(std::string sql, sql::Row values = {}) {
    return Execute({.statements = {{std::move(sql), std::move(values)}}});
  }
  // As TextOf.
  std::string Ask(std::string sql, sql::Row values = {}) {
    return TextOf(Execute(std::move(sql), std::move(values)));
  }
  std::string Script(std::string sql) {
    return TextOf(Execute({.statements = {{.sql = std::move(sql), .is_script = true}}}));
  }

  TestShards& shards() { return shards_; }
  RouterSession& session() { return session_; }

 private:
  ShardRouter router_;
  TestShards shards_;
  RouterSession session_{&router_, &shards_};
};

// An empty database of so many shards.
template <typename Shard = SqliteShard>
class TestDatabase {
 public:
  explicit TestDatabase(size_t count) : shards_(count) {
    Store(EvenMap(std::vector<VolumeId>(count)));
  }

  void Store(const ShardMap& map) {
    for (TestShard& shard : shards_) {
      for (const std::string& sql : StoreMapSql(map))
        SEXTANT_CHECK(!shard.Run(sql).error.has_value()) << sql;
    }
  }
  Shard& operator[](size_t number) { return shards_[number]; }
  std::vector<TestShard*> all() {
    std::vector<TestShard*> all;
    for (TestShard& shard : shards_) all.push_back(&shard);
    return all;
  }

 private:
  std::vector<Shard> shards_;
};

}  // namespace sextant::shard

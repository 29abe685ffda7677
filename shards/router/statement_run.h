// StatementRun: one try at one statement that neither begins nor ends a transaction.
//
// Thread-safety: none.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "shards/router/key_changes.h"
#include "shards/router/transaction.h"
#include "sql/request/lock_call.h"
#include "sql/session/memory_budget.h"

namespace sextant::shard {

inline constexpr size_t kMaxValuesInStatement = 30'000;
// As the last rowid before a statement, it shows whether the shard has inserted a row.
inline constexpr int64_t kNoRowid = INT64_MIN;

// What outlives a statement.
struct SessionState {
  SessionValues values;
  std::map<std::string, sql::Statement> settings;  // by the name of the PRAGMA
  std::optional<absl::Duration> time_limit;
  bool has_named_locks = false;
  std::function<absl::Status()> why_interrupted;
  RowSink to_client;
};

// PRAGMA [main.]name [= value | (value)]
struct Pragma {
  std::string name;  // in lower case
  std::optional<std::string> value;

  static std::optional<Pragma> Parse(std::string_view sql);
  // Whether only a router knows it.
  bool is_own() const;
};

// The statement behind EXPLAIN SHARDS.
std::optional<std::string_view> ExplainedStatement(std::string_view sql);

class StatementRun {
 public:
  using Result = absl::StatusOr<sql::StatementResult>;

  // All outlive it. The transaction has begun a statement, or BeginAhead has succeeded.
  StatementRun(const sql::Request& request, Transaction* transaction, Shards* shards,
               SessionState* session);

  Result Run(sql::Statement statement);

  // In place of Run, for a statement of one key whose plan is known: as in Transaction.
  bool SendAhead(sql::Statement statement);
  std::optional<Result> ReceiveAhead();

 private:
  // --- statement_run.cc
  Result RunTranslated(sql::Statement statement);
  void UseTranslation(sql::Statement* statement);
  Result InMysqlTerms(Result result) const;
  Result Dispatch(const sql::Statement& statement);
  Result RunPlanned(const sql::Statement& statement);
  Result Follow(const sql::Statement& statement, const Plan& plan, const sql::Row& values);
  absl::StatusOr<std::shared_ptr<const Plan>> PlanOf(const sql::Statement& statement);
  Result Describe(const sql::Statement& statement);
  Result Explain(const sql::Statement& statement, std::string_view explained);
  const Schema& schema() const { return transaction_.catalog()->schema(); }
  // Their owners; all shards for nullopt.
  std::vector<ShardNumber> ShardsOf(const std::optional<std::set<Slot>>& slots) const;
  std::vector<Call> OnAllShards(const std::vector<sql::Statement>& statements) const;

  // --- reads.cc
  // These give `sink` the parts of a large result, and return what is left.
  // With `is_for_client`, the sink is the client's, and the columns are described.
  Result Read(const sql::Statement& statement, const Plan& plan, const sql::Row& values,
              bool is_for_client, RowSink sink = {});
  // A part of `write`, within its transaction. The query may see what `sink` writes.
  absl::StatusOr<std::vector<sql::Row>> ReadForWrite(sql::Statement query,
                                                     const sql::Statement& write,
                                                     const RowSink& sink = {});
  Result ReadRest(sql::StatementResult first, std::unique_ptr<MoreRows>* more, const RowSink& sink);
  // nullopt: the shards have too many groups, or lack a function.
  absl::StatusOr<std::optional<sql::StatementResult>> ReadAggregate(
      const Aggregate& aggregate, const sql::Row& values, const std::vector<ShardNumber>& shards,
      const RowSink& sink);
  Result Gather(Gatherer& gatherer, const sql::Statement& query, const Plan* plan,
                const RowSink& sink = {});
  RowSink ClientSink();
  absl::Status NameColumns(sql::StatementResult* result);
  // The queries for a part of a read lock and see what the read itself does.
  absl::StatusOr<Answers> RunParts(std::vector<Call> calls);
  absl::Status WhyStopped() const;

  // --- writes.cc
  absl::Status CheckMayWrite() const;
  Orders NewOrders(Orders::Mode mode) const;
  Orders OrdersFor(const Table& sharded) const;
  // Of a sharded table.
  absl::StatusOr<Answers> WriteRows(std::vector<Call> calls, Orders orders, const Plan& plan);
  // `table`: that is written, if it is one.
  Result WriteCopies(std::vector<sql::Statement> statements, const Table* table);
  // Runs guarded statements. With `may_be_refused`, the guard's objection spares the transaction.
  absl::StatusOr<Answers> Write(std::vector<Call> calls, Orders orders,
                                bool may_be_refused = false);
  static sql::StatementResult Sum(Answers* answers);

  // --- changes.cc
  Result Change(const sql::Statement& statement, const Plan& plan, const sql::Row& values);
  Result ChangeSelected(const sql::Statement& statement, const Plan& plan, const sql::Row& values);

  // --- inserts.cc
  Result Insert(const sql::Statement& statement, const Plan& plan, const sql::Row& values);
  absl::StatusOr<std::vector<sql::Row>> RowsToInsert(const sql::Statement& statement,
                                                     const Plan& plan, const sql::Row& values,
                                                     const RowSink& sink);
  Result InsertRows(const sql::Statement& statement, const Plan& plan, const sql::Row& values,
                    std::vector<sql::Row> rows);
  Result InsertWithNewId(const sql::Statement& statement, const Plan& plan, const sql::Row& values,
                         sql::Row row);
  // Returns the ids that were drawn.
  absl::StatusOr<std::set<int64_t>> NumberRows(const Plan& plan, std::vector<sql::Row>* rows);
  // Fails if an id of `rows` is that of a row with another key. `highest`: of the stored ids.
  absl::Status CheckGivenIds(const Plan& plan, const std::vector<sql::Row>& rows, int64_t highest);
  static bool DrawsIdForZero(const sql::Statement& statement, const Table& table);
  ShardNumber ShardForNewKey();
  absl::StatusOr<int64_t> HighestId(const Table& table);
  absl::Status RaiseIds(const Table& table, int64_t highest);
  absl::StatusOr<ShardNumber> OwnerOfRow(const Plan& plan, const sql::Row& row);

  // --- copies.cc
  // On any shard, as part of a write.
  absl::StatusOr<bool> HasRows(const Table& table, const std::string& condition = "1");
  // From sharded tables. An empty table may get a key first.
  Result InsertIntoCopied(const sql::Statement& statement, const Plan& plan,
                          const sql::Row& values);
  absl::StatusOr<bool> CanCopyOnShards(const sql::Statement& statement, const Plan& plan);
  Result CopyOnShards(const sql::Statement& statement, const Plan& plan);

  // --- stored_rows.cc
  absl::Status CheckStoredKeys(const Table& table);
  // Fails if two shards have one id, and names their rows. The table has an id beside its key.
  absl::Status CheckStoredIds(const Table& table);

  // --- definitions.cc
  Result Define(const sql::Statement& statement);
  Result DefineTemporary(const sql::Statement& statement, const Tokens& tokens);
  absl::Status CheckDefinition(const sql::Statement& statement, const Tokens& tokens);
  absl::Status CheckAltered(const Schema& before, const Renames& renames);
  // Runs them on all shards, raises the version, and reads the catalog again.
  Result ChangeCatalog(std::vector<sql::Statement> statements);
  absl::Status SetKeys(const Pragma& pragma);
  absl::Status StoreKeys(KeyNames keys);
  absl::Status CheckNewKey(const Table& table);
  Result ChangeUsers(const sql::Statement& statement);

  // --- pragmas.cc
  Result RunPragma(const sql::Statement& statement);
  Result RunLockCall(sql::LockCall call);
  Result RunOwnPragma(const Pragma& pragma);
  Result Configure(const sql::Statement& statement, const Pragma& pragma);
  Result CheckAllShards(const sql::Statement& statement);
  Result Maintain(const sql::Statement& statement);

  const sql::Request& request_;
  Transaction& transaction_;
  Shards& shards_;
  SessionState& session_;
  const Instant began_;
  sql::MemoryReservation memory_;
  // Of the client's statement, for the parts of its reads.
  std::optional<sql::LockingClause> locking_;
  sql::Isolation isolation_ = sql::Isolation::kSerializable;
  std::unique_ptr<MoreRows> more_;  // of a query that was sent ahead
  // The client's query, until a shard has described its columns.
  std::optional<sql::Statement> undescribed_;
  std::vector<sql::Column> described_;
  // Of a statement that was translated.
  sql::MysqlMode original_;  // as it came
  mysql::Translation translation_;
};

}  // namespace sextant::shard

// Transaction: what a session has open on the shards, and the catalog that goes with it.
//
// A shard is asked to check the catalog's version in the snapshot in which it then works.
// Savepoints reach a shard only with its next call.
//
// Thread-safety: none.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "shards/router/router_schema.h"
#include "shards/router/scan.h"
#include "sql/shard/shards.h"
#include "sql/text/statement_text.h"

namespace sextant::shard {

class Transaction {
 public:
  // Both outlive it.
  Transaction(SharedCatalog* shared, Shards* shards) : shared_(*shared), shards_(*shards) {}

  // --- The client's transaction. All but Begin need an open one.
  bool is_open() const { return begin_.has_value(); }
  bool is_read_only() const { return is_open() && begin_->is_read_only; }
  void Begin(sql::Begin begin) { begin_ = begin; }
  absl::Status Commit();
  void Rollback();
  // `name`: in lower case. A savepoint outside a transaction begins one, and its release commits.
  void Savepoint(std::string name);
  absl::Status Release(const std::string& name);
  absl::Status RollBackTo(const std::string& name);
  // Every shard runs it before its next statement in this transaction.
  void SetUntilEnd(std::string sql) { own_settings_.push_back(std::move(sql)); }

  // The commit fails if a table with such a name, in lower case, still exists.
  std::set<std::string>& temporary_tables() { return temporary_tables_; }

  // --- One statement
  absl::Status BeginStatement();
  // Commits or undoes what the statement did, and returns its final outcome.
  absl::Status EndStatement(absl::Status outcome);
  // Whether the statement that has just ended must run again, because the catalog was outdated.
  bool must_repeat() const { return must_repeat_; }
  // Whether the client's transaction was rolled back, because that statement could not be undone.
  bool is_aborted() const { return is_aborted_; }

  // Null before the first statement.
  RouterSchema* catalog() const { return catalog_.get(); }
  // One that is in use already, if there is one.
  ShardNumber AnyShard();
  // For work that will need all shards: it then takes their locks in order.
  void SetBeginsAtFirstShard(bool begins) { begins_at_first_shard_ = begins; }
  // From now on the statement may write. With `has_steps`, its calls take effect together.
  void BeginWrite(bool has_steps);
  // A virtual table may have been written, and may write its own tables later in the transaction.
  void NoteDeferredWrites() { may_have_deferred_writes_ = is_open(); }
  bool may_have_deferred_writes() const { return may_have_deferred_writes_; }
  absl::StatusOr<Answers> Run(std::vector<Call> calls);
  // The statement's only call. Outside a transaction it needs neither a cut nor a commit.
  absl::StatusOr<Answers> RunOnce(Call call);
  // Whether that is so. If the call has one statement, its shard then also gives the verdict.
  bool runs_alone() const;
  // The next part of the rows of a call with Call::more, which is reset behind the last.
  absl::StatusOr<sql::StatementResult> ReadMore(std::unique_ptr<MoreRows>* more);
  // For what does not depend on the catalog. It takes no shard into the transaction.
  absl::StatusOr<sql::StatementResult> Ask(sql::Statement statement,
                                           std::optional<ShardNumber> shard = {});
  // Fails if the catalog is outdated and no call has shown that yet.
  absl::Status Confirm();
  // After the statement has changed the schema or the map on all shards.
  absl::Status ReloadCatalog();

  // --- In place of BeginStatement, RunOnce and EndStatement: as in Shards.
  // False: the statement would not run alone, or the catalog must be read first.
  bool BeginAhead();
  bool SendAhead(Call call);
  // nullopt: the catalog was outdated, and nothing was done.
  std::optional<absl::StatusOr<sql::StatementResult>> ReceiveAhead();

 private:
  struct Mark {
    std::string name;                       // empty: that of a statement
    std::shared_ptr<RouterSchema> catalog;  // null: the transaction had not changed it
  };
  struct Joined {
    size_t marks = 0;    // the savepoints that it has
    size_t current = 0;  // those of them that have not been released
    size_t settings = 0;
  };

  absl::Status Load(Scope scope, ShardNumber shard);
  void Use(std::shared_ptr<RouterSchema> catalog);
  std::vector<sql::Statement> Prologue(Scope scope, ShardNumber shard);
  absl::StatusOr<Answers> Send(Scope scope, std::vector<Call> calls, bool has_prologue);
  absl::StatusOr<size_t> FindMark(const std::string& name) const;
  void DropMarks(size_t count_left);
  absl::Status RollBackToMark(size_t index);
  void ForgetShards();
  bool uses_shards() const { return !joined_.empty() || !read_.empty(); }

  SharedCatalog& shared_;
  Shards& shards_;
  std::shared_ptr<RouterSchema> catalog_;
  ShardNumber ahead_at_;
  std::optional<ShardNumber> outdated_at_;  // that shard has a newer version

  std::optional<sql::Begin> begin_;
  bool is_begun_by_mark_ = false;
  bool begins_at_first_shard_ = false;
  bool is_writing_ = false;  // calls have Scope::kTransaction
  bool may_have_deferred_writes_ = false;
  bool has_changed_catalog_ = false;
  std::shared_ptr<RouterSchema> committed_catalog_;  // from before that
  std::vector<Mark> marks_;
  std::vector<std::string> own_settings_;
  std::set<std::string> temporary_tables_;
  std::map<ShardNumber, Joined> joined_;
  std::set<ShardNumber> read_;  // at the cut

  bool was_fresh_ = false;  // no shard was in use when the statement began
  bool is_confirmed_ = false;
  bool has_own_mark_ = false;
  bool is_broken_ = false;  // the shards cannot go on
  bool must_repeat_ = false, is_aborted_ = false;
};

}  // namespace sextant::shard

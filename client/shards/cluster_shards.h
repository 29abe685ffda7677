// ClusterShards runs the calls of one router session on the writers of real shards. It drives the
// machines of sql/shard/commit: the order of write locks, commits and cuts.
//
// Thread-safety: one thread at a time, but for Interrupt.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <vector>

#include "absl/status/statusor.h"
#include "client/shards/shard_link.h"
#include "sql/shard/commit/lock_order.h"
#include "sql/shard/shards.h"

namespace sextant::client {

class ClusterShards final : public shard::Shards {
 public:
  // `directory` outlives it. The shards list its sessions as those of `client`.
  explicit ClusterShards(ShardDirectory* directory, sql::ClientIdentity client = {});
  ~ClusterShards() override;

  void BeginRequest(const sql::Request& request) override;
  void NoteClient(bool is_idle) override;
  void NoteProgress() override;
  void UseMap(const shard::ShardMap& map) override;
  std::vector<shard::Reply> Run(shard::Scope scope, std::vector<shard::Call> calls) override;
  bool SendAhead(shard::Call call) override;
  bool AwaitAhead(absl::Duration patience) override;
  shard::Reply ReceiveAhead() override;
  void EndCut() override;
  void BeginConcurrent() override { is_concurrent_ = true; }
  void EndConcurrent() override { is_concurrent_ = false; }
  std::optional<sql::Error> Commit() override;
  void Rollback() override;
  void UseSettings(std::vector<sql::Statement> settings) override;
  shard::Reply RunLockCall(sql::Statement call) override;
  // A commit is still awaited. A statement that is stopped takes its transaction along.
  void Interrupt(const absl::Status& why) override;

  // Opens a cut unless one is open, and returns its LSN on each shard. Until EndCut, the shards
  // keep their pages as of these LSNs.
  absl::StatusOr<std::vector<Lsn>> TakeCut();
  // An LSN of the shard that includes every commit that any client has been told of.
  absl::StatusOr<Lsn> AskReadPoint(shard::ShardNumber shard);

  // --- If the directory leads to readers (reader_shards.h)
  // Outside a cut, the calls on that shard read as of this LSN.
  void ReadAt(shard::ShardNumber shard, Lsn point) { read_points_[shard] = point; }
  // Opens the cut that the writers have given.
  absl::Status BeginCutAt(const std::vector<Lsn>& cut);

 private:
  class Rows;
  struct Session {
    std::unique_ptr<ShardLink> link;
    bool has_settings = false;
  };
  // One request to one shard.
  struct Exchange {
    shard::ShardNumber shard = {};
    std::vector<sql::Statement> statements;
    size_t own_statements = 0;  // at the front; the reply leaves them out
    bool is_atomic = false;
    bool is_optional = false;  // it is not worth a wait for a writer
    int64_t version = 0;       // these two: as in shard::Call
    std::unique_ptr<shard::MoreRows>* more = nullptr;
  };

  std::vector<shard::Reply> RunAlone(std::vector<shard::Call> calls);
  std::vector<shard::Reply> RunAtCut(std::vector<shard::Call> calls);
  std::vector<shard::Reply> RunInTransaction(const std::vector<shard::Call>& calls);
  std::vector<shard::Reply> RunCalls(std::vector<shard::Call> calls);
  // Repeats the rest of the call for as long as its reply says that it must wait for a row lock.
  void AwaitRowLocks(shard::Call call, shard::Reply* reply);
  // Yields all write locks, waits on that shard, and takes them again. False: `failure_` says why
  // not.
  bool AwaitYielded(shard::ShardNumber shard);
  void JoinCut();
  // Runs the rounds. The first error of a step is left in `failure_`.
  void Drive(shard::Rounds& rounds);
  std::vector<shard::Answer> RunSteps(const std::vector<shard::Step>& steps);
  Exchange ExchangeOf(const shard::Step& step);
  shard::Answer AnswerOf(const shard::Step& step, size_t own_statements, shard::Reply reply);
  void RollBackExcept(const std::set<shard::ShardNumber>& kept);

  std::vector<shard::Reply> Send(std::vector<Exchange> exchanges);
  // The session on the shard, with the settings.
  absl::StatusOr<ShardLink*> Connect(shard::ShardNumber shard);
  void Start(ShardLink& link, Exchange* exchange);  // takes its statements
  // From then on, Interrupt cancels what the link waits for.
  void Watch(ShardLink& link);
  shard::Reply EndWatch(ShardLink& link, shard::Reply reply);
  // The reply without the exchange's own statements, and with its shard named in an error.
  shard::Reply Complete(ShardLink& link, const Exchange& exchange);
  void Release(Session session);
  bool IsInTransaction(shard::ShardNumber shard) const;

  ShardDirectory& directory_;
  sql::Request template_;                         // what all requests have in common
  std::vector<VolumeId> volumes_ = {VolumeId()};  // by shard
  std::vector<sql::Statement> settings_;
  std::map<shard::ShardNumber, Session> sessions_;
  std::unique_ptr<ShardLink> lock_link_;
  Exchange ahead_;                            // that SendAhead has sent
  std::shared_ptr<ClientActivity> activity_;  // null: nobody tells of the client

  std::vector<Lsn> cut_;  // empty: none is open
  std::set<shard::ShardNumber> read_at_cut_;
  std::map<shard::ShardNumber, Lsn> read_points_;  // empty on writers

  shard::LockOrder order_;
  std::set<shard::ShardNumber> writers_;
  bool is_concurrent_ = false;
  std::optional<shard::ShardNumber> only_shard_;  // of a concurrent transaction, not locked yet
  // A call that goes along with the step that takes its shard's write lock, and its reply.
  std::optional<shard::Call> passenger_;
  std::optional<shard::Reply> passenger_reply_;
  std::optional<sql::Error> failure_;

  std::mutex mutex_;  // of what follows
  absl::Status why_interrupted_;
  bool is_ending_ = false;  // a commit or a rollback is under way
  std::set<ShardLink*> busy_;
};

}  // namespace sextant::client

// ShardEngine: a writer's volume as one shard of a database. It drives the Participant
// (sql/shard/commit/participant.h): it keeps the write lock of a prepared commit, asks the home
// when the coordinator is silent, and holds replies back for cuts.
//
// Every writer has one, because any database may be split.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <vector>

#include "common/run/thread.h"
#include "common/run/timer_queue.h"
#include "compute-node/sql/engine.h"
#include "compute-node/sql/shard/prepared_commit.h"
#include "compute-node/volume/write_lock.h"
#include "sql/shard/commit/participant.h"

namespace sextant::sql {

class ShardEngine final : public SqlEngine {
 public:
  struct Options {
    // Runs Step::kAsk on the shard with this volume. It may block for a few seconds.
    std::function<absl::StatusOr<shard::Decisions>(VolumeId home_volume)> ask_home;
    // How long a prepared commit waits for its coordinator, and between questions to its home.
    absl::Duration patience = absl::Milliseconds(100);
    std::function<void(const absl::Status&)> report_trouble = [](const absl::Status&) {};
  };
  struct Stats {
    uint64_t prepared = 0, resolved = 0;  // resolved: by asking the home
    absl::Duration prepared_for;          // zero: no commit is prepared
  };

  // Takes the write lock, which must be free, and keeps it until Open has looked for a prepare. The
  // volume outlives the engine.
  ShardEngine(compute::PageVolume* volume, compute::WriteLock* write_lock, Options options);
  ~ShardEngine() override;  // Stop()

  // The volume is open, and has this id. Does not block.
  void Open(VolumeId volume_id);
  // Ends all waits. A prepared commit is left to the next writer, and its write lock is kept.
  void Stop();

  VolumeId volume_id() const { return volume_id_; }
  // Whether it has taken part in a commit across shards.
  bool has_prepared() const { return has_prepared_; }
  Stats stats() const;

  // --- commits
  // Calls `take_write_lock` if it succeeds. RESOURCE_EXHAUSTED: back-pressure.
  absl::StatusOr<Lsn> Prepare(PreparedCommit commit, const std::vector<compute::PageWrite>& writes,
                              const std::function<compute::WriteLock::Guard()>& take_write_lock);
  // Appends the outcome at once if it can, and otherwise later.
  void Finish(shard::CommitId id, bool is_committed);

  // --- reads
  // Where a read may start, or nullopt if it must wait.
  std::optional<Lsn> ReadFloor() const;
  using LsnCallback = std::function<void(absl::StatusOr<Lsn>)>;
  // Calls `done` once, with such an LSN.
  void WhenReadable(absl::Duration timeout, LsnCallback done);

  // --- cuts
  // The answer to Step::kPin. Only when is_open().
  shard::Answer Hold(absl::Duration time);
  // Returns the LSN that was shown until now.
  Lsn Release(uint64_t hold);
  bool is_open() const;
  // NOT_FOUND: the outcome is too long ago.
  void WhenFinished(shard::CommitId id, absl::Duration timeout, LsnCallback done);

  // --- SqlEngine. Its VDL is the shown LSN.
  absl::StatusOr<std::unique_ptr<Connection>> Open(const ConnectionOptions& options) override {
    return engine_.Open(options);
  }
  Lsn head() const override { return engine_.head(); }
  Lsn vdl() const override;
  absl::Status CheckWrite() const override { return engine_.CheckWrite(); }
  void WhenDurable(Lsn lsn, absl::Duration timeout, DurableCallback done) override;
  void WhenCurrent(absl::Duration timeout, DurableCallback done) override {
    engine_.WhenCurrent(timeout, std::move(done));
  }
  void EndCommitGroup() override { engine_.EndCommitGroup(); }
  bool AreUnchanged(const std::vector<PageNo>& pages, Lsn since, Lsn now) override {
    return engine_.AreUnchanged(pages, since, now);
  }
  std::string_view durable_where() const override { return engine_.durable_where(); }

 private:
  using Lock = std::unique_lock<std::mutex>;
  struct Wait {
    run::TimerQueue::Id timer = 0;
    LsnCallback done;
  };

  void Run();
  // These release the lock meanwhile.
  absl::Status LookForPrepare(Lock& lock);
  absl::Status AskHome(Lock& lock);
  absl::Status AppendVerdict(Lock& lock);
  // Ends the waits, and then passes the write lock on if the participant no longer keeps it.
  void Unblock(Lock& lock);
  void AwaitOutcome(Lock lock, absl::Duration timeout, LsnCallback done);
  // Sends the replies that were held back, if the hold is over. Releases the lock.
  void AfterHold(Lock lock);

  compute::PageVolume& volume_;
  VolumeEngine engine_;
  const Options options_;
  std::atomic<VolumeId> volume_id_;
  std::atomic<bool> has_prepared_{false};
  std::atomic<bool> is_holding_{false};  // spares replies the lock

  mutable std::mutex mutex_;  // of what follows
  shard::Participant participant_;
  compute::WriteLock::Guard write_lock_;
  PreparedCommit commit_;  // while the participant has a promise
  Instant prepared_at_;
  bool is_appending_ = false;
  std::map<uint64_t, Wait> waits_;  // for the next outcome
  uint64_t next_wait_ = 0;
  std::vector<DurableCallback> held_back_;
  run::TimerQueue::Id hold_timer_ = 0;
  Stats stats_;
  bool is_stopped_ = false;
  bool is_resolver_idle_ = false;
  run::Condition wake_;
  run::Thread resolver_;
  run::TimerQueue timers_;
};

}  // namespace sextant::sql

// ShardLink is one session on the writer of one shard, and ShardDirectory keeps those that are
// idle. The client library finds the writer, and repeats what is safe.
//
// A shard rolls an idle transaction back. While the transaction's client is at work, a keeper
// therefore sends empty requests on the link.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/base/ids.h"
#include "common/base/instant.h"
#include "common/run/clock.h"
#include "common/run/worker_pool.h"
#include "sql/request/types.h"
#include "sql/shard/commit/step.h"
#include "sql/shard/shards.h"

namespace sextant::client {

class NodeFinder;
class SqlCalls;

// What a router's client does, which its shards cannot see.
struct ClientActivity {
  std::atomic<Instant> idle_since;     // Instant::Max(): it is not idle
  std::atomic<uint64_t> progress = 0;  // counts the times that it has taken many rows
};

// Not thread-safe, but for Cancel.
class ShardLink {
 public:
  // `before_connect` may be empty.
  ShardLink(VolumeId volume, std::shared_ptr<NodeFinder> finder,
            std::function<void()> before_connect);
  ~ShardLink();  // ends the session, which rolls its transaction back

  // Sends at once if it is connected. It looks for a writer for `patience`.
  // `version`: as in shard::Call. Unread rows of the request before are first set aside.
  void Start(sql::Request request, absl::Duration patience, int64_t version = 0,
             bool takes_parts = false);
  // Whether a read has been answered whole and without an error within `patience`. Receive then
  // does not block.
  bool Await(absl::Duration patience);
  // The answer, which is whole unless the request takes parts. Its error describes the shard, so a
  // router's client must not act on it as on one of its own node: it names no writer, and is
  // neither UNAVAILABLE nor a fence.
  shard::Reply Receive();
  // After a reply that has more rows; else null.
  std::unique_ptr<shard::MoreRows> TakeRest() { return std::move(untaken_); }
  void Cancel();
  // For the open transaction. `keepers` outlives the link.
  void KeepAlive(std::shared_ptr<const ClientActivity> client, run::WorkerPool* keepers);
  // Its session may end unnoticed before the next request, because the database gets users.
  void NoteIdle() { was_idle_ = true; }

  VolumeId volume() const { return volume_; }
  // The highest LSN that an answer has shown. Only after Receive, and without unread rows.
  Lsn newest_seen() const;
  // Also if the transaction is lost, until it is ended.
  bool in_transaction() const { return in_transaction_; }
  // The next request would have to wait for them.
  bool has_unread_rows() const { return has_unread_rows_; }
  // The session has ended, and taken its settings along.
  bool is_broken() const { return is_broken_; }

 private:
  class Rest;
  class TimedFinder;
  struct Turn;

  // These need the turn.
  shard::Reply ReceiveOnce();
  // A broken session gives a last response with its error. Adds the response's size to `bytes`.
  sql::Response NextResponse(size_t* bytes = nullptr);
  void SetRowsAside(size_t most_bytes);
  void LookLater(run::WorkerPool* keepers);
  void ShowLife();
  // Whether the open transaction has made progress since the last call.
  bool TakeProgress();

  const VolumeId volume_;
  const std::shared_ptr<TimedFinder> finder_;
  std::atomic<bool> in_transaction_ = false, has_unread_rows_ = false, is_broken_ = false;
  bool was_idle_ = false;

  const std::shared_ptr<Turn> turn_;       // of what follows
  std::unique_ptr<SqlCalls> calls_;        // null: it was closed on unread rows
  std::vector<sql::StatementKind> kinds_;  // of the last request
  bool takes_parts_ = false, is_unanswered_ = false;
  std::optional<shard::Reply> early_reply_;  // from Await, or from a keeper
  Rest* rest_ = nullptr;                     // of the unread rows; null: nobody wants them
  std::unique_ptr<shard::MoreRows> untaken_;
  std::optional<sql::Error> untold_loss_;  // of the session; the next request fails with it
  Instant asked_at_;
  absl::Duration idle_limit_ = absl::Seconds(30);  // the default, until the shard has told it
  std::shared_ptr<const ClientActivity> client_;
  uint64_t told_progress_ = 0;
  bool has_keeper_ = false;
};

// Thread-safe.
class ShardDirectory {
 public:
  // The addresses of the compute nodes of a volume. Volume 0 is the caller's own database.
  using FindNodes = std::function<absl::StatusOr<std::vector<std::string>>(VolumeId volume)>;
  using MakeFinder = std::function<absl::StatusOr<std::shared_ptr<NodeFinder>>(VolumeId volume)>;

  static MakeFinder OverNetwork(FindNodes find_nodes);

  // `make_finder` is called until it has succeeded once for a volume. `before_connect` precedes
  // every new connection.
  explicit ShardDirectory(MakeFinder make_finder, std::function<void()> before_connect = {})
      : make_finder_(std::move(make_finder)), before_connect_(std::move(before_connect)) {}

  absl::StatusOr<std::unique_ptr<ShardLink>> Take(VolumeId volume);
  // Never blocks. Null: none is idle.
  std::unique_ptr<ShardLink> TakeIdle(VolumeId volume);
  // The link has no transaction and no settings.
  void GiveBack(std::unique_ptr<ShardLink> link);

  // Names a router's session to the shards. A random number for each costs as much as a quick read.
  uint64_t NewClientKey() { return last_key_ += 2; }

  // Step::kAsk, for a prepared shard. Blocks for a few seconds at most.
  absl::StatusOr<shard::Decisions> AskHome(VolumeId volume);
  // For ShardLink::KeepAlive.
  run::WorkerPool* keepers();

 private:
  struct Known {
    std::shared_ptr<NodeFinder> finder;
    std::vector<std::unique_ptr<ShardLink>> idle;
  };

  const MakeFinder make_finder_;
  const std::function<void()> before_connect_;
  std::atomic<uint64_t> last_key_ = run::Random64() | 1;
  std::mutex mutex_;
  std::map<VolumeId, Known> volumes_;
  std::unique_ptr<run::WorkerPool> keepers_;  // null until a transaction needs them
};

}  // namespace sextant::client

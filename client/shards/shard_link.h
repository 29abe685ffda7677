// ShardLink is one session on the writer of one shard, and ShardDirectory keeps those that are
// idle. The client library finds the writer, and repeats what is safe.
#pragma once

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
#include "sql/request/types.h"
#include "sql/shard/commit/step.h"
#include "sql/shard/shards.h"

namespace sextant::client {

class NodeFinder;
class SqlCalls;

// Not thread-safe, but for Cancel.
class ShardLink {
 public:
  // `before_connect` may be empty.
  ShardLink(VolumeId volume, std::shared_ptr<NodeFinder> finder,
            std::function<void()> before_connect);
  ~ShardLink();  // ends the session, which rolls its transaction back

  // Sends at once if it is connected. It looks for a writer for `patience`.
  // `version`: as in shard::Call.
  void Start(sql::Request request, absl::Duration patience, int64_t version = 0);
  // Whether a read has been answered whole and without an error within `patience`. Receive then
  // does not block.
  bool Await(absl::Duration patience);
  // The whole answer. Its error describes the shard, so a router's client must not act on it as on
  // one of its own node: it names no writer, and is neither UNAVAILABLE nor a fence.
  shard::Reply Receive();
  void Cancel();
  // Its session may end unnoticed before the next request, because the database gets users.
  void NoteIdle() { was_idle_ = true; }

  VolumeId volume() const { return volume_; }
  // Also if the transaction is lost, until it is ended.
  bool in_transaction() const;
  // The session has ended, and taken its settings along.
  bool is_broken() const { return is_broken_; }

 private:
  class TimedFinder;

  shard::Reply ReceiveOnce();

  const VolumeId volume_;
  const std::shared_ptr<TimedFinder> finder_;
  const std::unique_ptr<SqlCalls> calls_;
  std::vector<sql::StatementKind> kinds_;  // of the last request
  bool is_broken_ = false, was_idle_ = false;
  std::optional<shard::Reply> early_reply_;  // from Await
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

  // Step::kAsk, for a prepared shard. Blocks for a few seconds at most.
  absl::StatusOr<shard::Decisions> AskHome(VolumeId volume);

 private:
  struct Known {
    std::shared_ptr<NodeFinder> finder;
    std::vector<std::unique_ptr<ShardLink>> idle;
  };

  const MakeFinder make_finder_;
  const std::function<void()> before_connect_;
  std::mutex mutex_;
  std::map<VolumeId, Known> volumes_;
};

}  // namespace sextant::client

// ShardLogs reads the log of each shard on a thread of its own, into a queue of bounded size.
// By one thread at a time; internal to client/.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <vector>

#include "absl/status/statusor.h"
#include "client/change_feed.h"
#include "common/run/thread.h"
#include "sql/changes/shards/part.h"

namespace sextant::client {

struct ShardSource {
  ChangeFeeds& feeds;
  ChangeFeed& first;  // of shard 0, which is asked where the shards are
  const ChangeOptions& options;
  const ChangeStream::TellPast& tell_past;
};

// What is read of one log.
struct LogRange {
  Moment from = {};
  Moment to = {};  // PastEnd follows the last commit at or before this
  bool ends_with_newest = false;
  bool has_rows = true;
  bool copy = false;
};

class ShardLogs {
 public:
  explicit ShardLogs(const ShardSource& source);
  ~ShardLogs();

  size_t size() const { return logs_.size(); }
  // Begins to read the next shard. `layout` has its volume, unless it is shard 0.
  absl::Status Open(const changes::Layout& layout, const LogRange& range);
  // Waits for the part at which the log was opened. That is also its first event.
  absl::StatusOr<changes::Part> Start(size_t shard);
  absl::StatusOr<Lsn> Newest(size_t shard);
  // Until then, the cluster keeps each log from its start on.
  void KeepFrom(const changes::Position& position);

  // Passes on all events that the wanted shards have, and waits up to `timeout` for the first.
  // False: none came. An error is that of a wanted shard whose events are used up.
  using IsWanted = std::function<bool(size_t shard)>;
  using Take = std::function<void(size_t shard, changes::LogEvent)>;
  absl::StatusOr<bool> Pass(const IsWanted& is_wanted, absl::Duration timeout, const Take& take);

 private:
  class Log;

  absl::StatusOr<std::shared_ptr<ChangeFeed>> Find(size_t shard, VolumeId volume,
                                                   VolumeFacts* facts);

  const ShardSource source_;
  std::mutex mutex_;  // of the queues
  run::Condition has_events_;
  std::vector<std::unique_ptr<Log>> logs_;
};

}  // namespace sextant::client

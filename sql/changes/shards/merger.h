// Merger makes one sequence of commits out of the logs of all shards. Core.
//
// It keeps the order of each log, and tells the parts of a commit across shards together. The
// shards of such a commit held their write locks at the same time, so the logs never contradict
// each other. A shard is waited for only while the next commit of another one names it.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "sql/changes/shards/part.h"

namespace sextant::changes {

// A commit that changes something is OnBegin, its changes in the order of ChangeSink, and OnCommit.
// Both get the position behind it.
class CommitSink : public ChangeSink {
 public:
  virtual absl::Status OnBegin(const Position& position) = 0;
  virtual absl::Status OnCommit(const Position& position, std::optional<absl::Time> time) = 0;
};

class Merger {
 public:
  // The logs begin at a position. With `copy`, their first parts are a commit even without rows.
  Merger(size_t shards, bool copy) : logs_(shards), is_copy_(copy) {}

  // More events are of use only if this is true, so the caller can bound the memory.
  bool Wants(size_t shard) const { return logs_[shard].events.empty(); }
  void Add(size_t shard, LogEvent event);
  // Tells all that the events allow. DATA_LOSS: the logs do not fit together. An error is final.
  absl::Status Advance(CommitSink& sink);

  // Null before the first split. The caller adds the log of each new shard from its origin on.
  const std::shared_ptr<const Layout>& grown() const { return grown_; }
  // Behind the last whole commit. Empty before the first parts have ended.
  const Position& position() const { return position_; }
  bool is_inside_commit() const { return !group_.empty(); }
  bool is_done() const;

 private:
  struct Log {
    std::deque<LogEvent> events;
    Lsn lsn;  // of the last part that was taken
    bool is_opened = false, is_past_end = false;
  };
  using Group = std::vector<size_t>;  // the shards of a commit, rising; the last is its home

  const Part* HeadOf(size_t shard);
  // Empty: more events are needed.
  absl::StatusOr<Group> NextGroup();
  absl::StatusOr<Group> FirstGroupFor(size_t shard);
  void Take(Group group);
  // False: more events are needed.
  absl::StatusOr<bool> TellNext(CommitSink& sink);
  absl::Status TellSchemaChange(CommitSink& sink);
  absl::Status BeginCommit(CommitSink& sink);

  std::vector<Log> logs_;
  bool is_copy_;
  size_t turn_ = 0;  // the shard that is asked first, so that none starves
  std::shared_ptr<const Layout> grown_;
  Position position_;

  // Of the commit under way.
  Group group_;
  Position next_position_;
  std::optional<absl::Time> time_;
  bool has_begun_ = false;
};

}  // namespace sextant::changes

// ChangeTeller: tells a listener the commits that the live log or the archive feeds it, from
// options.from through options.to, each once. Not installed.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "client/change_stream.h"
#include "common/base/instant.h"
#include "sql/changes/redo_follower.h"

namespace sextant::client {

// The error for an LSN at which no commit ends. `previous` is the newest commit below it.
absl::Status NotInHistory(uint64_t lsn, uint64_t previous);

class ChangeTeller : private changes::ChangeSink {
 public:
  ChangeTeller(const ChangeOptions& options, ChangeListener& listener,
               changes::Scope scope = changes::Scope::kDatabase)
      : options_(options), listener_(listener), scope_(scope) {}

  // Where a feed must begin.
  Moment start() const { return position_ ? Moment{.lsn = position_} : options_.from; }
  // Empty before the first Begin.
  std::optional<uint64_t> position() const { return position_; }
  // The commit from which on the cluster is to keep the log. Not before the first Begin.
  virtual uint64_t kept() const { return *position_; }
  bool is_done() const { return is_done_; }
  // An error has cut a commit short, so no other feed can go on.
  bool is_inside_commit() const { return is_inside_commit_; }

  // A feed begins at `commit`, which start() means. `source` lives until its last Tell.
  virtual absl::Status Begin(changes::PageSource* source, Lsn commit, uint32_t page_bytes);
  // The next commit. It is not told if it lies beyond the end.
  virtual absl::Status Tell(Lsn commit, std::optional<absl::Time> time,
                            const std::vector<changes::PageRedo>& redo);
  // The feed has no more for now. Every commit that was made by `complete` has been fed.
  virtual absl::Status Pause(absl::Time complete);
  absl::Status Pause() { return Pause(absl::InfinitePast()); }

 private:
  absl::Status OnSchema(changes::SchemaChange change) override;
  absl::Status OnRow(changes::RowChange change) override;
  absl::Status BeginCommit();
  absl::Status EndCommit(std::optional<absl::Time> time);

  const ChangeOptions& options_;
  ChangeListener& listener_;
  const changes::Scope scope_;
  std::unique_ptr<changes::RedoFollower> follower_;
  uint64_t commit_ = 0;  // that is being derived
  std::optional<uint64_t> position_;
  std::optional<uint64_t> told_;  // the last position that the listener knows
  Instant position_due_;
  bool is_inside_commit_ = false;
  bool is_done_ = false;
};

}  // namespace sextant::client

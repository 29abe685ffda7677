// See change_teller.h.
#include "client/change_teller.h"

#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"

namespace sextant::client {

absl::Status NotInHistory(uint64_t lsn, uint64_t previous) {
  return absl::FailedPreconditionError(Text(
      "LSN ", lsn, " is not a commit in the history of this volume; the commit before it is ",
      "LSN ", previous, ". If a stream gave you this LSN, a forced promotion or a restore has ",
      "lost changes that you received: start again with a copy"));
}

absl::Status ChangeTeller::Begin(changes::PageSource* source, Lsn commit, uint32_t page_bytes) {
  commit_ = commit.value();
  if (!position_ && commit_ > options_.to.lsn.value_or(commit_)) {
    return absl::InvalidArgumentError(
        Text("the end, LSN ", *options_.to.lsn, ", lies before the start, LSN ", commit_));
  }
  ASSIGN_OR_RETURN(
      follower_,
      changes::RedoFollower::Open(
          source, commit, {.page_bytes = page_bytes, .tables = options_.tables, .scope = scope_}));
  if (!position_ && options_.copy) {
    RETURN_IF_ERROR(BeginCommit());
    RETURN_IF_ERROR(follower_->Copy(*this));
  }
  RETURN_IF_ERROR(EndCommit(std::nullopt));
  return Pause();
}

absl::Status ChangeTeller::Tell(Lsn commit, std::optional<absl::Time> time,
                                const std::vector<changes::PageRedo>& redo) {
  commit_ = commit.value();
  if (options_.to.time && !time) {
    return absl::UnimplementedError(
        Text("the log does not record the time of LSN ", commit, ": give the end as an LSN"));
  }
  is_done_ |=
      options_.to.time ? *time > *options_.to.time : commit_ > options_.to.lsn.value_or(commit_);
  if (is_done_) return absl::OkStatus();
  RETURN_IF_ERROR(follower_->Apply(commit, redo, *this));
  return EndCommit(time);
}

absl::Status ChangeTeller::Pause(absl::Time complete) {
  is_done_ |= options_.to.time && complete >= *options_.to.time;
  if (told_ != position_ && (is_done_ || !told_ || run::Now() >= position_due_)) {
    told_ = position_;
    position_due_ = run::Now() + absl::Seconds(1);
    RETURN_IF_ERROR(listener_.OnPosition(*position_));
  }
  return listener_.OnPause();
}

absl::Status ChangeTeller::BeginCommit() {
  return std::exchange(is_inside_commit_, true) ? absl::OkStatus() : listener_.OnBegin(commit_);
}

absl::Status ChangeTeller::EndCommit(std::optional<absl::Time> time) {
  if (is_inside_commit_) {
    RETURN_IF_ERROR(listener_.OnCommit(commit_, time));
    told_ = commit_;
  }
  is_inside_commit_ = false;
  position_ = commit_;
  is_done_ |= options_.to.lsn == commit_;
  return absl::OkStatus();
}

absl::Status ChangeTeller::OnSchema(changes::SchemaChange change) {
  RETURN_IF_ERROR(BeginCommit());
  return listener_.OnSchema(std::move(change));
}

absl::Status ChangeTeller::OnRow(changes::RowChange change) {
  RETURN_IF_ERROR(BeginCommit());
  return listener_.OnRow(std::move(change));
}

}  // namespace sextant::client

// See merger.h.
#include "sql/changes/shards/merger.h"

#include <algorithm>
#include <string_view>
#include <tuple>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::changes {
namespace {

// An id that a commit deletes on one shard may be inserted on another, so deletes come first.
std::tuple<int, std::string_view, bool> RankOf(const LogEvent& event) {
  if (const auto* const row = std::get_if<RowChange>(&event)) {
    return {1, row->table->name, !row->before.has_value()};
  }
  return {std::holds_alternative<SchemaChange>(event) ? 0 : 2, "", false};
}

bool IsSameChange(const SchemaChange& a, const SchemaChange& b) {
  const auto name = [](const Shape& shape) { return shape != nullptr ? shape->name : ""; };
  return a.kind == b.kind && name(a.before) == name(b.before) && name(a.after) == name(b.after) &&
         a.origins == b.origins;
}

absl::Status Misfit(size_t shard, Lsn lsn, std::string_view what) {
  return absl::DataLossError(Text("the log of shard ", shard, " does not fit the others at LSN ",
                                  lsn, ", for ", what, ": start again with a copy"));
}

}  // namespace

void Merger::Add(size_t shard, LogEvent event) {
  Log& log = logs_[shard];
  if (!std::exchange(log.is_opened, true)) std::get<Part>(event).marks.clear();
  log.events.push_back(std::move(event));
}

bool Merger::is_done() const {
  return group_.empty() && std::ranges::all_of(logs_, &Log::is_past_end);
}

absl::Status Merger::Advance(CommitSink& sink) {
  for (bool can_go_on = true; can_go_on;) {
    if (group_.empty()) {
      ASSIGN_OR_RETURN(Group group, NextGroup());
      if (group.empty()) break;
      Take(std::move(group));
      if (std::exchange(is_copy_, false)) RETURN_IF_ERROR(BeginCommit(sink));
    }
    ASSIGN_OR_RETURN(can_go_on, TellNext(sink));
  }
  return absl::OkStatus();
}

const Part* Merger::HeadOf(size_t shard) {
  Log& log = logs_[shard];
  if (!log.events.empty() && std::holds_alternative<PastEnd>(log.events.front())) {
    log.events.pop_front();
    log.is_past_end = true;
  }
  return log.events.empty() ? nullptr : &std::get<Part>(log.events.front());
}

absl::StatusOr<Merger::Group> Merger::NextGroup() {
  Group group;
  if (position_.empty()) {
    for (size_t shard = 0; shard < logs_.size(); ++shard) {
      if (HeadOf(shard) == nullptr) return Group();
      group.push_back(shard);
    }
  }
  for (size_t left = logs_.size(); left > 0 && group.empty(); --left) {
    const size_t shard = turn_++ % logs_.size();
    if (HeadOf(shard) == nullptr || logs_[shard].is_past_end) continue;
    ASSIGN_OR_RETURN(group, FirstGroupFor(shard));
  }
  return group;
}

// The shard's next commit, or one that must precede it.
absl::StatusOr<Merger::Group> Merger::FirstGroupFor(size_t shard) {
  for (size_t hops = 0; hops <= logs_.size(); ++hops) {
    const Part* const head = HeadOf(shard);
    if (head == nullptr) return Group();
    if (const size_t highest = head->marks.empty() ? 0 : head->marks.rbegin()->first;
        highest > shard) {
      if (highest >= head->layout->size()) return Misfit(shard, head->lsn, "it names no shard");
      if (highest >= logs_.size()) {
        grown_ = head->layout;
        logs_.resize(grown_->size());
      }
      shard = highest;
      continue;
    }
    Group group;
    const size_t home = shard;
    for (const auto& [other, id] : head->marks) {
      const Part* const part = HeadOf(other);
      if (part == nullptr || part->marks != Marks{{home, id}}) shard = other;
      group.push_back(other);
    }
    group.push_back(home);
    if (shard == home) return group;
  }
  return Misfit(shard, logs_[shard].lsn, "their next commits wait for each other");
}

void Merger::Take(Group group) {
  group_ = std::move(group);
  next_position_ = position_;
  for (const size_t shard : group_) {
    Log& log = logs_[shard];
    const Part& part = std::get<Part>(log.events.front());
    if (shard == 0) next_position_.resize(part.layout->size());
    if (shard < next_position_.size()) next_position_[shard] = part.lsn;
    log.lsn = part.lsn;
    time_ = part.time;
    log.events.pop_front();
  }
}

absl::StatusOr<bool> Merger::TellNext(CommitSink& sink) {
  std::deque<LogEvent>* first = nullptr;
  for (const size_t shard : group_) {
    std::deque<LogEvent>& events = logs_[shard].events;
    if (events.empty()) return false;
    if (first == nullptr || RankOf(events.front()) < RankOf(first->front())) first = &events;
  }
  if (auto* const row = std::get_if<RowChange>(&first->front())) {
    RETURN_IF_ERROR(BeginCommit(sink));
    RETURN_IF_ERROR(sink.OnRow(std::move(*row)));
    first->pop_front();
  } else if (std::holds_alternative<SchemaChange>(first->front())) {
    RETURN_IF_ERROR(TellSchemaChange(sink));
  } else {
    if (std::exchange(has_begun_, false)) RETURN_IF_ERROR(sink.OnCommit(next_position_, time_));
    for (const size_t shard : std::exchange(group_, {})) logs_[shard].events.pop_front();
    position_ = next_position_;
  }
  return true;
}

// Each shard's rows follow from its own reading of the change, so all must have read it alike.
absl::Status Merger::TellSchemaChange(CommitSink& sink) {
  std::optional<SchemaChange> change;
  for (const size_t shard : group_) {
    Log& log = logs_[shard];
    const auto* const own = std::get_if<SchemaChange>(&log.events.front());
    if (own == nullptr || (change.has_value() && !IsSameChange(*change, *own))) {
      return Misfit(shard, log.lsn, "they change the schema differently");
    }
    change = *own;
    log.events.pop_front();
  }
  if (group_.front() != 0) return absl::OkStatus();  // the copy of a split
  RETURN_IF_ERROR(BeginCommit(sink));
  return sink.OnSchema(*std::move(change));
}

absl::Status Merger::BeginCommit(CommitSink& sink) {
  return std::exchange(has_begun_, true) ? absl::OkStatus() : sink.OnBegin(next_position_);
}

}  // namespace sextant::changes

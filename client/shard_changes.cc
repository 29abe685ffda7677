// See shard_changes.h.
#include "client/shard_changes.h"

#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "common/base/message_parts.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "sql/changes/shards/merger.h"
#include "sql/changes/shards/position_finder.h"

namespace sextant::client {
namespace {

using changes::Layout;
using changes::Position;

constexpr absl::Duration kPositionInterval = absl::Seconds(1);

Moment OriginOf(const Layout& layout, size_t shard) {
  const auto origin = layout.origins.find(shard);
  return {.lsn = origin != layout.origins.end() ? origin->second.value() : 0};
}

// Empty: neither is given.
absl::StatusOr<Position> GivenPosition(const std::string& text, const Moment& moment) {
  if (!text.empty()) return changes::ParsePosition(text);
  return moment.lsn ? Position{Lsn(*moment.lsn)} : Position();
}

// Opens the logs of `layout` that are not open yet: at `from`, or else at their origins.
absl::Status OpenToFind(ShardLogs& logs, const Layout& layout, const std::optional<Moment>& from,
                        size_t opened, changes::PositionFinder& finder) {
  while (logs.size() < layout.size()) {
    const Moment start = from.value_or(OriginOf(layout, logs.size()));
    RETURN_IF_ERROR(logs.Open(layout, {.from = start, .has_rows = false}));
  }
  for (size_t shard = opened; shard < logs.size(); ++shard) {
    RETURN_IF_ERROR(logs.Start(shard).status());
  }
  for (size_t shard = opened; shard < logs.size(); ++shard) {
    ASSIGN_OR_RETURN(const Lsn newest, logs.Newest(shard));
    finder.Open(*logs.Start(shard), newest);
  }
  return absl::OkStatus();
}

// The first position that has all that the shards had committed at `from`.
absl::StatusOr<Position> FindPosition(ShardLogs& logs, const Moment& from) {
  changes::PositionFinder finder;
  RETURN_IF_ERROR(logs.Open({}, {.from = from, .has_rows = false}));
  ASSIGN_OR_RETURN(const changes::Part first, logs.Start(0));
  RETURN_IF_ERROR(OpenToFind(logs, *first.layout, from, /*opened=*/0, finder));
  while (true) {
    const std::set<size_t> wanted = finder.Advance();
    if (const std::shared_ptr<const Layout> layout = finder.layout();
        layout->size() > logs.size()) {
      RETURN_IF_ERROR(OpenToFind(logs, *layout, std::nullopt, logs.size(), finder));
      continue;
    }
    if (wanted.empty()) return finder.position();
    const auto is_wanted = [&wanted](size_t shard) { return wanted.contains(shard); };
    const auto add = [&finder](size_t shard, changes::LogEvent event) {
      if (auto* const part = std::get_if<changes::Part>(&event))
        finder.Add(shard, std::move(*part));
    };
    RETURN_IF_ERROR(logs.Pass(is_wanted, kPositionInterval, add).status());
  }
}

class ShardTeller final : private changes::CommitSink {
 public:
  ShardTeller(const ShardSource& source, ChangeListener& listener, Position end)
      : options_(source.options), listener_(listener), end_(std::move(end)), logs_(source) {}

  // Returns when the cluster holds the position for this teller.
  absl::Status Open(const Position& start) {
    RETURN_IF_ERROR(OpenNext({}, {.lsn = start[0].value()}, options_.copy));
    ASSIGN_OR_RETURN(const changes::Part first, logs_.Start(0));
    if (first.layout->size() != start.size()) {
      return absl::FailedPreconditionError(
          Text("the start is of ", Counted(start.size(), "shard", "shards"), ", and at LSN ",
               start[0], " the database has ", first.layout->size(),
               ": continue from a position that a stream has told, or start again with a copy"));
    }
    for (size_t shard = 1; shard < start.size(); ++shard) {
      RETURN_IF_ERROR(OpenNext(*first.layout, {.lsn = start[shard].value()}, options_.copy));
    }
    for (size_t shard = 1; shard < start.size(); ++shard) {
      RETURN_IF_ERROR(logs_.Start(shard).status());
    }
    return absl::OkStatus();
  }

  absl::Status Run(const Position& start) {
    changes::Merger merger(logs_.size(), options_.copy);
    const auto is_wanted = [&merger](size_t shard) { return merger.Wants(shard); };
    const auto add = std::bind_front(&changes::Merger::Add, &merger);
    if (!options_.copy) RETURN_IF_ERROR(TellPosition(start));
    for (absl::Duration wait; !merger.is_done();) {
      ASSIGN_OR_RETURN(const bool has_more, logs_.Pass(is_wanted, wait, add));
      wait = has_more ? absl::ZeroDuration() : kPositionInterval / 4;
      RETURN_IF_ERROR(merger.Advance(*this));
      for (const auto& grown = merger.grown(); grown && logs_.size() < grown->size();) {
        RETURN_IF_ERROR(OpenNext(*grown, OriginOf(*grown, logs_.size()), /*copy=*/false));
      }
      if (merger.is_inside_commit() || merger.position().empty()) continue;
      const bool is_due = merger.is_done() || run::Now() >= position_due_;
      if (is_due) RETURN_IF_ERROR(TellPosition(merger.position()));
      if (is_due || !has_more) RETURN_IF_ERROR(listener_.OnPause());
    }
    return absl::OkStatus();
  }

 private:
  absl::Status OpenNext(const Layout& layout, const Moment& from, bool copy) {
    const size_t shard = logs_.size();
    Moment to = options_.to;
    if (!end_.empty()) to = {.lsn = shard < end_.size() ? end_[shard].value() : 0};
    return logs_.Open(layout, {from, to, options_.ends_with_newest, /*has_rows=*/true, copy});
  }

  absl::Status TellPosition(const Position& position) {
    position_due_ = run::Now() + kPositionInterval;
    if (position == told_) return absl::OkStatus();
    RETURN_IF_ERROR(Announce(position));
    return listener_.OnPosition(changes::SumOf(position));
  }

  absl::Status Announce(const Position& position) {
    logs_.KeepFrom(position);
    told_ = position;
    if (position.size() == 1) return absl::OkStatus();
    return listener_.OnShardPosition(changes::PositionText(position));
  }

  absl::Status OnBegin(const Position& position) override {
    return listener_.OnBegin(changes::SumOf(position));
  }
  absl::Status OnSchema(changes::SchemaChange change) override {
    return listener_.OnSchema(std::move(change));
  }
  absl::Status OnRow(changes::RowChange change) override {
    return listener_.OnRow(std::move(change));
  }
  absl::Status OnCommit(const Position& position, std::optional<absl::Time> time) override {
    RETURN_IF_ERROR(Announce(position));
    return listener_.OnCommit(changes::SumOf(position), time);
  }

  const ChangeOptions& options_;
  ChangeListener& listener_;
  const Position end_;
  ShardLogs logs_;
  Position told_;  // the last position that the listener knows
  Instant position_due_;
};

}  // namespace

absl::Status TellShards(const ShardSource& source, ChangeListener& listener) {
  const ChangeOptions& options = source.options;
  ASSIGN_OR_RETURN(Position start, GivenPosition(options.from_position, options.from));
  ASSIGN_OR_RETURN(const Position end, GivenPosition(options.to_position, options.to));
  std::optional<ShardLogs> searched(source);
  if (start.empty()) {
    ASSIGN_OR_RETURN(start, FindPosition(*searched, options.from));
  }
  if (!end.empty() && (end.size() < start.size() || changes::SumOf(end) < changes::SumOf(start))) {
    return absl::InvalidArgumentError(
        "the end lies before the start; with shards, give it as a position or a time");
  }
  ShardTeller teller(source, listener, end);
  RETURN_IF_ERROR(teller.Open(start));
  searched.reset();
  source.first.Release();
  return teller.Run(start);
}

}  // namespace sextant::client

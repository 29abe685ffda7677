// See change_stream.h.
#include "client/change_stream.h"

#include <algorithm>
#include <utility>

#include "absl/time/clock.h"
#include "client/change_feed.h"
#include "client/change_teller.h"
#include "client/shard_changes.h"
#include "common/base/database.h"
#include "common/base/ids.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "sql/changes/shards/part.h"

namespace sextant::client {
namespace {

// A position ends with the id of its volume, which with shards is that of the first one.
std::string VolumeSuffix(uint64_t volume) { return "@" + FormatVolumeId(VolumeId(volume)); }

// Checks and removes the suffix, which the positions of release 0.5.0 lack. A position with one LSN
// moves into `moment`.
absl::Status AcceptPosition(const std::string& suffix, std::string* text, Moment* moment) {
  if (text->empty()) return absl::OkStatus();
  const std::string lsns = text->substr(0, text->find('@')), given = text->substr(lsns.size());
  const absl::StatusOr<changes::Position> position = changes::ParsePosition(lsns);
  if (!position.ok() || (!given.empty() && given.size() != suffix.size())) {
    return absl::InvalidArgumentError(
        Text("'", *text, "' is not a position: give one that a stream has told, unchanged"));
  }
  if (!given.empty() && given != suffix) {
    return absl::FailedPreconditionError(
        Text("the position is of volume ", given.substr(1), ", and this database is volume ",
             suffix.substr(1), ". If it was restored or made again, start again with a copy"));
  }
  *text = position->size() > 1 ? lsns : "";
  if (text->empty()) *moment = {.lsn = position->front().value()};
  return absl::OkStatus();
}

// Passes everything on, and adds the positions with their suffix.
class PositionNamer final : public ChangeListener {
 public:
  PositionNamer(std::string suffix, ChangeListener& next)
      : suffix_(std::move(suffix)), next_(next) {}

  absl::Status OnBegin(uint64_t lsn) override { return next_.OnBegin(lsn); }
  absl::Status OnSchema(changes::SchemaChange change) override {
    return next_.OnSchema(std::move(change));
  }
  absl::Status OnRow(changes::RowChange change) override { return next_.OnRow(std::move(change)); }
  absl::Status OnPause() override { return next_.OnPause(); }
  absl::Status OnShardPosition(const std::string& position) override {
    of_shards_ = position;
    return next_.OnShardPosition(position + suffix_);
  }
  absl::Status OnCommit(uint64_t lsn, std::optional<absl::Time> time) override {
    RETURN_IF_ERROR(Announce(lsn));
    return next_.OnCommit(lsn, time);
  }
  absl::Status OnPosition(uint64_t lsn) override {
    RETURN_IF_ERROR(Announce(lsn));
    return next_.OnPosition(lsn);
  }

 private:
  absl::Status Announce(uint64_t lsn) {
    const std::string lsns = of_shards_.empty() ? changes::PositionText({Lsn(lsn)}) : of_shards_;
    return next_.OnPositionText(lsns + suffix_);
  }

  const std::string suffix_;
  ChangeListener& next_;
  std::string of_shards_;
};

ChangeOptions WithEndAt(uint64_t vdl, ChangeOptions options) {
  options.to = {.lsn = std::max(vdl, options.from.lsn.value_or(0))};
  if (!options.from.lsn && !options.from.time) options.from.lsn = vdl;
  return options;
}

// Until the first split, if there is one. Then `rest` gets the start for the shards.
absl::Status TellVolume(ChangeFeed& feed, const VolumeFacts& facts, ChangeListener& listener,
                        const ChangeStream::TellPast& tell_past, ChangeOptions* rest) {
  if (facts.is_raw) {
    return absl::InvalidArgumentError(
        "this database is a raw volume, which has no rows: read its record logs or its pages");
  }
  const ChangeOptions options = rest->ends_with_newest ? WithEndAt(facts.vdl, *rest) : *rest;
  ChangeTeller teller(options, listener);
  absl::Status status = feed.Run(facts, teller, tell_past);
  rest->from = teller.position() ? teller.start() : rest->from;
  rest->copy &= !teller.position();
  return status;
}

}  // namespace

class ChangeStream::Live {
 public:
  Live(std::vector<std::string> endpoints, const ChangeOptions& options)
      : endpoints(std::move(endpoints)), feeds(options) {}

  const std::vector<std::string> endpoints;
  ChangeFeeds feeds;
};

ChangeStream::ChangeStream(const std::vector<std::string>& endpoints, ChangeOptions options)
    : options_(std::move(options)), live_(std::make_unique<Live>(endpoints, options_)) {}
ChangeStream::~ChangeStream() = default;

void ChangeStream::Cancel() { live_->feeds.Cancel(); }

absl::Status ChangeStream::Run(ChangeListener& listener, const TellPast& tell_past) {
  if (options_.from.time >
      std::min(absl::Now(), options_.to.time.value_or(absl::InfiniteFuture()))) {
    return absl::InvalidArgumentError("the start lies in the future, or after the end");
  }
  std::shared_ptr<ChangeFeed> feed = live_->feeds.Open(live_->endpoints);
  ASSIGN_OR_RETURN(ShardNodes shards, feed->ListShards());
  const bool has_shards = shards.size() > 1 && shards.contains(kMainDatabase);
  if (has_shards) feed = live_->feeds.Open(shards[kMainDatabase]);
  ASSIGN_OR_RETURN(const VolumeFacts facts, feed->Facts());
  const std::string suffix = VolumeSuffix(facts.volume);
  ChangeOptions rest = options_;
  RETURN_IF_ERROR(AcceptPosition(suffix, &rest.from_position, &rest.from));
  RETURN_IF_ERROR(AcceptPosition(suffix, &rest.to_position, &rest.to));
  PositionNamer namer(suffix, listener);
  if (rest.from_position.empty() && rest.to_position.empty()) {
    const absl::Status status = TellVolume(*feed, facts, namer, tell_past, &rest);
    if (has_shards && rest.from.lsn && absl::IsFailedPrecondition(status)) {
      return absl::FailedPreconditionError(
          Text(View(status.message()), ". With shards, continue from a position, not an LSN"));
    }
    if (status != changes::ShardRefusal()) return status;
  }
  return TellShards({live_->feeds, *feed, rest, tell_past}, namer);
}

}  // namespace sextant::client

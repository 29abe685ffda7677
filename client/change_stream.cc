// See change_stream.h.
#include "client/change_stream.h"

#include <algorithm>
#include <utility>

#include "absl/time/clock.h"
#include "client/change_feed.h"
#include "client/change_teller.h"
#include "client/shard_changes.h"
#include "common/base/database.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::client {
namespace {

ChangeOptions WithEndAt(uint64_t vdl, ChangeOptions options) {
  options.to = {.lsn = std::max(vdl, options.from.lsn.value_or(0))};
  if (!options.from.lsn && !options.from.time) options.from.lsn = vdl;
  return options;
}

// Until the first split, if there is one. Then `rest` gets the start for the shards.
absl::Status TellVolume(ChangeFeed& feed, ChangeListener& listener,
                        const ChangeStream::TellPast& tell_past, ChangeOptions* rest) {
  ASSIGN_OR_RETURN(const VolumeFacts facts, feed.Facts());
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
  ChangeOptions rest = options_;
  if (rest.from_position.empty() && rest.to_position.empty()) {
    const absl::Status status = TellVolume(*feed, listener, tell_past, &rest);
    if (has_shards && rest.from.lsn && absl::IsFailedPrecondition(status)) {
      return absl::FailedPreconditionError(
          Text(View(status.message()), ". With shards, continue from a position, not an LSN"));
    }
    if (status != changes::ShardRefusal()) return status;
  }
  return TellShards({live_->feeds, *feed, rest, tell_past}, listener);
}

}  // namespace sextant::client

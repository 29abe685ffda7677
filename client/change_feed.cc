// See change_feed.h.
#include "client/change_feed.h"

#include <grpcpp/completion_queue.h>

#include <deque>
#include <optional>

#include "absl/time/clock.h"
#include "client/held_point.h"
#include "client/log_follower.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/page/time_stamp.h"
#include "common/rpc/database_address.h"
#include "common/run/clock.h"
#include "common/volume/region_claim.h"

namespace sextant::client {
namespace {

constexpr absl::Duration kHoldInterval = absl::Seconds(1);
constexpr absl::Duration kPrefetchTimeout = absl::Seconds(2);
constexpr size_t kMaxPrefetched = 1024;
// docs/design/formats.md, "Commit time": a smaller stamp counts from the commit before.
constexpr uint64_t kFirstAbsoluteStamp = 1'000'000;

std::optional<absl::Time> TimeOf(const LogRecord& last, std::optional<absl::Time> previous) {
  const std::optional<uint64_t> stamp = page::ReadTimeStamp(last.payload, last.is_image);
  if (stamp >= kFirstAbsoluteStamp) previous = absl::UnixEpoch();
  if (!stamp || !previous) return std::nullopt;
  return *previous + absl::Microseconds(*stamp);
}

// A writer that was replaced answers FAILED_PRECONDITION, which here would mean a lost history.
absl::Status FencedAsUnavailable(const absl::Status& status) {
  const bool is_fenced = absl::IsFailedPrecondition(status) && InfoOf(status).is_retriable;
  return is_fenced ? absl::UnavailableError(status.message()) : status;
}

std::vector<changes::PageRedo> RedoOf(const MiniTransaction& commit) {
  std::vector<changes::PageRedo> redo;
  redo.reserve(commit.records.size());
  for (const LogRecord& r : commit.records) {
    redo.push_back({PageNo(r.page), r.is_image, r.payload, /*is_first=*/r.prev_page_lsn == 0});
  }
  return redo;
}

}  // namespace

ChangeFeed::ChangeFeed(const std::vector<std::string>& endpoints, const ChangeOptions& options)
    : volume_(endpoints, {.patience = options.patience}),
      calls_(std::make_shared<VolumeCalls>(endpoints, VolumeOptions{.patience = options.patience})),
      database_addresses_(rpc::DatabaseAddressesIn(endpoints)),
      name_(options.name.empty() ? "client" : options.name) {}

absl::StatusOr<VolumeFacts> ChangeFeed::Facts() {
  absl::StatusOr<VolumeFacts> facts = volume_.Facts();
  RETURN_IF_ERROR(FencedAsUnavailable(facts.status()));
  return facts;
}

absl::StatusOr<ShardNodes> ChangeFeed::ListShards() {
  v1::GetVolumeRequest request;
  request.set_with_shards(true);
  v1::GetVolumeResponse response;
  RETURN_IF_ERROR(FencedAsUnavailable(calls_->Read([&](const VolumeNode& node) {
    grpc::ClientContext context;
    context.set_deadline(calls_->ReadDeadline());
    return TriedRead(node.stub->GetVolume(&context, request, &response), node);
  })));
  ShardNodes shards;
  for (const v1::GetVolumeResponse::Shard& shard : response.shards()) {
    shards[shard.name()].assign(shard.nodes().begin(), shard.nodes().end());
    for (const std::string& address : database_addresses_) {
      shards[shard.name()].push_back(rpc::AtDatabase(address, shard.name()));
    }
  }
  return shards;
}

absl::Status ChangeFeed::Run(const VolumeFacts& facts, ChangeTeller& teller,
                             const ChangeStream::TellPast& tell_past) {
  while (true) {
    absl::Status live = FencedAsUnavailable(FeedLive(facts.page_bytes, teller));
    if (!absl::IsOutOfRange(live) || !tell_past || teller.is_inside_commit()) return live;
    const std::optional<uint64_t> before = teller.position();
    RETURN_IF_ERROR(tell_past(facts.volume, teller));
    if (teller.is_done()) return teller.Pause();
    if (teller.position() != before) continue;
    return absl::OutOfRangeError(Text("the archive cannot continue after LSN ", *before,
                                      ", and neither can the cluster (", live.message(),
                                      "): start again with a copy"));
  }
}

absl::Status ChangeFeed::FeedLive(uint32_t page_bytes, ChangeTeller& teller) {
  const Moment start = teller.start();
  ASSIGN_OR_RETURN(hold_, start.lsn ? HoldCommit(*start.lsn) : HoldMoment(calls_, start));
  RETURN_IF_ERROR(teller.Begin(this, Lsn(hold_->lsn()), page_bytes));
  const absl::Status status = Follow(teller);
  SetTail(nullptr);
  // The node's refusal does not say whether the position is too old or lost.
  if (absl::IsOutOfRange(status)) RETURN_IF_ERROR(HoldCommit(*teller.position()).status());
  return status;
}

void ChangeFeed::Cancel() {
  const std::lock_guard lock(mutex_);
  is_cancelled_ = true;
  if (tail_ != nullptr) tail_->Cancel();
}

absl::StatusOr<changes::PageBytes> ChangeFeed::Read(Lsn read_point, PageNo page) {
  if (is_cancelled_) return absl::CancelledError("interrupted");
  if (auto ready = prefetched_.extract({read_point, page})) return std::move(ready.mapped());
  ASSIGN_OR_RETURN(Page read, volume_.ReadPage(page.value(), read_point.value()));
  return std::make_shared<const std::string>(std::move(read.bytes));
}

// All in one round trip. Read repeats what fails here.
void ChangeFeed::Prefetch(Lsn read_point, const std::vector<PageNo>& pages) {
  const absl::StatusOr<VolumeNode> node = calls_->Connect(
      Preference::kWriter, run::Now() + kPrefetchTimeout, [this] { return is_cancelled_.load(); });
  if (!node.ok()) return;
  if (prefetched_.size() > kMaxPrefetched) prefetched_.clear();
  struct Call {
    PageNo page;
    grpc::ClientContext context;
    v1::ReadPageResponse response;
    grpc::Status status;
  };
  grpc::CompletionQueue queue;
  std::deque<Call> calls;
  for (const PageNo page : pages) {
    if (prefetched_.contains({read_point, page})) continue;
    Call& call = calls.emplace_back();
    call.page = page;
    call.context.set_deadline(absl::ToChronoTime(absl::Now() + kPrefetchTimeout));
    v1::ReadPageRequest request;
    request.set_page(page.value());
    request.set_read_point(read_point.value());
    node->stub->AsyncReadPage(&call.context, request, &queue)
        ->Finish(&call.response, &call.status, &call);
  }
  queue.Shutdown();
  void* tag = nullptr;
  for (bool is_ok = false; queue.Next(&tag, &is_ok);) {
    Call& call = *static_cast<Call*>(tag);
    if (!is_ok || !call.status.ok()) continue;
    prefetched_[{read_point, call.page}] =
        std::make_shared<const std::string>(std::move(*call.response.mutable_image()));
  }
}

// Any LSN can be read at, but only a commit's gives a whole database.
absl::StatusOr<std::unique_ptr<ReadPoint>> ChangeFeed::HoldCommit(uint64_t lsn) {
  if (lsn == 0) return HoldReadPoint(calls_, lsn);
  ASSIGN_OR_RETURN(const VolumeFacts facts, volume_.Facts());
  if (lsn > facts.vdl) return NotInHistory(lsn, facts.vdl);
  absl::StatusOr<std::unique_ptr<ReadPoint>> held = HoldMoment(calls_, {.lsn = lsn});
  if (held.ok() && (*held)->lsn() != lsn) return NotInHistory(lsn, (*held)->lsn());
  if (!absl::IsOutOfRange(held.status())) return held;
  // The writer remembers a limited number of commits. The log may go back further.
  absl::StatusOr<std::unique_ptr<ReadPoint>> exact = HoldReadPoint(calls_, lsn);
  if (!exact.ok()) return absl::IsUnavailable(exact.status()) ? std::move(exact) : std::move(held);
  const absl::StatusOr<MiniTransaction> end = FollowLog(calls_, lsn - 1)->Next();
  // A log that is collected exactly through the commit still has all that follows it.
  if (absl::IsOutOfRange(end.status())) return exact;
  RETURN_IF_ERROR(end.status());
  return end->lsn == lsn ? std::move(exact) : std::move(held);
}

absl::Status ChangeFeed::Follow(ChangeTeller& teller) {
  std::optional<absl::Time> time;  // of the commit at the position
  absl::Time complete = absl::InfinitePast();
  const auto on_response = [&](const v1::TailResponse& response) {
    if (response.complete_us() == 0) return;
    // A response that lacks the time of its sending has that of the commit before the tail.
    const absl::Time said = absl::FromUnixMicros(response.complete_us());
    if (response.sent_us() == 0) time = said;
    if (response.sent_us() != 0) complete = said;
  };
  SetTail(FollowLog(calls_, *teller.position(), {name_, on_response}));
  uint64_t epoch = 0;
  Instant hold_due = run::Now() + kHoldInterval;
  while (!teller.is_done()) {
    ASSIGN_OR_RETURN(const MiniTransaction commit, tail_->Next());
    if (is_cancelled_) return absl::CancelledError("interrupted");
    if (commit.records.empty()) {
      RETURN_IF_ERROR(teller.Pause(complete));
    } else {
      // A promotion leaves a gap. Without one, another history has used the same LSNs. Within a
      // block epochs prove nothing, because a failover begins one too.
      const LogRecord& first = commit.records.front();
      if (epoch != 0 && first.lsn == *teller.position() + 1 &&
          !volume::IsSameBlock(VolumeEpoch(epoch), VolumeEpoch(first.epoch))) {
        return absl::FailedPreconditionError(
            "a forced promotion has lost changes that were told: start again with a copy");
      }
      epoch = first.epoch;
      time = TimeOf(commit.records.back(), time);
      RETURN_IF_ERROR(teller.Tell(Lsn(commit.lsn), time, RedoOf(commit)));
    }
    if (run::Now() < hold_due || hold_->lsn() >= teller.kept()) continue;
    ASSIGN_OR_RETURN(hold_, HoldReadPoint(calls_, teller.kept()));
    hold_due = run::Now() + kHoldInterval;
  }
  return teller.Pause();
}

void ChangeFeed::SetTail(std::unique_ptr<LogTail> tail) {
  const std::lock_guard lock(mutex_);
  tail_.swap(tail);
  if (is_cancelled_ && tail_ != nullptr) tail_->Cancel();
}

std::shared_ptr<ChangeFeed> ChangeFeeds::Open(const std::vector<std::string>& endpoints) {
  auto feed = std::make_shared<ChangeFeed>(endpoints, options_);
  const std::lock_guard lock(mutex_);
  if (is_cancelled_) feed->Cancel();
  std::erase_if(feeds_, [](const std::weak_ptr<ChangeFeed>& old) { return old.expired(); });
  feeds_.push_back(feed);
  return feed;
}

void ChangeFeeds::Cancel() {
  const std::lock_guard lock(mutex_);
  is_cancelled_ = true;
  for (const std::weak_ptr<ChangeFeed>& each : feeds_) {
    if (const std::shared_ptr<ChangeFeed> feed = each.lock()) feed->Cancel();
  }
}

}  // namespace sextant::client

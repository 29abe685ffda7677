// See reader_feed.h.
#include "compute-node/volume/reader_feed.h"

#include <algorithm>
#include <optional>
#include <string>

#include "common/base/status.h"
#include "common/rpc/clock.h"
#include "common/rpc/logging.h"
#include "compute-node/pages/cache_warmer.h"
#include "spdlog/spdlog.h"

namespace sextant::compute {
namespace {

// The approximate size of a message. A larger mini-transaction travels alone.
constexpr uint64_t kMessageBytes = 256 * 1024;
// Encoded redo that is kept for other readers.
constexpr uint64_t kEncodedBytes = 4 << 20;
// The commit times that a reader gets when it jumps, for time travel.
constexpr size_t kHistoryCommits = 65536;
// So many commits in one message show a load under which a commit takes milliseconds anyway.
constexpr size_t kBusyCommits = 8;
// Readers of a large volume learn of new members at most so often.
constexpr absl::Duration kLargeShapeInterval = absl::Milliseconds(250);
// The longest pause between two rounds.
constexpr absl::Duration kFeedIdle = absl::Milliseconds(250);

absl::Status StreamReplacedError() {
  return absl::AbortedError("the reader has opened another redo stream");
}

}  // namespace

// One reader's next message, while it is being made.
struct ReaderFeed::Outgoing {
  FollowerId id;
  std::shared_ptr<RedoFollower> follower;
  Followers::Plan plan;
  RedoFeedState feed;
  int64_t complete_us = 0;  // for feed.vdl
  std::vector<std::shared_ptr<const AppendedMtr>> mtrs;
  Lsn through;
  std::optional<Lsn> too_large;
  protocol::FollowMessage message;
  bool is_gone = false;
};

ReaderFeed::ReaderFeed(WriterState* state, Followers* followers, const RedoRing* ring,
                       const CommitHistory* history, ReadHolds* holds, const PageCache* cache)
    : state_(*state),
      followers_(*followers),
      ring_(*ring),
      history_(*history),
      holds_(*holds),
      cache_(*cache),
      encoder_(kEncodedBytes, state->options().mtr_limits) {}

absl::StatusOr<FollowerId> ReaderFeed::Follow(const protocol::FollowHello& hello,
                                              std::shared_ptr<RedoFollower> follower) {
  RETURN_IF_ERROR(state_.CheckOpen());
  WriterState::Lock lock = state_.lock();
  if (state_.is_shut_down()) return ShuttingDownError();
  const FollowerId id(next_id_++);
  ASSIGN_OR_RETURN(const std::optional<FollowerId> replaced,
                   followers_.Add(id, hello, FeedState(), rpc::SteadyNow()));
  holds_.HoldFor(hello.lowest_read_point);
  if (replaced) {
    if (auto old = streams_.extract(*replaced)) replaced_.push_back(std::move(old.mapped()));
  }
  streams_[id] = std::move(follower);
  lock.unlock();
  spdlog::info("reader follows{}", rpc::Fields("reader", hello.node, "after", hello.after));
  Wake();
  return id;
}

void ReaderFeed::FollowerProgressed(FollowerId id, const protocol::FollowProgress& progress) {
  WriterState::Lock lock = state_.lock();
  const bool asks = followers_.Progressed(id, progress, rpc::SteadyNow());
  holds_.RenewFor(progress.renewed, rpc::SteadyNow());
  holds_.HoldFor(progress.lowest_read_point);
  lock.unlock();
  if (asks) Wake();
}

void ReaderFeed::FollowerSent(FollowerId id) {
  WriterState::Lock lock = state_.lock();
  followers_.Sent(id);
  lock.unlock();
  Wake();
}

void ReaderFeed::StopFollowing(FollowerId id) {
  const WriterState::Lock lock = state_.lock();
  followers_.Remove(id);
  streams_.erase(id);
}

void ReaderFeed::Start() {
  task_.Start("redo-feed", [this] {
    // What is appended during this pause shares the next message.
    if (const absl::Duration pause = RunRound(); pause > absl::ZeroDuration()) task_.Sleep(pause);
    return std::min(kFeedIdle, state_.options().followers.heartbeat);
  });
}

void ReaderFeed::Shutdown() {
  task_.Stop();
  EndAllStreams(ShuttingDownError());
}

// A reader can show nothing above VDL. Redo that is sent before VDL moves costs a second message,
// and competes with the commit that waits for its quorum.
bool ReaderFeed::HasNews() {
  if (streams_.empty()) return false;
  const Lsn vdl = state_.writer().vdl();
  return std::exchange(woken_at_, vdl) != vdl;
}

std::vector<FollowerStatus> ReaderFeed::Status() const {
  std::vector<FollowerStatus> readers = followers_.Status(ring_.begin(), rpc::SteadyNow());
  for (FollowerStatus& reader : readers) {
    if (reader.is_holding)
      reader.held = holds_.HeldAbove(std::max(reader.lowest_read_point, state_.writer().pgmrpl()));
  }
  return readers;
}

RedoFeedState ReaderFeed::FeedState() const {
  const Writer& writer = state_.writer();
  return {.volume = state_.recovered().descriptor.volume,
          .epoch = state_.recovered().epoch,
          .begin = ring_.begin(),
          .vdl = writer.vdl(),
          .head = writer.head(),
          .shape = shape_version_,
          .can_commit = writer.CanCommit(rpc::SteadyNow()).ok()};
}

// A shape lists all groups, so in a large volume one serves for several changes of members. New
// groups cannot wait, because their redo follows.
void ReaderFeed::AdvanceShape(Instant now) {
  const Writer& writer = state_.writer();
  const uint32_t groups = writer.geometry().pg_count;
  const bool may_wait = groups > volume::kMaxSmallVolumeGroups && groups == shape_groups_;
  if (writer.shape_version() == shape_version_ || (may_wait && now < next_shape_at_)) return;
  shape_version_ = writer.shape_version();
  shape_groups_ = groups;
  next_shape_at_ = now + kLargeShapeInterval;
}

// --- on the feed's thread, or after it has stopped, so that a stream has one caller at a time

absl::Duration ReaderFeed::RunRound() {
  if (state_.phase() == VolumePhase::kFenced) EndAllStreams(state_.CheckOpen());
  WriterState::Lock lock = state_.lock();
  const auto replaced = std::exchange(replaced_, {});
  std::vector<Outgoing> all = PlanMessages();
  lock.unlock();
  for (const auto& follower : replaced) follower->End(StreamReplacedError());
  if (all.empty()) return absl::ZeroDuration();
  for (Outgoing& out : all) Encode(&out);
  lock.lock();
  for (Outgoing& out : all) RecordMessage(&out);
  lock.unlock();
  // A longer pause must not limit the bytes that a reader gets in a second.
  const bool is_busy = std::ranges::all_of(all, [](const Outgoing& out) {
    return out.mtrs.size() >= kBusyCommits && out.message.mtrs.size() < kMessageBytes / 8;
  });
  for (Outgoing& out : all) {
    if (!out.is_gone) out.follower->Send(std::move(out.message));
  }
  return is_busy ? state_.options().busy_feed_interval : state_.options().feed_interval;
}

void ReaderFeed::EndAllStreams(const absl::Status& why) {
  WriterState::Lock lock = state_.lock();
  const auto replaced = std::exchange(replaced_, {});
  const auto streams = std::exchange(streams_, {});
  for (const auto& [id, follower] : streams) followers_.Remove(id);
  lock.unlock();
  for (const auto& follower : replaced) follower->End(StreamReplacedError());
  for (const auto& [id, follower] : streams) follower->End(why);
}

std::vector<ReaderFeed::Outgoing> ReaderFeed::PlanMessages() {
  std::vector<Outgoing> all;
  if (state_.is_shut_down() || streams_.empty()) return all;
  const Instant now = rpc::SteadyNow();
  AdvanceShape(now);
  const RedoFeedState feed = FeedState();
  for (const FollowerId id : followers_.Idle()) {
    const auto plan = followers_.Next(id, feed, now);
    if (!plan) continue;
    Outgoing& out =
        all.emplace_back(Outgoing{id, streams_.at(id), *plan, feed, history_.CompleteMicros()});
    ring_.Read(plan->after, feed.head, kMessageBytes, &out.mtrs);
    AddHeaders(&out);
  }
  return all;
}

// Adds the volume's shape and the start of the stream, where the plan calls for them.
void ReaderFeed::AddHeaders(Outgoing* out) const {
  Writer& writer = state_.writer();
  const Followers::Plan& plan = out->plan;
  if (plan.tells_shape) {
    protocol::VolumeShape& shape = out->message.shape.emplace();
    shape.descriptor = {out->feed.volume, writer.geometry()};
    for (uint32_t pg = 0; pg < writer.geometry().pg_count; ++pg) {
      shape.memberships.push_back(writer.MembershipOf(PgId(pg)));
    }
  }
  if (!plan.starts) return;
  out->message.start = {.epoch = out->feed.epoch, .is_jump = plan.is_jump, .after = plan.after};
  if (!plan.is_jump) return;
  out->message.start->tails = writer.DurableTails();
  out->message.start->history = history_.times().Newest(kHistoryCommits);
}

void ReaderFeed::Encode(Outgoing* out) {
  if (out->plan.hot_pages) out->message.hot_pages = ListHotPages(cache_, *out->plan.hot_pages);
  out->through = out->plan.after;
  for (const auto& mtr : out->mtrs) {
    const std::string* bytes = encoder_.Encode(*mtr);
    if (bytes == nullptr) {
      out->too_large = mtr->commit_lsn;
      return;
    }
    if (!out->message.mtrs.empty() && out->message.mtrs.size() + bytes->size() > kMessageBytes) {
      return;
    }
    out->message.mtrs += *bytes;
    out->through = mtr->commit_lsn;
  }
}

void ReaderFeed::RecordMessage(Outgoing* out) {
  const std::optional<Lsn> vdl = followers_.Send(out->id, out->plan, out->through, out->too_large,
                                                 out->feed, rpc::SteadyNow());
  out->is_gone = !vdl;
  if (!vdl) return;
  out->message.durable = {.vdl = *vdl,
                          .floor = state_.writer().pgmrpl(),
                          .steps = history_.times().Steps(out->plan.notified, *vdl),
                          .complete_us = *vdl == out->feed.vdl ? out->complete_us : 0,
                          .sent_at_us = absl::ToInt64Microseconds(rpc::SteadyNow() - Instant()),
                          .age_us = absl::ToInt64Microseconds(holds_.HeldAbove(*vdl).age)};
}

}  // namespace sextant::compute

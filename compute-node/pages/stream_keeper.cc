// See stream_keeper.h.
#include "compute-node/pages/stream_keeper.h"

#include <random>
#include <utility>

#include "common/rpc/logging.h"
#include "spdlog/spdlog.h"

namespace sextant::compute {

StreamKeeper::StreamKeeper(const GrpcPeerOptions* options, PeerChannels* channels, PeerCalls* calls,
                           run::TimerQueue* timers, AskRoute ask_route)
    : options_(*options),
      channels_(*channels),
      calls_(*calls),
      timers_(timers),
      ask_route_(std::move(ask_route)),
      prng_(std::random_device()()),
      backoff_(options->reconnect_min, options->reconnect_max) {}

void StreamKeeper::Open(StoragePeer::StreamEvents events) {
  {
    std::lock_guard lock(mutex_);
    events_ = std::move(events);
  }
  Connect();
}

void StreamKeeper::SetNeeded(bool is_needed) {
  std::unique_lock lock(mutex_);
  is_needed_ = is_needed;
  const bool resumes = is_needed && std::exchange(is_resting_, false);
  const std::shared_ptr<AppendStream> stream = stream_;
  lock.unlock();
  if (resumes) Connect();
  if (!is_needed && stream) stream->Cancel();
}

void StreamKeeper::Close() {
  std::unique_lock lock(mutex_);
  is_shut_down_ = true;
  const std::shared_ptr<AppendStream> stream = stream_;
  const std::shared_ptr<RedoLink> link = link_;
  const run::TimerQueue::Id timer = std::exchange(reconnect_timer_, 0);
  lock.unlock();
  if (stream) stream->Cancel();
  if (link) link->End(absl::CancelledError("closed by this side"));
  if (timer != 0 && timers_->Cancel(timer)) calls_.End();
}

std::shared_ptr<AppendStream> StreamKeeper::stream() {
  std::lock_guard lock(mutex_);
  return stream_;
}

// A stream to a node that is away would be "up" until gRPC finds out: ask for its status first.
void StreamKeeper::Connect() {
  const auto answered = [this](const absl::StatusOr<protocol::NodeStatus>& status) {
    if (!status.ok()) {
      if (events_.on_absent) events_.on_absent();
      return Reconnect(/*was_silent=*/true);
    }
    if (status->node != options_.node) {
      spdlog::error(
          "the storage node at this address does not have the configured name{}",
          rpc::Fields("address", route_.host, "expected", options_.node, "name", status->node));
      return Reconnect();
    }
    for (const protocol::SegmentStatus& segment : status->segments) {
      pg_count_ = segment.descriptor.geometry.pg_count;
    }
    if (!route_.takes_redo_channel) return StreamUp(nullptr);
    OpenLink();
  };
  ask_route_(&route_, answered);
}

void StreamKeeper::OpenLink() {
  if (!calls_.Begin()) return;
  const auto opened = [this](const absl::Status& status) {
    if (status.ok()) {
      StreamUp(Link());
    } else if (absl::IsFailedPrecondition(status) || absl::IsDeadlineExceeded(status)) {
      Reconnect();  // another node is there by now, or the connection is silent
    } else {
      NoLink(status);
    }
    calls_.End();
  };
  std::unique_lock lock(mutex_);
  auto link = RedoLink::Open(
      loop_.get(),
      {calls_.peer(), options_.node, route_.host, route_.address, options_.max_queued_bytes},
      opened);
  if (link.ok()) {
    link_ = *std::move(link);
    timers_->After(hello_timeouts_.Next(), [weak = std::weak_ptr(link_)] {
      if (const std::shared_ptr<RedoLink> late = weak.lock()) late->GiveUpOpening();
    });
    if (is_shut_down_) link_->End(absl::CancelledError("closed by this side"));
    return;
  }
  lock.unlock();
  opened(link.status());
}

std::shared_ptr<RedoLink> StreamKeeper::Link() {
  std::lock_guard lock(mutex_);
  return link_;
}

// What lies between may know gRPC alone.
void StreamKeeper::NoLink(const absl::Status& why) {
  if (!absl::IsCancelled(why)) {
    spdlog::warn("no redo channel to a storage node; sending batches by gRPC{}",
                 rpc::Fields("node", options_.node, "error", why));
  }
  StreamUp(nullptr);
}

void StreamKeeper::StreamUp(std::shared_ptr<RedoLink> link) {
  if (!calls_.Begin()) return;
  {
    std::lock_guard lock(mutex_);
    backoff_.Reset();
    hello_timeouts_.Reset();
    stream_ = AppendStream::Start(channels_.LastChannel(), std::move(link),
                                  {calls_.peer(), options_.max_queued_bytes},
                                  {[this](const protocol::AppendAck& ack) { events_.on_ack(ack); },
                                   [this](const protocol::EpochAnswer& answer) {
                                     if (events_.on_answer) events_.on_answer(answer);
                                   },
                                   [this](const absl::Status& why) { StreamDown(why); }});
  }
  events_.on_up();
  bool is_over = false;
  {
    std::lock_guard lock(mutex_);
    is_announced_ = true;
    is_over = pending_end_.has_value();
  }
  if (is_over) AnnounceDown();
}

void StreamKeeper::StreamDown(const absl::Status& why) {
  {
    std::lock_guard lock(mutex_);
    stream_ = nullptr;
    pending_end_ = why;
    if (!is_announced_) return;  // on_up is still under way: StreamUp goes on
  }
  AnnounceDown();
}

void StreamKeeper::AnnounceDown() {
  absl::Status why;
  bool is_wanted = false;
  {
    std::lock_guard lock(mutex_);
    if (!pending_end_) return;
    why = *std::exchange(pending_end_, std::nullopt);
    is_announced_ = false;
    is_wanted = !is_shut_down_;
  }
  if (is_wanted) events_.on_down(why);
  Reconnect();
  calls_.End();
}

void StreamKeeper::Reconnect(bool was_silent) {
  if (!calls_.Begin()) return;
  std::unique_lock lock(mutex_);
  if (!is_needed_) {
    is_resting_ = true;
    backoff_.Reset();
    lock.unlock();
    return calls_.End();
  }
  const absl::Duration delay = backoff_.Next() * (50 + static_cast<int>(prng_.Below(100))) / 100;
  reconnect_timer_ = timers_->After(delay, [this, was_silent] {
    {
      std::lock_guard lock(mutex_);
      reconnect_timer_ = 0;
    }
    if (was_silent) channels_.Renew();
    Connect();
    calls_.End();
  });
  if (!is_shut_down_ || !timers_->Cancel(std::exchange(reconnect_timer_, 0))) return;
  lock.unlock();  // the peer may be destroyed as soon as the call has ended
  calls_.End();
}

}  // namespace sextant::compute

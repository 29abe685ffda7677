// See reader_volume.h. Following the writer; pages are in reader_volume_pages.cc.
#include "compute-node/volume/reader_volume.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/base/text.h"
#include "common/protocol/lag_limit.h"
#include "common/rpc/clock.h"
#include "common/rpc/logging.h"
#include "spdlog/spdlog.h"

namespace sextant::compute {
namespace {

constexpr char kWriterIsSilent[] = "nothing has come from the writer for several seconds";

}  // namespace

ReaderVolume::ReaderVolume(ReaderVolumeOptions options,
                           std::vector<std::unique_ptr<StoragePeer>> peers,
                           std::unique_ptr<RedoSource> source)
    : options_(std::move(options)),
      peers_(std::move(peers)),
      cache_(std::make_shared<PageCache>(options_.page_cache_bytes, options_.page_cache_shards,
                                         options_.remembered_changes, options_.page_file)),
      fetcher_(PeersOf(peers_), &timers_, options_.fetch, run::Random64()),
      reads_(cache_.get(), &fetcher_, this, options_.parent.get()),
      source_(std::move(source)),
      machine_(options_.node, options_.machine),
      commits_(options_.max_waits),
      points_(&mutex_, options_.fetch.deadline, options_.read_point_grace),
      held_alarm_(options_.large_held_bytes) {
  SEXTANT_CHECK(options_.storage_nodes.size() == peers_.size());
  for (uint32_t i = 0; i < peers_.size(); ++i) indexes_[options_.storage_nodes[i]] = NodeIndex(i);
}

ReaderVolume::~ReaderVolume() { Shutdown(); }

void ReaderVolume::Start(std::function<void()> on_open) {
  on_open_ = std::move(on_open);
  Tick();
}

absl::Status ReaderVolume::CheckOpen() const {
  if (is_open_.load(std::memory_order_acquire)) return absl::OkStatus();
  std::lock_guard lock(mutex_);
  return absl::UnavailableError(Text("this reader has not reached the writer yet: ", detail_));
}

absl::Status ReaderVolume::WaitUntilOpen(absl::Duration timeout) {
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, timeout, [this] { return is_open_ || is_shut_down_; });
  if (is_open_) return absl::OkStatus();
  return absl::DeadlineExceededError(Text("the writer was not reached: ", detail_));
}

void ReaderVolume::Connect() {
  protocol::FollowHello hello;
  {
    std::lock_guard stream_lock(stream_mutex_);
    std::lock_guard lock(mutex_);
    if (is_shut_down_) return;
    stream_lag_ = {};
    hello = machine_.Begin(is_open_ ? LowestPoint() : Lsn());
  }
  source_->Open(std::move(hello),
                {[this](const ComputeNodeName& writer) { Found(writer); },
                 [this](protocol::FollowMessage message) { Took(std::move(message)); },
                 [this](const absl::Status& why) { Ended(why); }});
}

void ReaderVolume::Found(const ComputeNodeName& writer) {
  std::lock_guard lock(mutex_);
  writer_ = writer;
  heard_at_ = rpc::SteadyNow();
}

void ReaderVolume::Took(protocol::FollowMessage message) {
  if (message.hot_pages) warmer_.Take(*std::move(message.hot_pages));
  bool is_first = false;
  absl::Status refused;
  {
    std::lock_guard stream_lock(stream_mutex_);
    if (message.durable) stream_lag_.Note(*message.durable, rpc::SteadyNow());
    const auto step = machine_.Take(std::move(message));
    if (step.ok()) {
      is_first = !is_open_;
      Apply(*step);
      Publish(*step);
    } else {
      refused = step.status();
    }
  }
  if (is_first) {
    spdlog::info("reader is open{}", rpc::Fields("vdl", vdl()));
    if (on_open_) on_open_();
  }
  if (refused.ok()) return;
  spdlog::warn("reader is restarting its redo stream{}", rpc::Fields("error", refused));
  source_->Close();
}

// Pages first, VDL afterwards: nobody reads what lies above the published VDL.
void ReaderVolume::Apply(const RedoReader::Step& step) {
  uint64_t applied = 0, dropped = 0, invalidated = 0, bytes = 0;
  if (step.is_jump) {
    cache_->Missed(step.published_before, step.jumped_to);
    if (is_open_) {
      spdlog::warn("reader jumps{}",
                   rpc::Fields("from", step.published_before, "to", step.jumped_to));
    }
  }
  for (const auto& mtr : step.apply) {
    for (size_t i = 0; i < mtr->changes.size(); ++i) {
      bytes += mtr->changes[i].payload.size();
      const auto outcome = cache_->Apply(mtr->changes[i], mtr->first_lsn + i, mtr->is_notice);
      if (!outcome.ok()) {
        spdlog::error("redo does not fit a cached page, which is dropped{}",
                      rpc::Fields("error", outcome.status()));
      }
      const auto what = outcome.value_or(PageCache::Applied::kInvalidated);
      applied += what == PageCache::Applied::kApplied;
      dropped += what == PageCache::Applied::kNotCached;
      invalidated += what == PageCache::Applied::kInvalidated;
    }
  }
  std::lock_guard lock(mutex_);
  redo_bytes_ += bytes;
  applied_changes_ += applied;
  dropped_changes_ += dropped;
  invalidated_changes_ += invalidated;
}

void ReaderVolume::Publish(const RedoReader::Step& step) {
  std::vector<WaitRelease> releases;
  const Instant now = rpc::SteadyNow();
  const int64_t now_us = absl::ToUnixMicros(run::WallTime());
  {
    std::lock_guard lock(mutex_);
    if (step.has_new_shape) {
      shape_ = machine_.shape();
      is_member_.clear();
    }
    tails_ = machine_.tails();
    RaiseFloor(machine_.floor());
    epoch_ = machine_.epoch();
    counters_ = machine_.counters();
    pending_bytes_ = machine_.pending_bytes();
    heard_at_ = now;
    if (step.has_news) news_at_ = now;
    is_following_ = true;
    if (recent_) KeepRedo(step);
    published_.store(step.publish.value(), std::memory_order_release);
    cache_->Advance(step.publish, LowestPoint());
    commits_.ReleaseThrough(step.publish, &releases);
    // What was durable before this reader began has no lag.
    auto mtr = step.apply.begin();
    for (const protocol::DurableStep& durable : step.steps) {
      uint64_t commits = step.is_jump && durable.vdl == step.jumped_to ? 1 : 0;
      for (; mtr != step.apply.end() && (*mtr)->commit_lsn <= durable.vdl; ++mtr) ++commits;
      if (!is_open_ || commits == 0) continue;
      const int64_t durable_us = durable.time_us + durable.durable_after_us;
      last_lag_ = std::max(absl::Microseconds(now_us - durable_us), absl::ZeroDuration());
      lags_.Add(last_lag_, commits, now);
      if (options_.on_visible) options_.on_visible(last_lag_, commits);
    }
    if (!is_open_.exchange(true) && !is_shut_down_) StartWarmer();
    changed_.notify_all();
  }
  Release(std::move(releases));
}

void ReaderVolume::StartWarmer() {
  CacheWarmer::Plan plan{.former = options_.former_cache.cache};
  if (options_.holds_hot_pages) {
    plan.ask = [this](protocol::HotPagesRequest request) {
      std::lock_guard lock(mutex_);
      hot_pages_ = request;
      if (is_following_ && !is_shut_down_) ReportProgress(rpc::SteadyNow());
    };
  }
  warmer_.Start(std::move(plan));
}

void ReaderVolume::KeepRedo(const RedoReader::Step& step) {
  if (step.is_jump) recent_->Reset(step.jumped_to);
  for (const auto& mtr : step.apply) {
    mtr->is_notice ? recent_->Reset(mtr->commit_lsn) : recent_->Push(*mtr, step.publish);
  }
}

bool ReaderVolume::RecentRedo(Lsn after, uint64_t max_bytes,
                              std::vector<std::shared_ptr<const AppendedMtr>>* out) {
  std::lock_guard lock(mutex_);
  if (!recent_) recent_.emplace(options_.recent_redo_bytes).Reset(vdl());
  return recent_->Read(after, vdl(), max_bytes, out);
}

void ReaderVolume::Ended(const absl::Status& why) {
  std::lock_guard lock(mutex_);
  if (is_following_) spdlog::warn("reader is cut off{}", rpc::Fields("error", why));
  is_following_ = false;
  is_connecting_ = false;
  detail_ = std::string(why.message());
  connect_at_ = rpc::SteadyNow() + options_.reconnect_interval;
}

void ReaderVolume::FollowNodeSource() {
  std::optional<NodeSource::Change> change = options_.node_source->TakeChange();
  if (!change) return;
  std::lock_guard lock(mutex_);
  if (is_shut_down_) return;
  for (NodeSource::NewNode& node : change->added) {
    fetcher_.AddPeer(node.peer.get());
    indexes_[node.member.node] = NodeIndex(static_cast<uint32_t>(peers_.size()));
    peers_.push_back(std::move(node.peer));
  }
}

// A reader has no streams. Its reads connect, and only to members.
void ReaderVolume::CloseUnneededPeers() {
  const Instant now = rpc::SteadyNow();
  if (now < next_connection_check_) return;
  next_connection_check_ = now + kConnectionCheckInterval;
  std::unique_lock lock(mutex_);
  if (is_member_.size() != peers_.size()) {
    is_member_.assign(peers_.size(), false);
    for (const volume::Membership& group : shape_.memberships) {
      for (const volume::Member& member : group.members) {
        const auto known = indexes_.find(member.node);
        if (known != indexes_.end()) is_member_[known->second.value()] = true;
      }
    }
  }
  const std::vector<bool> is_member = is_member_;
  lock.unlock();
  for (size_t i = 0; i < is_member.size(); ++i) peers_[i]->SetNeeded(is_member[i]);
}

void ReaderVolume::Tick() {
  if (options_.node_source != nullptr) {
    FollowNodeSource();
    CloseUnneededPeers();
  }
  std::vector<WaitRelease> releases;
  ReadsWarning warning;
  bool connects = false, gives_up = false, was_following = false;
  absl::Duration tick = options_.tick;
  {
    std::lock_guard lock(mutex_);
    if (is_shut_down_) return;
    const Instant now = rpc::SteadyNow();
    commits_.Expire(now, &releases);
    if (is_open_) MoveReadPointGrace(now);
    warning = std::exchange(reads_warning_, {});
    if (is_following_) ReportProgress(now);
    // Then only the reports need a timer.
    if (is_following_ && commits_.size() == 0) tick = std::max(tick, options_.progress_interval);
    if (!is_connecting_ && now >= connect_at_) {
      connects = is_connecting_ = true;
      heard_at_ = now;
    } else if (is_connecting_ && now - heard_at_ > options_.stream_timeout) {
      gives_up = true;
      heard_at_ = now;
      // The end of the stream may never come, if the threads that would deliver it are stuck.
      was_following = std::exchange(is_following_, false);
      if (was_following) detail_ = kWriterIsSilent;
    }
  }
  if (was_following) spdlog::warn("reader is cut off{}", rpc::Fields("error", kWriterIsSilent));
  Log(warning, options_.name_sessions);
  if (gives_up) source_->Close();
  if (connects) Connect();
  Release(std::move(releases));
  timers_.After(tick, [this] { Tick(); });
}

void ReaderVolume::ReportProgress(Instant now) {
  protocol::FollowProgress progress{LowestPoint(), vdl(), hot_pages_};
  const bool is_news = progress.lowest_read_point != reported_.lowest_read_point ||
                       progress.published != reported_.published;
  const absl::Duration since = now - reported_at_;
  const bool is_due =
      since >= options_.life_sign_interval || hot_pages_.serial != reported_.hot_pages.serial;
  if (!is_due && !(is_news && since >= options_.progress_interval)) return;
  // Several reports carry each renewal, because a later one may replace an earlier one.
  progress.renewed = points_.RenewedWithin(since + options_.life_sign_interval, now);
  reported_ = progress;
  reported_at_ = now;
  source_->Report(progress);
}

void ReaderVolume::MoveReadPointGrace(Instant now) {
  if (!points_.IsGraceStepDue(now)) return;
  held_log_.Note(vdl(), redo_bytes_, now);
  held_log_.Forget(LowestPoint());
  const HeldLog::Held held = held_log_.Above(LowestPoint());
  if (held_alarm_.Rings(held.bytes)) reads_warning_ = {ReadsWarning::Kind::kLarge, held};
  points_.AddGracePoint(vdl(), now);
}

void ReaderVolume::RaiseFloor(Lsn floor) {
  if (const std::optional<Lsn> lowest = points_.LowestOpen(); lowest && *lowest < floor) {
    reads_warning_ = {ReadsWarning::Kind::kEnded, held_log_.Above(*lowest)};
  }
  points_.PublishFloor(floor);
}

// Of those that can still be read.
Lsn ReaderVolume::LowestPoint() const {
  const Lsn shown = vdl();
  return std::min(
      {shown, points_.LowestOpen().value_or(shown), points_.LowestGrace().value_or(shown)});
}

void ReaderVolume::Release(std::vector<WaitRelease> releases) {
  for (WaitRelease& release : releases) {
    WaitTable::Wait wait;
    {
      std::lock_guard lock(mutex_);
      wait = waits_.Take(release.wait);
      if (absl::IsDeadlineExceeded(release.status)) {
        release.status = absl::DeadlineExceededError(
            Text("this reader has not reached the requested lsn yet: it is at lsn ", vdl(),
                 is_following_ ? "" : ", cut off from the writer", "; retry, or ask the writer"));
      }
    }
    wait.done(std::move(release.status));
  }
}

void ReaderVolume::Shutdown() {
  {
    std::lock_guard lock(mutex_);
    if (std::exchange(is_shut_down_, true)) return;
    changed_.notify_all();
  }
  source_->Shutdown();
  for (auto& peer : peers_) peer->Shutdown();
  timers_.Shutdown();
  reads_.Shutdown();
  warmer_.Stop();
  std::vector<WaitTable::Wait> waits;
  {
    std::lock_guard lock(mutex_);
    waits = waits_.TakeAll();
  }
  for (WaitTable::Wait& wait : waits) {
    wait.done(absl::UnavailableError("this node is shutting down"));
  }
}

ReaderStatus ReaderVolume::status() const {
  ReaderStatus status;
  {
    std::lock_guard stream_lock(stream_mutex_);
    status.is_lagging = stream_lag_.lag() > protocol::kMaxLag;
    if (!machine_.times().is_empty()) {
      status.oldest = {machine_.times().oldest(), machine_.times().oldest_time_us()};
    }
  }
  std::lock_guard lock(mutex_);
  status.is_open = is_open_;
  status.is_following = is_following_;
  status.writer = writer_;
  if (!is_following_) status.detail = detail_;
  status.volume = shape_.descriptor.volume;
  status.epoch = epoch_;
  status.geometry = shape_.descriptor.geometry;
  status.published = vdl();
  status.floor = points_.floor();
  status.lowest_read_point = LowestPoint();
  status.pending_bytes = pending_bytes_;
  status.waits = commits_.size();
  status.counters = counters_;
  status.applied_changes = applied_changes_;
  status.dropped_changes = dropped_changes_;
  status.invalidated_changes = invalidated_changes_;
  status.fetched_pages = fetcher_.counters().pages;
  if (is_following_) status.lag_us = lags_.Sum(rpc::SteadyNow());
  status.last_lag = last_lag_;
  if (is_following_) status.warmth = warmer_.progress();
  return status;
}

VolumeId ReaderVolume::volume() const {
  std::lock_guard lock(mutex_);
  return shape_.descriptor.volume;
}

VolumeEpoch ReaderVolume::epoch() const {
  std::lock_guard lock(mutex_);
  return epoch_;
}

std::vector<protocol::DurableStep> ReaderVolume::History() const {
  std::lock_guard lock(stream_mutex_);
  return machine_.History();
}

// The stream's mutex ensures that the cache has exactly the redo through the published VDL.
CacheHandover ReaderVolume::HandOverCache() const {
  std::lock_guard lock(stream_mutex_);
  return is_open_ ? CacheHandover{cache_, volume(), epoch(), vdl()} : options_.former_cache;
}

std::optional<ComputeNodeName> ReaderVolume::writer() const {
  std::lock_guard lock(mutex_);
  return writer_;
}

}  // namespace sextant::compute

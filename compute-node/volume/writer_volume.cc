// See writer_volume.h.
#include "compute-node/volume/writer_volume.h"

#include <algorithm>
#include <set>

#include "common/base/check.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/failpoint/failpoint.h"
#include "common/rpc/clock.h"
#include "common/rpc/logging.h"
#include "common/run/await.h"
#include "common/run/watchdog.h"
#include "compute-node/volume/log_tail.h"
#include "spdlog/spdlog.h"

namespace sextant::compute {
namespace {

// Places for --failpoint: crash and delay.
Failpoint writer_open("writer-open");                // recovery is done, nobody was told yet
Failpoint writer_send("writer-send");                // before a batch goes to a member
Failpoint writer_acknowledge("writer-acknowledge");  // a commit is durable, nobody was told yet

// For the cache of a mirror, whose changes come as redo, as a reader's do.
constexpr size_t kRememberedChanges = size_t{1} << 18;

// After this time without work, ticks become rarer.
constexpr absl::Duration kIdleAfter = absl::Seconds(1);
constexpr int kIdleTickFactor = 10;

// A status lists so many groups in one hold of the mutex.
constexpr uint32_t kGroupsPerLock = 128;
// How often the log says what an opening waits for.
constexpr absl::Duration kReportInterval = absl::Seconds(5);

absl::Status FencedError(const RecoveredVolume& recovered) {
  return absl::FailedPreconditionError(
      Text("fenced: another writer has opened volume ", FormatVolumeId(recovered.descriptor.volume),
           " after epoch ", recovered.epoch.value(), "; this node is no longer the writer"));
}

void LogVerdict(const absl::Status& verdict) {
  if (verdict.ok()) return spdlog::info("this node can commit again");
  spdlog::log(absl::IsDataLoss(verdict) ? spdlog::level::err : spdlog::level::warn,
              "this node cannot commit: {}", std::string(verdict.message()));
}

}  // namespace

// What a step leaves to be done after the mutex is released.
struct WriterVolume::Effects {
  StorageStreams::Sends sends;
  CommitWaits::Answers answers;
  bool wakes_readers = false;
  std::vector<Opening::Duty> opening_calls;
  WriterOutput writer_output;
  std::vector<VolumeGrowth::Answer> growth_answers;
  std::vector<StorageStreams::Connection> new_connections;
  bool has_new_phase = false;
};

// --- life cycle

absl::StatusOr<std::unique_ptr<WriterVolume>> WriterVolume::Make(
    WriterVolumeOptions options, std::vector<std::unique_ptr<StoragePeer>> peers) {
  SEXTANT_CHECK(options.nodes.size() == peers.size());
  const size_t six = std::min<size_t>(options.nodes.size(), quorum::kMembers);
  volume::Membership membership;
  if (options.has_founders) {
    ASSIGN_OR_RETURN(membership,
                     MembershipOf({options.nodes.begin(), options.nodes.begin() + six}));
  }
  std::set<std::string> names;
  for (const volume::Member& node : options.nodes) names.insert(node.node);
  if (names.size() != options.nodes.size()) {
    return absl::InvalidArgumentError("storage nodes and spares must have distinct names");
  }
  return std::unique_ptr<WriterVolume>(
      new WriterVolume(std::move(options), membership, std::move(peers)));
}

WriterVolume::WriterVolume(WriterVolumeOptions options, const volume::Membership& membership,
                           std::vector<std::unique_ptr<StoragePeer>> peers)
    : options_(std::move(options)),
      started_at_(rpc::SteadyNow()),
      cache_(std::make_shared<PageCache>(
          options_.page_cache_bytes, options_.page_cache_shards,
          options_.recovery.adoption ? kRememberedChanges : 0, options_.page_file,
          options_.recovery.adoption ? nullptr : options_.former_cache.cache.get())),
      fetcher_(PeersOf(peers), &timers_, options_.fetch, run::Random64()),
      state_(&options_, membership,
             [this](WriterState::Lock lock) {
               Effects effects;
               FinishStep(std::move(lock), &effects);
             }),
      next_opening_report_(started_at_ + kReportInterval),
      points_(&state_.mutex(), options_.fetch.deadline, options_.read_point_grace),
      ring_(options_.redo_ring_bytes),
      followers_(options_.followers),
      streams_(&state_, &timers_, std::move(peers)),
      calls_(&state_, &streams_),
      members_(&state_, &streams_, &timers_),
      growth_(&state_, &streams_),
      history_(&state_),
      holds_(&state_, &points_, &followers_, &history_),
      reads_(&state_, &streams_, &growth_, &points_, cache_.get(), &fetcher_),
      appends_(&state_, &timers_, cache_.get(), &ring_, &history_),
      waits_(&state_),
      readers_(&state_, &followers_, &ring_, &history_, &holds_, cache_.get()) {}

WriterVolume::~WriterVolume() { Shutdown(); }

void WriterVolume::Start(std::function<void(VolumePhase)> on_phase) {
  on_phase_ = std::move(on_phase);
  streams_.Connect();
  WriterState::Lock lock = state_.lock();
  state_.opening().Start(rpc::SteadyNow());
  state_.FinishStep(std::move(lock));
  readers_.Start();
  history_.StartLoader(this);
  Tick();
  members_.Start();
}

absl::Status WriterVolume::WaitUntilOpen(absl::Duration timeout) {
  const Instant deadline = rpc::SteadyNow() + timeout;
  while (true) {
    const absl::Status status = CheckOpen();
    if (status.code() != absl::StatusCode::kUnavailable) return status;
    if (rpc::SteadyNow() >= deadline) return absl::DeadlineExceededError(status.message());
    run::Pause(absl::Milliseconds(5));
  }
}

absl::Status WriterVolume::Drain(absl::Duration timeout) {
  if (phase() != VolumePhase::kOpen) return absl::OkStatus();
  return run::Await([&](const auto& done) { WhenDurable(head(), timeout, done); });
}

void WriterVolume::Shutdown() {
  {
    const WriterState::Lock lock = state_.lock();
    if (state_.is_shut_down()) return;
    state_.MarkShutDown();
    history_.WakeLoader();
  }
  // This comes first, because ticks no longer end the waits, and a thread below may be stuck.
  waits_.FailWaits();
  readers_.Shutdown();
  streams_.Shutdown();
  history_.JoinLoader();
  timers_.Shutdown();
  reads_.Shutdown();
  warmer_.Stop();
  growth_.FailWaits();
}

CacheHandover WriterVolume::HandOverCache() const {
  const WriterState::Lock lock = state_.lock();
  return state_.has_writer() ? CacheHandover{.cache = cache_} : options_.former_cache;
}

// --- steps

void WriterVolume::FollowNodes() {
  std::optional<NodeSource::Change> change;
  if (options_.node_source != nullptr) change = options_.node_source->TakeChange();
  const Instant now = rpc::SteadyNow();
  if (!change && now < next_connection_check_) return;
  next_connection_check_ = now + kConnectionCheckInterval;
  if (change) {
    const WriterState::Lock lock = state_.lock();
    if (state_.is_shut_down()) return;
    for (NodeSource::NewNode& node : change->added) {
      fetcher_.AddPeer(node.peer.get());
      streams_.Add(node.member, std::move(node.peer));
    }
    streams_.SetListed(change->listed, change->holders);
    state_.opening().SetNodes(change->listed, change->holders);
  }
  streams_.Connect();
}

void WriterVolume::Tick() {
  if (options_.node_source != nullptr || !options_.holders.empty()) FollowNodes();
  Effects effects;
  ReadsWarning warning;
  std::vector<std::string> ended_holds;
  std::function<void()> tell_must_reopen;
  WriterState::Lock lock = state_.lock();
  if (state_.is_shut_down()) return;
  const Instant now = rpc::SteadyNow();
  if (state_.has_writer()) {
    state_.writer().Tick(now, /*is_stuck=*/!run::StuckParts().empty());
    holds_.Tick(now);
    warning = holds_.TakeWarning();
    ended_holds = holds_.TakeEnded();
    growth_.EndWaits(&effects.growth_answers);
    if (!state_.writer().IsIdle() || std::exchange(head_at_tick_, head()) != head()) busy_at_ = now;
    const absl::Status verdict = state_.writer().CanCommit(now);
    if (std::exchange(reported_verdict_, verdict) != verdict) LogVerdict(verdict);
    if (state_.writer().must_reopen()) tell_must_reopen = tell_must_reopen_;
  } else {
    Opening& opening = state_.opening();
    opening.Tick(now);
    busy_at_ = now;
    if (opening.phase() != Opening::Phase::kFailed && now >= next_opening_report_) {
      next_opening_report_ = now + kReportInterval;
      spdlog::info("opening the volume{}", rpc::Fields("waiting", opening.Describe()));
    }
  }
  const bool is_idle = now - busy_at_ >= kIdleAfter;
  FinishStep(std::move(lock), &effects);
  Log(warning, options_.name_sessions);
  for (const std::string& text : ended_holds) {
    spdlog::warn("{}", text);
    if (options_.on_hold_ended) options_.on_hold_ended(text);
  }
  if (tell_must_reopen) tell_must_reopen();
  timers_.After(options_.tick * (is_idle ? kIdleTickFactor : 1), [this] { Tick(); });
}

void WriterVolume::FinishStep(WriterState::Lock lock, Effects* effects) {
  if (!state_.has_writer()) SettleOpening(effects);
  if (options_.on_step) {
    options_.on_step(state_.opening(), state_.has_writer() ? &state_.writer() : nullptr);
  }
  if (state_.has_writer()) SettleWriter(effects);
  lock.unlock();
  CarryOut(effects);
}

void WriterVolume::SettleWriter(Effects* effects) {
  Writer& writer = state_.writer();
  growth_.Advance(&effects->growth_answers);
  WriterOutput& output = effects->writer_output = writer.TakeOutput(rpc::SteadyNow());
  for (WriterOutput::Send& send : output.sends) {
    (void)writer_send.Hit();
    streams_.Enqueue(std::move(send), &effects->sends);
  }
  for (const WriterOutput::Probe& probe : output.probes) streams_.Enqueue(probe, &effects->sends);
  if (state_.is_shut_down()) output.releases.clear();  // Shutdown answers them.
  for (WriterOutput::Release& release : output.releases) {
    (void)writer_acknowledge.Hit();
    waits_.End(std::move(release), &effects->answers);
  }
  history_.Advance();
  PublishWatermarks();
  effects->wakes_readers = readers_.HasNews();
  const Lsn vdl = writer.vdl();
  cache_->Advance(vdl, std::min(vdl, points_.LowestOpen().value_or(vdl)));
  if (writer.is_fenced() && phase() == VolumePhase::kOpen) {
    effects->has_new_phase = state_.SetPhase(VolumePhase::kFenced, FencedError(state_.recovered()));
    effects->wakes_readers = true;  // their streams end
  }
}

// Batches go first, because other commits wait longest for them.
void WriterVolume::CarryOut(Effects* effects) {
  streams_.Send(effects->sends);
  waits_.Deliver(&effects->answers);
  if (effects->wakes_readers) readers_.Wake();
  for (const Opening::Duty& duty : effects->opening_calls) calls_.Start(duty);
  calls_.Start(effects->writer_output);
  for (const std::string& node : effects->writer_output.reconnects) streams_.Reconnect(node);
  for (auto& [done, status] : effects->growth_answers) done(std::move(status));
  for (const auto& connection : effects->new_connections) streams_.RequestSegments(connection);
  if (effects->has_new_phase) state_.ReportPhases(on_phase_);
}

void WriterVolume::PublishWatermarks() {
  state_.PublishVdl();
  points_.PublishFloor(state_.writer().pgmrpl());
}

// --- opening

void WriterVolume::SettleOpening(Effects* effects) {
  Opening& opening = state_.opening();
  effects->opening_calls = opening.TakeDuties();
  const auto enter = [&](VolumePhase phase, absl::Status error = absl::OkStatus()) {
    effects->has_new_phase = state_.SetPhase(phase, std::move(error));
  };
  switch (opening.phase()) {
    case Opening::Phase::kWaiting:
      return enter(VolumePhase::kWaiting);
    case Opening::Phase::kCreating:
      return enter(VolumePhase::kCreating);
    case Opening::Phase::kRecovering:
      return enter(VolumePhase::kRecovering);
    case Opening::Phase::kFailed:
      return enter(VolumePhase::kFailed, opening.error());
    case Opening::Phase::kOpen:
      (void)writer_open.Hit();
      if (absl::Status known = CheckMembersAreKnown(); !known.ok()) {
        return enter(VolumePhase::kFailed, std::move(known));
      }
      Open();
      effects->new_connections = streams_.Connections();
      enter(VolumePhase::kOpen);
      return StartWarmer();
  }
}

// A pinned volume treats an unknown member as one that is down: a dead node may be removed from the
// list before its segments are replaced.
absl::Status WriterVolume::CheckMembersAreKnown() const {
  if (options_.is_pinned) return absl::OkStatus();
  for (const volume::Membership& membership : state_.recovered().memberships) {
    for (const quorum::Slot slot : membership.ActiveSlots()) {
      const std::string& node = membership.members[slot].node;
      if (streams_.NodeNamed(node)) continue;
      return absl::FailedPreconditionError(
          Text("the volume has a segment on storage node ", node,
               ", which neither --storage-node nor --spare-node names"));
    }
  }
  return absl::OkStatus();
}

// It runs before the phase changes, because a caller that sees an open volume may read at its VDL.
void WriterVolume::Open() {
  const RecoveredVolume& recovered = state_.recovered();
  const Instant now = rpc::SteadyNow();
  state_.MakeWriter(now);
  growth_.Open();
  cache_->Begin(recovered.vdl);
  if (state_.is_mirror()) cache_->Missed(recovered.vdl, recovered.vdl);
  ring_.Reset(recovered.vdl);
  history_.Open();
  holds_.Open();
  state_.writer().Tick(now);
  state_.PublishHead(state_.writer().head());
  PublishWatermarks();
  spdlog::info("volume is open{}",
               rpc::Fields("volume", FormatVolumeId(recovered.descriptor.volume), "epoch",
                           recovered.epoch, "vdl", recovered.vdl, "next_lsn", recovered.next_lsn,
                           "seconds", absl::ToDoubleSeconds(now - started_at_)));
}

// A mirror may have to copy its pages before it can read any.
void WriterVolume::StartWarmer() {
  if (state_.is_shut_down()) return;
  const CacheHandover& former = options_.former_cache;
  const Lsn end = state_.recovered().vdl;
  CacheWarmer::Plan plan{
      .former = former.cache, .recovered_vdl = end, .may_fetch = !state_.is_mirror()};
  if (IsOfThisHistory(former, options_.recovery, state_.recovered())) {
    // Beyond this, fetching the pages is cheaper than reading the log.
    const uint64_t most_bytes =
        options_.page_cache_bytes + options_.page_file.bytes + options_.redo_ring_bytes;
    plan.read_changes = ReadChangedPages(this, *former.current_at, end, most_bytes);
  }
  warmer_.Start(std::move(plan));
}

// --- queries

VolumeStatus WriterVolume::status(uint32_t max_pgs) const {
  WriterState::Lock lock = state_.lock();
  VolumeStatus status{.phase = phase(), .error = state_.error()};
  status.volume = state_.opening().volume();
  status.detail =
      status.error.ok() ? state_.opening().Describe() : std::string(status.error.message());
  if (state_.is_shut_down()) status.detail = "shutting down";
  if (!state_.has_writer()) {
    status.opening_time = rpc::SteadyNow() - started_at_;
    return status;
  }
  const Writer& writer = state_.writer();
  status.opening_time = state_.opened_at() - started_at_;
  status.verdict = writer.CanCommit(rpc::SteadyNow());
  status.geometry = writer.geometry();
  status.progress = writer.Progress(std::min(max_pgs, kGroupsPerLock));
  if (status.phase == VolumePhase::kOpen && !status.progress.growth.empty()) {
    status.detail = status.progress.growth;
  }
  status.counters = writer.counters();
  status.network_writes = streams_.NetworkWrites();
  status.readers = readers_.Status();
  status.oldest = {history_.times().oldest(), history_.times().oldest_time_us()};
  status.held = holds_.HeldAbove(writer.pgmrpl());
  status.ended_holds = holds_.RecentlyEnded(rpc::SteadyNow());
  lock.unlock();
  AddGroups(std::min(max_pgs, status.geometry.pg_count), &status);
  return status;
}

void WriterVolume::AddGroups(uint32_t count, VolumeStatus* status) const {
  std::vector<PgProgress>& groups = status->progress.pgs;
  groups.reserve(count);
  while (true) {
    for (size_t pg = status->memberships.size(); pg < groups.size(); ++pg) {
      status->memberships.push_back(groups[pg].membership);
    }
    const auto first = static_cast<uint32_t>(groups.size());
    if (first == count) return;
    const WriterState::Lock lock = state_.lock();
    for (uint32_t pg = first; pg < std::min(count, first + kGroupsPerLock); ++pg) {
      groups.push_back(state_.writer().GroupProgress(PgId(pg)));
    }
  }
}

std::vector<uint64_t> WriterVolume::MemberCopyIds() const {
  const WriterState::Lock lock = state_.lock();
  return streams_.MemberCopyIds();
}

VolumeEpoch WriterVolume::epoch() const {
  const WriterState::Lock lock = state_.lock();
  return state_.is_recovered() ? state_.recovered().epoch : VolumeEpoch();
}

VolumeId WriterVolume::volume() const {
  const WriterState::Lock lock = state_.lock();
  return state_.opening().volume();
}

volume::Geometry WriterVolume::geometry() const {
  const WriterState::Lock lock = state_.lock();
  return state_.has_writer() ? state_.writer().geometry() : volume::Geometry{.pg_count = 0};
}

HeldLog::Held WriterVolume::HeldAbove(Lsn read_point) const {
  const WriterState::Lock lock = state_.lock();
  return holds_.HeldAbove(read_point);
}

Renewals WriterVolume::OpenRenewals() const {
  const WriterState::Lock lock = state_.lock();
  return points_.OpenRenewals();
}

absl::Status WriterVolume::CanCommit() const {
  RETURN_IF_ERROR(CheckOpen());
  const WriterState::Lock lock = state_.lock();
  return state_.writer().CanCommit(rpc::SteadyNow());
}

absl::Status WriterVolume::CheckAppend(uint64_t bytes, const std::vector<PageNo>& pages) const {
  RETURN_IF_ERROR(CheckWrites());
  const WriterState::Lock lock = state_.lock();
  // If this starts a growth, its calls leave with the next tick.
  return state_.writer().CheckAppend(bytes, pages);
}

absl::Status WriterVolume::CheckRoom(uint64_t bytes, RoomUse use,
                                     const std::vector<PageNo>& pages) const {
  RETURN_IF_ERROR(CheckOpen());
  const WriterState::Lock lock = state_.lock();
  return holds_.WithHolder(state_.writer().CheckRoom(bytes, use, pages));
}

absl::Status WriterVolume::MakeRoom(uint64_t bytes, RoomUse use, const std::vector<PageNo>& pages) {
  RETURN_IF_ERROR(CheckOpen());
  const WriterState::Lock lock = state_.lock();
  return holds_.WithHolder(state_.writer().MakeRoom(bytes, use, pages));
}

bool WriterVolume::RecentRedo(Lsn after, uint64_t max_bytes,
                              std::vector<std::shared_ptr<const AppendedMtr>>* out) const {
  const WriterState::Lock lock = state_.lock();
  return ring_.Read(after, vdl(), max_bytes, out);
}

std::optional<std::vector<PageNo>> WriterVolume::PagesChangedAfter(Lsn after) const {
  std::vector<std::shared_ptr<const AppendedMtr>> mtrs;
  {
    const WriterState::Lock lock = state_.lock();
    if (!ring_.Read(after, head(), UINT64_MAX, &mtrs)) return std::nullopt;
  }
  return PagesChangedBy(mtrs);
}

absl::StatusOr<protocol::VolumeClaim> WriterVolume::Claim() {
  RETURN_IF_ERROR(CheckOpen());
  const WriterState::Lock lock = state_.lock();
  const RecoveredVolume& recovered = state_.recovered();
  Writer& writer = state_.writer();
  return protocol::VolumeClaim{.descriptor = {recovered.descriptor.volume, writer.geometry()},
                               .epoch = recovered.epoch,
                               .writer = recovered.writer,
                               .truncations = recovered.truncations,
                               .vdl = writer.vdl(),
                               .tails = writer.DurableTails()};
}

bool WriterVolume::IsCopyDoubtful() const {
  const WriterState::Lock lock = state_.lock();
  return state_.is_recovered() && state_.recovered().is_doubtful;
}

void WriterVolume::WhenMustReopen(std::function<void()> tell) {
  const WriterState::Lock lock = state_.lock();
  tell_must_reopen_ = std::move(tell);
}

}  // namespace sextant::compute

// See gossip_runner.h.
#include "storage-node/server/gossip_runner.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "common/rpc/clock.h"
#include "common/rpc/logging.h"

namespace sextant::storage {
namespace {

// After a fatal error a node acknowledges nothing.
constexpr absl::Duration kAckPatience = absl::Seconds(30);
// A request is for 4 ms of the budget, so that a low rate causes no bursts.
constexpr uint64_t kRequestsPerSecond = 256;
constexpr uint64_t kMinRequestBytes = 32 << 10;
// A large request keeps a processor of the source from commits for longer. But each request costs
// a call and seeks, which read from the disk in a large segment. A repair prefers to end sooner.
constexpr uint64_t kMaxMoveRequestBytes = 256 << 10, kMaxRepairRequestBytes = 1 << 20;
// Only one request for log is in flight, so that of a repair is for a larger part of the budget.
constexpr uint64_t kLogRepairsPerSecond = 4;
// Peers that cannot help cost a segment no time, up to so many in one pass.
constexpr int kMostTries = 16;

// A member that lacks something is itself a missing copy, whatever a writer has said before.
uint32_t MissingCopies(const protocol::SegmentStatus& status) {
  return std::max<uint32_t>(status.missing_copies, status.membership.base.Contains(status.slot));
}

bool IsMove(const protocol::SegmentStatus& status) { return MissingCopies(status) == 0; }

// Whether space for the `next` record cannot come from collection. That waits for the read floor,
// and drops nothing that was stored after a record above the gap. Nobody may read this segment at
// `next` in either case, so skipping the log gives up no read point.
bool MustSkipLog(const protocol::SegmentStatus& status, Lsn next) {
  return Gossip::IsBelowVdl(status) &&
         (next <= status.read_floor || (status.records_ahead > 0 && next <= status.pgmrpl));
}

}  // namespace

GossipRunner::GossipRunner(StorageNode* node, PeerNodes peers, GossipRunnerOptions options)
    : node_(node),
      options_(options),
      name_(node->name()),
      peers_(name_, options.peer_rest, &counters_),
      rebuilds_(node, &peers_, &counters_, options.tables),
      budget_(options.bytes_per_second) {
  UsePeers(peers, options_.remote_peers);
  stream_ = node_->OpenRepairStream([this](std::vector<protocol::AppendAck> acks) {
    std::lock_guard<std::mutex> lock(mutex_);
    ack_ = std::move(acks.back());
    changed_.notify_one();
  });
  node_->SetGapHook([this] { Wake(); });
  thread_ = run::Thread("gossip", [this] { Run(); });
}

GossipRunner::~GossipRunner() {
  node_->SetGapHook(nullptr);
  {
    std::lock_guard<std::mutex> lock(mutex_);
    is_stopping_ = true;
    changed_.notify_one();
  }
  thread_.join();
}

void GossipRunner::SetPeers(PeerNodes peers, PeerNodes remote_peers) {
  std::lock_guard<std::mutex> lock(mutex_);
  next_peers_.emplace(std::move(peers), std::move(remote_peers));
}

void GossipRunner::UsePeers(const PeerNodes& peers, const PeerNodes& remote_peers) {
  peers_.Use(peers, remote_peers);
  for (auto& [segment, catch_up] : catch_ups_) catch_up.search.asks_remote = false;
}

// In every round of the committer while there is a gap: cheap when woken already.
void GossipRunner::Wake() {
  if (is_woken_.exchange(true)) return;
  std::lock_guard<std::mutex> lock(mutex_);
  changed_.notify_one();
}

void GossipRunner::Run() {
  Pass pass;
  while (true) {
    {
      std::unique_lock<std::mutex> lock(mutex_);
      if (pass.is_lacking && !pass.is_progress) {
        changed_.wait_for(lock, PauseAfter(pass), [this] { return is_stopping_; });
      } else if (!pass.is_lacking) {
        changed_.wait(lock, [this] { return is_stopping_ || is_woken_; });
      }
      if (is_stopping_) return;
      if (const auto next = std::exchange(next_peers_, std::nullopt)) {
        UsePeers(next->first, next->second);
      }
    }
    is_woken_ = false;  // before looking: what comes later wakes again
    pass = LookAtAll();
  }
}

absl::Duration GossipRunner::PauseAfter(const Pass& pass) const {
  if (!pass.is_throttled) return options_.interval;
  return std::clamp(budget_.ready_at() - rpc::SteadyNow(), absl::ZeroDuration(), options_.interval);
}

GossipRunner::Pass GossipRunner::LookAtAll() {
  for (const auto& [segment, damaged] : node_->TakeDamagedPages()) {
    repairs_.try_emplace(segment, options_.page_repair, PrngOf(segment))
        .first->second.Found(damaged, rpc::SteadyNow());
  }
  std::set<SegmentId> served;
  for (const auto& [segment, catch_up] : catch_ups_) served.insert(segment);
  for (const auto& [segment, repair] : repairs_) served.insert(segment);
  Pass pass;
  std::vector<protocol::SegmentStatus> gaps;
  for (protocol::SegmentStatus& status : node_->StatusOfGaps(served)) {
    served.erase(status.segment);
    LookAtDamage(status, &pass);
    if (Gossip::IsLacking(status)) {
      gaps.push_back(std::move(status));
    } else {
      Forget(status.segment);
    }
  }
  for (const SegmentId dropped : served) {
    Forget(dropped);
    repairs_.erase(dropped);
  }
  pass.is_lacking |= !gaps.empty();
  std::ranges::stable_sort(gaps, std::greater(), MissingCopies);
  Pass of_gaps;
  for (auto first = gaps.begin(); first != gaps.end();) {
    const auto end = std::ranges::upper_bound(first, gaps.end(), MissingCopies(*first),
                                              std::greater(), MissingCopies);
    LookAtGaps({first, end}, &of_gaps);
    if (of_gaps.is_progress || of_gaps.is_throttled) break;
    first = end;
  }
  pass.is_progress |= of_gaps.is_progress;
  pass.is_throttled |= of_gaps.is_throttled;
  return pass;
}

bool GossipRunner::HasBudget(Pass* pass) const {
  const bool is_throttled = rpc::SteadyNow() < budget_.ready_at();
  pass->is_throttled |= is_throttled;
  return !is_throttled;
}

void GossipRunner::LookAtDamage(const protocol::SegmentStatus& status, Pass* pass) {
  const auto repair = repairs_.find(status.segment);
  if (repair == repairs_.end() || repair->second.empty()) return;
  pass->is_lacking = true;
  if (!HasBudget(pass)) return;
  if (ServeRepair(status, &repair->second)) pass->is_progress = true;
  node_->SetDamagedPages(status.segment, repair->second.size());
}

// Segments take turns at fetching log. Of those that copy pages, the one with the least work goes
// on until it is whole, which ends each of them no later than turns would.
void GossipRunner::LookAtGaps(std::span<protocol::SegmentStatus> gaps, Pass* pass) {
  std::ranges::rotate(gaps, std::ranges::find_if(gaps, [this](const auto& status) {
                        return last_served_ < status.segment;
                      }));
  std::vector<std::pair<uint64_t, const protocol::SegmentStatus*>> rebuilt;
  for (const protocol::SegmentStatus& status : gaps) {
    if (const Rebuild& rebuild = CatchUpOf(status).rebuild; rebuild.is_running()) {
      rebuilt.emplace_back(rebuild.pages_left().value_or(PagesLeft()).to_copy, &status);
    } else if (HasBudget(pass) && ServeLacking(status)) {
      pass->is_progress = true;
      last_served_ = status.segment;
    }
  }
  std::ranges::sort(rebuilt, {},
                    [](const auto& each) { return std::pair(each.first, each.second->segment); });
  // A pass lists all segments, which would cost more than a step if each step had its own.
  const Instant end = rpc::SteadyNow() + options_.interval;
  for (const auto& [bytes, status] : rebuilt) {
    while (CatchUpOf(*status).rebuild.is_running()) {
      const Instant now = rpc::SteadyNow();
      if (budget_.ready_at() > now && budget_.ready_at() < end)
        run::Pause(budget_.ready_at() - now);
      if (!HasBudget(pass)) return;
      if (!ServeLacking(*status)) break;
      pass->is_progress = true;
      if (rpc::SteadyNow() >= end) return;
    }
  }
}

uint64_t GossipRunner::RequestBytes(const protocol::SegmentStatus& status) const {
  return std::clamp(options_.bytes_per_second / kRequestsPerSecond, kMinRequestBytes,
                    IsMove(status) ? kMaxMoveRequestBytes : kMaxRepairRequestBytes);
}

uint64_t GossipRunner::LogRequestBytes(const protocol::SegmentStatus& status) const {
  if (IsMove(status)) return RequestBytes(status);
  return std::clamp<uint64_t>(options_.bytes_per_second / kLogRepairsPerSecond, kMinRequestBytes,
                              protocol::ReadLogRequest().max_bytes);
}

void GossipRunner::Forget(SegmentId segment) {
  if (!catch_ups_.contains(segment)) return;
  rebuilds_.Forget(segment);
  node_->SetCatchUp(segment, std::nullopt);
  catch_ups_.erase(segment);
}

// Nodes differ in how long they pause.
Prng GossipRunner::PrngOf(SegmentId segment) const {
  return Prng(std::hash<std::string>()(name_) + segment.pg.value());
}

CatchUp& GossipRunner::CatchUpOf(const protocol::SegmentStatus& status) {
  if (const auto found = catch_ups_.find(status.segment); found != catch_ups_.end()) {
    return found->second;
  }
  GossipOptions gossip = options_.gossip;
  // No writer has what a candidate lacks.
  if (!status.membership.base.Contains(status.slot)) gossip.grace = absl::ZeroDuration();
  CatchUp catch_up{.gossip = Gossip(gossip, PrngOf(status.segment)),
                   .rebuild = Rebuild(options_.rebuild, PrngOf(status.segment)),
                   .meter = CatchUpMeter(options_.bytes_per_second),
                   .search = peers_.NewSearch(),
                   .missed_through = std::max(status.pg_lsn_at_vdl, status.scl.Next())};
  return catch_ups_.emplace(status.segment, std::move(catch_up)).first->second;
}

bool GossipRunner::ServeLacking(const protocol::SegmentStatus& status) {
  if (!peers_.has_remote() && peers_.PeersOf(status).empty() &&
      !std::exchange(has_warned_of_no_peers_, true)) {
    spdlog::warn(
        "a segment lacks log records, but no other member is a peer of this node: list the "
        "storage nodes with --peer{}",
        rpc::Fields("node", name_, "volume", FormatVolumeId(status.segment.volume), "pg",
                    status.segment.pg));
  }
  CatchUp& catch_up = CatchUpOf(status);
  // The machines themselves pause once they have asked all peers in vain.
  const Instant end = rpc::SteadyNow() + options_.interval;
  for (int tries = 0; tries < kMostTries; ++tries) {
    const Instant began = rpc::SteadyNow();
    const CatchUpStep step = catch_up.rebuild.is_running() ? ServeRebuild(status, &catch_up)
                                                           : ServeGossip(status, &catch_up);
    // Work is paid for from its beginning, so that its own time is no part of the pause.
    budget_.Spend(step.charged_bytes, began);
    if (step.has_advanced) {
      Publish(status, std::max(status.scl, step.scl), &catch_up);
      return true;
    }
    if (rpc::SteadyNow() >= end) break;
  }
  return false;
}

void GossipRunner::Publish(const protocol::SegmentStatus& status, Lsn scl, CatchUp* catch_up) {
  node_->CountRepairStep();
  const std::optional<PagesLeft> pages = catch_up->rebuild.pages_left();
  if (!pages.has_value()) return;
  const Lsn held = std::max(scl, catch_up->rebuild.log_start());
  const uint64_t lsns = CountUsableLsns(held, status.pg_lsn_at_vdl, status.truncations);
  node_->SetCatchUp(status.segment, catch_up->meter.Measure(*pages, lsns, rpc::SteadyNow()));
}

// --- log records

CatchUpStep GossipRunner::ServeGossip(const protocol::SegmentStatus& status, CatchUp* catch_up) {
  // Above the VDL that was told here, the other region's log may not be durable yet.
  if (!Gossip::IsBelowVdl(status)) catch_up->search.asks_remote = false;
  std::optional<Gossip::Ask> ask =
      catch_up->gossip.Next(status, peers_.PeersOf(status, catch_up->search), rpc::SteadyNow());
  if (!ask.has_value()) return {};
  ask->request.max_bytes = LogRequestBytes(status);
  const std::string peer = peers_.NameOf(status, catch_up->search, ask->peer);
  const auto reply = peers_.Call(peer, &PeerNode::ReadLog, ask->request);
  CatchUpStep step;
  protocol::AppendAck taken{.scl = status.scl};
  if (reply.ok()) taken = Take(status, peer, *ask, *reply, catch_up, &step);
  const Lsn scl = step.scl = taken.scl;
  catch_up->gossip.Finished(scl, rpc::SteadyNow());
  const bool is_collected = absl::IsOutOfRange(reply.status());
  peers_.Helped(status, &catch_up->search, scl > status.scl || is_collected);
  const bool is_too_long = absl::IsResourceExhausted(taken.status) &&
                           MustSkipLog(status, reply->records.front().header.lsn);
  step.has_advanced = scl > status.scl || is_collected || is_too_long;
  if (!is_collected && !is_too_long) return step;
  // A disk that stays full must not keep the peers copying without a pause.
  catch_up->rebuild.Start(
      status, rpc::SteadyNow() + (is_too_long ? options_.peer_rest : absl::ZeroDuration()));
  spdlog::info(
      "{}; rebuilding the segment from their pages{}",
      is_collected ? "peers no longer have the required log" : "no space for the log of peers",
      rpc::Fields("node", name_, "volume", FormatVolumeId(status.segment.volume), "pg",
                  status.segment.pg, "scl", status.scl, "wanted", status.pg_lsn_at_vdl));
  return step;
}

protocol::AppendAck GossipRunner::Take(const protocol::SegmentStatus& status,
                                       const std::string& peer, const Gossip::Ask& ask,
                                       const protocol::ReadLogReply& reply, CatchUp* catch_up,
                                       CatchUpStep* step) {
  const auto batches = GossipBatches(status, ask.request, reply);
  if (!batches.ok()) {
    counters_.failures.Add();
    spdlog::warn("a peer's log records are refused{}",
                 rpc::Fields("node", name_, "peer", peer, "error", batches.status()));
    return {.scl = status.scl};
  }
  Lsn scl = status.scl;
  for (const log::EncodedBatch& batch : *batches) {
    if (scl < catch_up->missed_through) step->charged_bytes += batch.bytes->size();
    const std::optional<protocol::AppendAck> ack = Append(batch);
    if (!ack.has_value()) return {.scl = scl};
    // Refused: the epoch has moved on, or there is no room. Asked again in a while.
    if (!ack->status.ok()) return {.scl = scl, .status = ack->status};
    node_->CountRepaired(status.segment, {.log_bytes = {{peer, batch.bytes->size()}}});
    counters_.records.Add(batch.header.record_count);
    catch_up->meter.Fetched(batch.bytes->size(),
                            CountUsableLsns(scl, batch.last_lsn, status.truncations));
    scl = ack->scl;
  }
  if (scl > status.scl) {
    spdlog::log(
        status.membership.base.Contains(status.slot) ? spdlog::level::info : spdlog::level::debug,
        "log records fetched from a peer{}",
        rpc::Fields("volume", FormatVolumeId(status.segment.volume), "pg", status.segment.pg,
                    "peer", peer, "after", status.scl, "scl", scl, "wanted", status.pg_lsn_at_vdl));
  }
  return {.scl = scl};
}

// --- pages

CatchUpStep GossipRunner::ServeRebuild(const protocol::SegmentStatus& status, CatchUp* catch_up) {
  Shift shift(&node_->scheduler());
  const CatchUpStep step = rebuilds_.Serve(status, RequestBytes(status), catch_up);
  // A repair does not rest, because commits may be waiting for it.
  if (IsMove(status)) shift.Rest();
  return step;
}

bool GossipRunner::ServeRepair(const protocol::SegmentStatus& status, PageRepair* repair) {
  const auto make = repair->Next(status, peers_.PeersOf(status), rpc::SteadyNow());
  if (!make.has_value()) return false;
  const auto reply = make->peer.has_value()
                         ? peers_.Call(status.membership.members[*make->peer].node,
                                       &PeerNode::ReadPages, make->request)
                         : node_->ReadPages(make->request);
  const auto replace = repair->Made(reply, rpc::SteadyNow());
  if (!replace.has_value()) return true;  // the next one in turn
  budget_.Spend(replace->image ? replace->image->bytes.size() : 0, rpc::SteadyNow());
  absl::Status outcome;
  if (replace->read_floor.has_value()) {  // refused while its log moves
    outcome = node_->BeginLogAt(status.segment, status.incarnation,
                                {.lsn = status.log_start, .read_floor = *replace->read_floor});
  }
  if (outcome.ok()) outcome = node_->ReplacePage(status.segment, *replace);
  repair->Replaced(outcome, rpc::SteadyNow());
  if (!outcome.ok()) {
    spdlog::warn("a damaged page version could not be replaced{}",
                 rpc::Fields("node", name_, "volume", FormatVolumeId(status.segment.volume), "pg",
                             status.segment.pg, "page", replace->page, "error", outcome));
    return false;
  }
  counters_.repaired_pages.Add();
  spdlog::info("damaged page version replaced{}",
               rpc::Fields("node", name_, "volume", FormatVolumeId(status.segment.volume), "pg",
                           status.segment.pg, "page", replace->page, "from",
                           make->peer ? status.membership.members[*make->peer].node : name_));
  return true;
}

std::optional<protocol::AppendAck> GossipRunner::Append(const log::EncodedBatch& batch) {
  {
    std::lock_guard<std::mutex> lock(mutex_);
    ack_.reset();
  }
  stream_->Append(batch.bytes);
  std::unique_lock<std::mutex> lock(mutex_);
  changed_.wait_for(lock, kAckPatience, [this] { return is_stopping_ || ack_.has_value(); });
  return std::exchange(ack_, std::nullopt);
}

}  // namespace sextant::storage

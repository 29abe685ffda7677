// See gossip_runner.h.
#include "storage-node/server/gossip_runner.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <numeric>
#include <set>
#include <utility>

#include "common/base/database.h"
#include "common/base/text.h"
#include "common/rpc/clock.h"
#include "common/rpc/logging.h"

namespace sextant::storage {
namespace {

// After a fatal error a node acknowledges nothing.
constexpr absl::Duration kAckPatience = absl::Seconds(30);
// A request for a candidate takes about 4 ms of the budget.
constexpr uint64_t kMoveRequestsPerSecond = 256;
constexpr uint64_t kMinMoveRequestBytes = 32 << 10, kMaxMoveRequestBytes = 256 << 10;
// Reading a page back costs less than fetching and storing it.
constexpr uint64_t kReadBacksPerFetch = 4;
// Of a larger region, a segment asks so many nodes before it turns to its own peers again.
constexpr size_t kRemotePeersAtOnce = 16;

bool IsUnreachable(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status);
}

// Whether space for the `next` record cannot come from collection. That waits for the read floor,
// and drops nothing that was stored after a record above the gap. Nobody may read this segment at
// `next` in either case, so skipping the log gives up no read point.
bool MustSkipLog(const protocol::SegmentStatus& status, Lsn next) {
  return Gossip::IsBelowVdl(status) &&
         (next <= status.read_floor || (status.records_ahead > 0 && next <= status.pgmrpl));
}

}  // namespace

GossipRunner::GossipRunner(StorageNode* node, PeerNodes peers, GossipRunnerOptions options)
    : node_(node), options_(options), name_(node->name()), budget_(options.bytes_per_second) {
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
  peers_.clear();
  remote_.clear();
  for (const auto& [name, peer] : peers) {
    if (name != name_) peers_[name].node = peer;
  }
  for (const auto& [name, peer] : remote_peers) {
    remote_.push_back(Text("remote ", name));
    peers_[remote_.back()].node = peer;
  }
  for (auto& [segment, machines] : machines_) machines.asks_remote = false;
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
  if (!options_.expects_moves || !pass.is_throttled) return options_.interval;
  return std::clamp(budget_.ready_at() - rpc::SteadyNow(), absl::ZeroDuration(), options_.interval);
}

GossipRunner::Pass GossipRunner::LookAtAll() {
  for (const auto& [segment, damaged] : node_->TakeDamagedPages()) {
    repairs_.try_emplace(segment, options_.page_repair, PrngOf(segment))
        .first->second.Found(damaged, rpc::SteadyNow());
  }
  std::set<SegmentId> served;
  for (const auto& [segment, machines] : machines_) served.insert(segment);
  for (const auto& [segment, repair] : repairs_) served.insert(segment);
  Pass pass;
  std::vector<protocol::SegmentStatus> candidates;
  for (protocol::SegmentStatus& status : node_->StatusOfGaps(served)) {
    served.erase(status.segment);
    if (IsMove(status) && Gossip::IsLacking(status)) {
      candidates.push_back(std::move(status));
    } else {
      LookAt(status, &pass);
    }
  }
  if (!options_.expects_moves) return pass;
  for (const SegmentId dropped : served) {
    machines_.erase(dropped);
    repairs_.erase(dropped);
  }
  LookAtCandidates(std::move(candidates), &pass);
  return pass;
}

void GossipRunner::LookAt(const protocol::SegmentStatus& status, Pass* pass) {
  const bool is_lacking = Gossip::IsLacking(status);
  const auto repair = repairs_.find(status.segment);
  if (!is_lacking) Forget(status.segment);
  const bool has_damage = repair != repairs_.end() && !repair->second.empty();
  if (!is_lacking && !has_damage) return;
  pass->is_lacking = true;
  if (rpc::SteadyNow() < budget_.ready_at()) {
    pass->is_throttled = true;
    return;
  }
  if (is_lacking && ServeLacking(status)) {
    node_->CountRepairStep();
    pass->is_progress = true;
  }
  if (has_damage) {
    if (ServeRepair(status, &repair->second)) pass->is_progress = true;
    node_->SetDamagedPages(status.segment, repair->second.size());
  }
}

// One of them gets something, and only in a pass in which no member did or had to wait.
void GossipRunner::LookAtCandidates(std::vector<protocol::SegmentStatus> candidates, Pass* pass) {
  pass->is_lacking |= !candidates.empty();
  std::ranges::rotate(candidates, std::ranges::find_if(candidates, [this](const auto& status) {
                        return last_candidate_ < status.segment;
                      }));
  for (const protocol::SegmentStatus& status : candidates) {
    if (pass->is_progress || pass->is_throttled) return;
    LookAt(status, pass);
    if (pass->is_progress) last_candidate_ = status.segment;
  }
}

bool GossipRunner::IsMove(const protocol::SegmentStatus& status) const {
  return options_.expects_moves && !status.membership.base.Contains(status.slot);
}

uint64_t GossipRunner::RequestBytes(const protocol::SegmentStatus& status, uint64_t most) const {
  if (!IsMove(status)) return most;
  return std::clamp(options_.bytes_per_second / kMoveRequestsPerSecond, kMinMoveRequestBytes,
                    kMaxMoveRequestBytes);
}

void GossipRunner::Forget(SegmentId segment) {
  const auto found = machines_.find(segment);
  if (found == machines_.end()) return;
  if (found->second.rebuild.is_running()) node_->SetRebuild(segment, std::nullopt);
  machines_.erase(found);
}

// Nodes differ in whom they ask first.
Prng GossipRunner::PrngOf(SegmentId segment) const {
  return Prng(std::hash<std::string>()(name_) + segment.pg.value());
}

std::vector<quorum::Slot> GossipRunner::PeersOf(const protocol::SegmentStatus& status) const {
  std::vector<quorum::Slot> slots;
  for (size_t slot = 0; slot < status.membership.members.size(); ++slot) {
    const bool is_own = slot == status.slot;
    if (!is_own && peers_.contains(status.membership.members[slot].node)) {
      slots.push_back(static_cast<quorum::Slot>(slot));
    }
  }
  return slots;
}

std::vector<quorum::Slot> GossipRunner::PeersOf(const protocol::SegmentStatus& status,
                                                const Machines& machines) const {
  if (!machines.asks_remote) return PeersOf(status);
  std::vector<quorum::Slot> places(std::min(remote_.size(), kRemotePeersAtOnce));
  std::iota(places.begin(), places.end(), quorum::Slot{0});
  return places;
}

std::string GossipRunner::NameOf(const protocol::SegmentStatus& status, const Machines& machines,
                                 quorum::Slot peer) const {
  if (!machines.asks_remote) return status.membership.members[peer].node;
  return remote_[(machines.first_remote + peer) % remote_.size()];
}

// Who is near is asked first. Other regions have their turn when nobody here can help, for as long
// as they can. A volume lies on few of their nodes, so a search begins where the last one ended.
void GossipRunner::Helped(const protocol::SegmentStatus& status, Machines* machines,
                          bool has_helped) {
  if (has_helped && machines->asks_remote) helpful_remote_ = machines->first_remote;
  machines->in_vain = has_helped ? 0 : machines->in_vain + 1;
  if (IsNamedVolume(status.segment.volume)) return;  // other regions hold only main
  if (remote_.empty() || machines->in_vain < PeersOf(status, *machines).size()) return;
  if (machines->asks_remote && remote_.size() > kRemotePeersAtOnce) {
    machines->first_remote = (machines->first_remote + kRemotePeersAtOnce) % remote_.size();
  }
  machines->asks_remote = !machines->asks_remote;
  machines->in_vain = 0;
}

bool GossipRunner::ServeLacking(const protocol::SegmentStatus& status) {
  if (remote_.empty() && PeersOf(status).empty() && !std::exchange(has_warned_of_no_peers_, true)) {
    spdlog::warn(
        "a segment lacks log records, but no other member is a peer of this node: list the "
        "storage nodes with --peer{}",
        rpc::Fields("node", name_, "volume", FormatVolumeId(status.segment.volume), "pg",
                    status.segment.pg));
  }
  GossipOptions gossip = options_.gossip;
  if (IsMove(status)) gossip.grace = absl::ZeroDuration();  // no writer has what it lacks
  Machines& machines =
      machines_
          .try_emplace(status.segment,
                       Machines{.gossip = Gossip(gossip, PrngOf(status.segment)),
                                .rebuild = Rebuild(options_.rebuild, PrngOf(status.segment)),
                                .missed_through = std::max(status.pg_lsn_at_vdl, status.scl.Next()),
                                .first_remote = helpful_remote_})
          .first->second;
  // The machines themselves pause once they have asked all peers in vain.
  const Instant end = rpc::SteadyNow() + options_.interval;
  for (size_t tries = options_.expects_moves ? kRemotePeersAtOnce : 1; tries > 0; --tries) {
    const bool is_rebuilt = machines.rebuild.is_running();
    if (is_rebuilt ? ServeRebuild(status, &machines) : ServeGossip(status, &machines)) return true;
    if (rpc::SteadyNow() >= end) break;
  }
  return false;
}

// --- log records

bool GossipRunner::ServeGossip(const protocol::SegmentStatus& status, Machines* machines) {
  // Above the VDL that was told here, the other region's log may not be durable yet.
  if (!Gossip::IsBelowVdl(status)) machines->asks_remote = false;
  std::optional<Gossip::Ask> ask =
      machines->gossip.Next(status, PeersOf(status, *machines), rpc::SteadyNow());
  if (!ask.has_value()) return false;
  ask->request.max_bytes = RequestBytes(status, ask->request.max_bytes);
  const std::string peer = NameOf(status, *machines, ask->peer);
  const auto reply = Call(peer, &PeerNode::ReadLog, ask->request);
  protocol::AppendAck taken{.scl = status.scl};
  if (reply.ok()) taken = Take(status, peer, *ask, *reply, machines->missed_through);
  const Lsn scl = taken.scl;
  machines->gossip.Finished(scl, rpc::SteadyNow());
  const bool is_collected = absl::IsOutOfRange(reply.status());
  Helped(status, machines, scl > status.scl || is_collected);
  const bool is_too_long = absl::IsResourceExhausted(taken.status) &&
                           MustSkipLog(status, reply->records.front().header.lsn);
  if (!is_collected && !is_too_long) return scl > status.scl;
  // A disk that stays full must not keep the peers copying without a pause.
  machines->rebuild.Start(
      status, rpc::SteadyNow() + (is_too_long ? options_.peer_rest : absl::ZeroDuration()));
  spdlog::info(
      "{}; rebuilding the segment from their pages{}",
      is_collected ? "peers no longer have the required log" : "no space for the log of peers",
      rpc::Fields("node", name_, "volume", FormatVolumeId(status.segment.volume), "pg",
                  status.segment.pg, "scl", status.scl, "wanted", status.pg_lsn_at_vdl));
  return true;
}

protocol::AppendAck GossipRunner::Take(const protocol::SegmentStatus& status,
                                       const std::string& peer, const Gossip::Ask& ask,
                                       const protocol::ReadLogReply& reply, Lsn missed_through) {
  const auto batches = GossipBatches(status, ask.request, reply);
  if (!batches.ok()) {
    counters_.failures.Add();
    spdlog::warn("a peer's log records are refused{}",
                 rpc::Fields("node", name_, "peer", peer, "error", batches.status()));
    return {.scl = status.scl};
  }
  Lsn scl = status.scl;
  for (const log::EncodedBatch& batch : *batches) {
    if (scl < missed_through) budget_.Spend(batch.bytes->size(), rpc::SteadyNow());
    const std::optional<protocol::AppendAck> ack = Append(batch);
    if (!ack.has_value()) return {.scl = scl};
    // Refused: the epoch has moved on, or there is no room. Asked again in a while.
    if (!ack->status.ok()) return {.scl = scl, .status = ack->status};
    counters_.records.Add(batch.header.record_count);
    scl = ack->scl;
  }
  if (scl > status.scl) {
    spdlog::log(
        IsMove(status) ? spdlog::level::debug : spdlog::level::info,
        "log records fetched from a peer{}",
        rpc::Fields("volume", FormatVolumeId(status.segment.volume), "pg", status.segment.pg,
                    "peer", peer, "after", status.scl, "scl", scl, "wanted", status.pg_lsn_at_vdl));
  }
  return {.scl = scl};
}

// --- pages

bool GossipRunner::ServeRebuild(const protocol::SegmentStatus& status, Machines* machines) {
  Rebuild* const rebuild = &machines->rebuild;
  const Rebuild::Duty duty = rebuild->Next(status, PeersOf(status, *machines), rpc::SteadyNow());
  const auto* ask = std::get_if<Rebuild::Ask>(&duty);
  const auto* what = std::get_if<Rebuild::ReadBack>(&duty);
  if (ask != nullptr || what != nullptr) {
    Shift shift(&node_->scheduler());
    const bool has_helped =
        ask != nullptr ? CopyPages(status, *ask, machines) : ReadBack(status, *what, rebuild);
    // A member that lacks pages does not rest, because commits may be waiting for it.
    if (IsMove(status)) shift.Rest();
    return has_helped;
  }
  if (const auto* finish = std::get_if<Rebuild::Finish>(&duty)) {
    return FinishRebuild(status.segment, *finish, rebuild);
  }
  if (!rebuild->is_running()) node_->SetRebuild(status.segment, std::nullopt);
  return false;
}

bool GossipRunner::CopyPages(const protocol::SegmentStatus& status, const Rebuild::Ask& ask,
                             Machines* machines) {
  Rebuild* const rebuild = &machines->rebuild;
  const std::string peer = NameOf(status, *machines, ask.peer);
  protocol::CopyPagesRequest request = ask.request;
  request.max_bytes = RequestBytes(status, request.max_bytes);
  auto reply = Call(peer, &PeerNode::CopyPages, request);
  // Pages may be newer than all that this region has. The read floor says so before they are
  // stored, or a promotion would annul their LSNs and leave them.
  if (reply.ok() && volume::IsMirror(status.writer) &&
      reply->read_point > std::max(status.known_vdl, status.read_floor)) {
    const absl::Status raised =
        node_->BeginLogAt(status.segment, status.incarnation,
                          {.lsn = status.log_start, .read_floor = reply->read_point});
    if (!raised.ok()) reply = raised;
  }
  const absl::Status taken = rebuild->Copied(reply, rpc::SteadyNow());
  Helped(status, machines, taken.ok());
  if (!taken.ok()) {
    spdlog::debug("a peer's pages cannot be copied{}",
                  rpc::Fields("node", name_, "peer", peer, "error", taken));
    return false;
  }
  if (!node_->StorePages(status.segment, reply->pages).ok()) {
    rebuild->NotStored(ask, rpc::SteadyNow());
    return false;
  }
  counters_.pages.Add(reply->pages.size());
  const uint64_t bytes = reply->pages.size() * status.descriptor.geometry.page_bytes;
  if (request.changed_after < machines->missed_through) budget_.Spend(bytes, rpc::SteadyNow());
  protocol::RebuildProgress progress = rebuild->progress();
  progress.peer = peer;
  node_->SetRebuild(status.segment, std::move(progress));
  return true;
}

bool GossipRunner::ReadBack(const protocol::SegmentStatus& status, const Rebuild::ReadBack& what,
                            Rebuild* rebuild) {
  const SegmentId segment = status.segment;
  const absl::Status found = node_->ReadBack(segment, what);
  rebuild->WasReadBack(found, rpc::SteadyNow());
  const uint64_t bytes = what.pages.size() * status.descriptor.geometry.page_bytes;
  if (IsMove(status)) budget_.Spend(bytes / kReadBacksPerFetch, rpc::SteadyNow());
  if (found.ok()) return true;
  spdlog::warn("pages copied from peers are incomplete; copying them again{}",
               rpc::Fields("node", name_, "volume", FormatVolumeId(segment.volume), "pg",
                           segment.pg, "error", found));
  return false;
}

bool GossipRunner::FinishRebuild(SegmentId segment, const Rebuild::Finish& finish,
                                 Rebuild* rebuild) {
  const absl::Status status = node_->BeginLogAt(
      segment, finish.incarnation, {.lsn = finish.log_start, .read_floor = finish.read_floor});
  rebuild->Finished(status, rpc::SteadyNow());
  const protocol::RebuildProgress progress = rebuild->progress();
  const std::string fields =
      rpc::Fields("node", name_, "volume", FormatVolumeId(segment.volume), "pg", segment.pg,
                  "pages", progress.pages_copied, "bytes", progress.bytes_copied, "log_start",
                  finish.log_start, "read_floor", finish.read_floor, "error", status);
  if (!status.ok()) {
    spdlog::warn("the log of a rebuilt segment could not be started{}", fields);
    return false;
  }
  // No later record may come for these pages, least of all for those that are freed.
  if (!node_->DropOlderVersions(segment, rebuild->TakeReplacing()).ok()) return false;  // it ends
  counters_.rebuilds.Add();
  node_->SetRebuild(segment, std::nullopt);
  spdlog::info("pages copied from peers; resuming the log{}", fields);
  return true;
}

bool GossipRunner::ServeRepair(const protocol::SegmentStatus& status, PageRepair* repair) {
  const auto make = repair->Next(status, PeersOf(status), rpc::SteadyNow());
  if (!make.has_value()) return false;
  const auto reply = make->peer.has_value() ? Call(status.membership.members[*make->peer].node,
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

// --- peers

template <typename Reply, typename Request>
absl::StatusOr<Reply> GossipRunner::Call(const std::string& name,
                                         absl::StatusOr<Reply> (PeerNode::*method)(const Request&),
                                         const Request& request) {
  Peer& peer = peers_.at(name);
  if (rpc::SteadyNow() < peer.rests_until) {
    return absl::UnavailableError(Text("storage node ", name, " was unreachable a moment ago"));
  }
  counters_.requests.Add();
  auto reply = ((*peer.node).*method)(request);
  if (!reply.ok()) counters_.failures.Add();
  NoteReachable(name, &peer, reply.status());
  return reply;
}

void GossipRunner::NoteReachable(const std::string& name, Peer* peer, const absl::Status& status) {
  const bool was_out = std::exchange(peer->is_out, IsUnreachable(status));
  if (peer->is_out) peer->rests_until = rpc::SteadyNow() + options_.peer_rest;
  if (peer->is_out && !was_out) {
    // Unreachable, or it answered that it cannot help now: the error tells.
    spdlog::warn("peer unavailable, retrying{}",
                 rpc::Fields("node", name_, "peer", name, "error", status));
  } else if (was_out && !peer->is_out) {
    spdlog::info("peer is available again{}", rpc::Fields("node", name_, "peer", name));
  }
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

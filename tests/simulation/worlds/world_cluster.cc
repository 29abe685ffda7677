// See world_cluster.h.
#include "tests/simulation/worlds/world_cluster.h"

#include <algorithm>
#include <utility>

#include "tests/simulation/compute/step_down_watch.h"

namespace sextant::simulation {
namespace {

constexpr absl::Duration kWorldTick = absl::Milliseconds(100);
constexpr absl::Duration kWorldCommitTimeout = absl::Seconds(10);
constexpr NodeNo kNodesWithSpares = quorum::kMembers + quorum::kZones;

// The limits of bytes keep the product's proportions. A commit to all groups exceeds the window.
constexpr uint32_t kGroupsThatFillLinks = 12;
constexpr uint64_t kSmallBatchBytes = 1 << 10, kSmallWindowBytes = 4 << 10;
constexpr absl::Duration kSlowCommitTimeout = absl::Minutes(5);

uint32_t DrawGroups(WorldCluster::Options options, Prng* rng) {
  if (options.fills_links) return kGroupsThatFillLinks;
  return options.has_spares || rng->OneIn(4) ? 2 : 1;
}

template <typename Host>
std::vector<Host*> HostsOf(const std::vector<std::unique_ptr<Host>>& owned) {
  std::vector<Host*> hosts;
  hosts.reserve(owned.size());
  for (const auto& host : owned) hosts.push_back(host.get());
  return hosts;
}

}  // namespace

StoragePlan ShippedStoragePlan() {
  StoragePlan plan{.patience = compute::kStorageCallTimeout,
                   .max_copy_bytes = 1 << 20,
                   .max_log_read_bytes = 1 << 20,
                   .read_lease = storage::StorageNodeOptions().read_lease,
                   .stuck_after = absl::Seconds(3)};
  plan.upkeep.collect.min_bytes = WorldCluster::kRoomKept / 4;
  return plan;
}

// Only the ticks are rarer than the product's, which makes pauses a little longer.
ComputePlan ShippedComputePlan(bool fills_links) {
  const compute::WriterVolumeOptions shipped;
  ComputePlan plan{.writer = {.room_kept_bytes = WorldCluster::kRoomKept},
                   .opening_retry = shipped.opening_retry,
                   .tick = kWorldTick / 2,
                   .call_timeout = compute::kStorageCallTimeout,
                   .reconnect_low = absl::Milliseconds(50),
                   .reconnect_high = absl::Seconds(1),
                   .read_deadline = shipped.fetch.deadline,
                   .read_point_grace = shipped.read_point_grace,
                   .max_log_read_bytes = 1 << 20,
                   .cache_bytes = 1 << 20,
                   .redo_ring_bytes = 1 << 16,
                   .failover_after = compute::Failover::Options().after};
  plan.lals.fill(10'000);
  if (fills_links) {
    plan.max_log_read_bytes = 2 * kSmallBatchBytes;
    plan.writer.max_batch_bytes = kSmallBatchBytes;
    plan.writer.max_member_unacked_bytes = kSmallWindowBytes / 2;
    plan.writer.max_node_unacked_bytes = kSmallWindowBytes;
  }
  return plan;
}

WorldCluster::WorldCluster(Sim* sim, Options options)
    : sim_(*sim),
      fills_links_(options.fills_links),
      geometry_{.page_bytes = 512, .pages_per_pg = 4, .pg_count = DrawGroups(options, &sim->rng)},
      storage_plan_(ShippedStoragePlan()),
      compute_plan_(ShippedComputePlan(fills_links_)),
      network_(sim, kNodesWithSpares + 2 * kComputes) {
  streams_.plan.keepalive = absl::Seconds(5);
  streams_.plan.cut_poll = kWorldTick;
  streams_.plan.max_queued_bytes = 2 * kSmallWindowBytes;
  Facts& facts = checks_.facts();
  facts.geometry = geometry_;
  facts.lals = compute_plan_.lals;
  for (NodeNo node = 0; node < (options.has_spares ? kNodesWithSpares : quorum::kMembers); ++node) {
    zones_.push_back(node < quorum::kMembers ? node / 2 : node - quorum::kMembers);
    const volume::Member member{Text("storage", node), Text("az", zones_.back())};
    storage_.push_back(std::make_unique<StorageHost>(
        StorageHost::World{&sim_, &checks_, &network_, &streams_, &storage_plan_, &storage_}, node,
        member));
    facts.index.nodes[member.node] = node;
    facts.disks.push_back(&storage_.back()->disk());
  }
  AddComputeNodes();
  Enter(World::Healthy(storage_.size(), zones_.size()), absl::ZeroDuration(), /*is_last=*/false);
  for (ComputeNo node = 0; node < kComputes; ++node)
    Start(node, node == 0 ? RoleKind::kWriter : RoleKind::kReader);
  if (!Run(kWorldCommitTimeout, [this] { return committed_at_ != Instant(); })) {
    sim_.Violate("liveness", "the volume is not founded", Describe());
    return;
  }
  if (options.has_spares) MoveGroups();
  memberships_ = writers_[0]->writer()->memberships();
}

WorldCluster::~WorldCluster() {
  for (ComputeNo node = 0; node < kComputes; ++node) Stop(node);
  for (const auto& host : storage_) host->SwitchOff();
}

void WorldCluster::AddComputeNodes() {
  const NodeLink::World links{&sim_, &checks_, &network_, &streams_, &compute_plan_};
  for (ComputeNo node = 0; node < kComputes; ++node) {
    zones_.push_back(node);
    writers_.push_back(std::make_unique<ComputeHost>(
        ComputeHost::World{links, geometry_, HostsOf(storage_), &sql_plan_}, node));
  }
  for (ComputeNo node = 0; node < kComputes; ++node) {
    readers_.push_back(std::make_unique<ReaderHost>(
        ReaderHost::World{links, HostsOf(storage_), HostsOf(writers_), &sql_plan_}, node));
  }
  for (ComputeNo node = 0; node < kComputes; ++node) {
    ReaderHost* const reader = readers_[node].get();
    std::vector<ReaderHost*> others = HostsOf(readers_);
    std::erase(others, reader);
    reader->WatchWriter(std::move(others), [this, node, reader] {
      const VolumeEpoch seen = reader->seen_epoch();
      reader->Kill();
      sim_.Count(Rare::kReaderLedByItself);
      Claim(node, {seen});
    });
  }
  clients_ = std::make_unique<Clients>(&sim_, ClientPlan{.full_image_one_in = 1}, geometry_,
                                       &history_, HostsOf(writers_));
}

void WorldCluster::MoveGroups() {
  ComputeHost& host = *writers_[0];
  for (int zone = 0; zone < quorum::kZones; ++zone) {
    const std::string from = Text("storage", 2 * zone);
    host.ReplaceSegment(PgId(1), from, Text("storage", quorum::kMembers + zone), /*hold=*/false,
                        [](const absl::Status&) {});
    const auto has_moved = [&] {
      const compute::PgProgress group = host.writer()->GroupProgress(PgId(1));
      return group.is_in_effect && !group.membership.SlotOf(from);
    };
    if (!Run(absl::Minutes(1), has_moved))
      return sim_.Violate("liveness", "a member is not replaced");
  }
}

std::vector<ProcessId> WorldCluster::ProcessesOf(size_t machine) const {
  if (machine < storage_.size()) return {storage_[machine]->process()};
  const size_t node = machine - storage_.size();
  return {writers_[node]->process(), readers_[node]->process()};
}

void WorldCluster::Enter(const World& world, absl::Duration duration, bool is_last) {
  using enum World::Member;
  world_ = world;
  sim_.Tell(is_last ? "the last world: " : "a world: ", world.Describe());
  for (size_t node = 0; node < storage_.size(); ++node) {
    StorageHost& host = *storage_[node];
    const World::Member state = world.members[node];
    const bool is_down = state == kDown || (!is_last && (state == kBehind || state == kEmpty));
    if ((is_down || state == kEmpty) && host.is_up()) host.Kill(/*power_lost=*/true);
    if (is_down) continue;
    if (state == kEmpty) host.disk().LoseAll();
    if (!host.is_up()) host.Start();
    host.disk().plan.capacity = state == kFull ? std::optional<uint64_t>(0) : std::nullopt;
    if (state == kHung) host.disk().HangFor(duration);
  }
  for (size_t from = 0; from < zones_.size(); ++from) {
    for (size_t to = 0; to < zones_.size(); ++to) {
      const auto [is_cut, delay, bytes_per_second] = world.links[from][to];
      for (const ProcessId sender : ProcessesOf(from)) {
        for (const ProcessId receiver : ProcessesOf(to)) {
          network_.Cut(sender, receiver, is_cut);
          network_.plan(sender, receiver) = {.delay_low = LinkPlan().delay_low + delay,
                                             .delay_high = LinkPlan().delay_high + delay,
                                             .bytes_per_second = bytes_per_second};
        }
      }
    }
  }
}

void WorldCluster::Stop(ComputeNo node) {
  is_running_[node] = false;
  if (writers_[node]->is_up()) writers_[node]->Kill();
  if (readers_[node]->is_up()) readers_[node]->Kill();
}

// This follows compute-node/server/first_role.cc.
void WorldCluster::Start(ComputeNo node, RoleKind role) {
  sim_.Tell("compute node ", node, " starts as a ", NameOf(role));
  is_running_[node] = true;
  bool have_all_answered = true;
  for (ComputeNo other = 0; other < kComputes; ++other) {
    const bool answers =
        is_running_[other] && world_.Connects(storage_.size() + node, storage_.size() + other);
    have_all_answered &= answers;
    if (answers && writers_[other]->is_open()) role = RoleKind::kReader;
  }
  if (role == RoleKind::kReader) return readers_[node]->Start();
  Claim(node,
        {.unopposed_for = have_all_answered ? compute_plan_.failover_after : absl::ZeroDuration()});
}

void WorldCluster::Claim(ComputeNo node, compute::Candidacy candidacy) {
  writers_[node]->StartAsCandidate(candidacy);
  WatchForStepDown({&sim_, &network_, writers_[node].get(), HostsOf(writers_), HostsOf(readers_)});
}

// A commit writes to every group.
void WorldCluster::Commit() {
  ComputeHost* const host = Writer();
  if (host == nullptr || (fills_links_ && committing_in_ == host->epoch())) return;
  commit_sent_at_ = sim_.loop.now();
  std::vector<PageNo> pages;
  for (uint64_t first = 0; first < geometry_.PageCount(); first += geometry_.pages_per_pg) {
    pages.emplace_back(first + sim_.rng.Below(2));
  }
  host->Do([this, host, pages] {
    if (!host->pages().CheckRoom(geometry_.page_bytes, compute::RoomUse::kGrows, {}).ok()) return;
    const VolumeEpoch epoch = committing_in_.emplace(host->epoch());
    const absl::Duration timeout = fills_links_ ? kSlowCommitTimeout : kWorldCommitTimeout;
    const bool has_committed = clients_->TryCommit(host, pages, timeout).ok();
    if (Life::IsOver()) return;
    if (committing_in_ == epoch) committing_in_.reset();
    if (has_committed) committed_at_ = sim_.loop.now();
  });
}

void WorldCluster::WatchShipping() {
  if (!fills_links_ || sim_.loop.now() - watched_at_ < 5 * kWorldTick) return;
  watched_at_ = sim_.loop.now();
  for (size_t node = 0; node < storage_.size(); ++node) {
    if (!storage_[node]->is_up()) continue;
    uint64_t sum = 0;
    for (const auto& segment : storage_[node]->Statuses()) sum += segment.scl.value();
    if (std::exchange(sums_of_scls_[node], sum) < sum) shipped_at_ = watched_at_;
  }
}

bool WorldCluster::Run(absl::Duration limit, const std::function<bool()>& is_done) {
  for (const Instant end = sim_.loop.now() + limit;
       !sim_.loop.is_stopped() && sim_.loop.now() < end;) {
    for (ComputeNo node = 0; node < kComputes; ++node) {
      if (writers_[node]->is_open()) readers_[node]->NoteOpened();
      if (writers_[node]->is_over()) writers_[node]->Kill();
      if (is_running_[node] && !writers_[node]->is_up() && !readers_[node]->is_up())
        readers_[node]->Start();
    }
    WatchShipping();
    if (is_done()) return true;
    if (sim_.loop.now() - commit_sent_at_ >= commit_interval) Commit();
    sim_.loop.RunUntil(sim_.loop.now() + std::min(kWorldTick, commit_interval));
  }
  return false;
}

// A member is behind for as long as its peers have not closed a gap that it knows of.
bool WorldCluster::HasQuorum(ComputeNo node, PgId pg, bool must_be_good) const {
  int members = 0;
  for (size_t i = 0; is_running_[node] && i < storage_.size(); ++i) {
    const World::Member state = world_.members[i];
    if (!storage_[i]->is_up() || state == World::Member::kHung ||
        !world_.Connects(storage_.size() + node, i))
      continue;
    if (!memberships_[pg.value()].SlotOf(storage_[i]->member().node)) continue;
    for (const protocol::SegmentStatus& segment : storage_[i]->Statuses()) {
      const bool is_good = state != World::Member::kFull && segment.scl >= segment.pg_lsn_at_vdl;
      members += segment.segment.pg == pg && (is_good || !must_be_good);
    }
  }
  return members >= quorum::kWriteQuorum;
}

bool WorldCluster::CouldCommit() const {
  for (ComputeNo node = 0; node < kComputes; ++node) {
    PgId pg(0);
    while (pg.value() < memberships_.size() && HasQuorum(node, pg, /*must_be_good=*/true))
      pg = pg.Next();
    if (pg.value() == memberships_.size()) return true;
  }
  return false;
}

bool WorldCluster::CouldClaim() const {
  for (ComputeNo node = 0; node < kComputes; ++node) {
    if (HasQuorum(node, PgId(0), /*must_be_good=*/false)) return true;
  }
  return false;
}

bool WorldCluster::HasClaimant() const {
  return std::ranges::any_of(writers_, &ComputeHost::is_up);
}

ComputeHost* WorldCluster::Writer() const {
  ComputeHost* newest = nullptr;
  for (const auto& host : writers_) {
    if (host->is_open() && (newest == nullptr || host->epoch() > newest->epoch()))
      newest = host.get();
  }
  return newest;
}

VolumeEpoch WorldCluster::HighestEpoch() const {
  VolumeEpoch epoch;
  for (const auto& host : storage_) {
    for (const auto& [segment, files] : host->disk().image()) {
      if (files.state) epoch = std::max(epoch, files.state->epoch);
    }
  }
  return epoch;
}

std::string WorldCluster::Describe() const {
  std::string text = "; " + world_.Describe();
  for (ComputeNo node = 0; node < kComputes; ++node) {
    text += Text("; node ", node, ": ",
                 readers_[node]->is_up() ? "reader" : writers_[node]->Describe());
  }
  return text;
}

}  // namespace sextant::simulation

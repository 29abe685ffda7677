// See copies_run.h.
#include "tests/simulation/copies/copies_run.h"

#include <algorithm>
#include <array>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "tests/simulation/check/endpoint_checker.h"
#include "tests/simulation/faults/injector.h"

namespace sextant::simulation {
namespace {

// History and EndpointChecker, pages against the history, and Y1.
class CopiesChecker final : public Observer {
 public:
  explicit CopiesChecker(Sim* sim) : history(sim), sim_(*sim), endpoints_(sim) {}

  void Opened(ComputeNo compute, const compute::RecoveredVolume& volume) override {
    if (is_loss_expected) return;
    history.Opened(compute, volume);
    endpoints_.Opened(compute, volume);
  }
  void Appended(ComputeNo compute, VolumeEpoch epoch, const compute::Writer::Appended& appended,
                const std::vector<page::PageChange>& changes,
                const std::vector<std::string>& images) override {
    if (!is_loss_expected) history.Appended(compute, epoch, appended, changes, images);
  }
  void VdlMoved(ComputeNo compute, VolumeEpoch epoch, Lsn vdl) override {
    if (!is_loss_expected) history.VdlMoved(compute, epoch, vdl);
  }
  void CommitAcked(ComputeNo compute, VolumeEpoch epoch, Lsn commit) override {
    history.CommitAcked(compute, epoch, commit);
    endpoints_.CommitAcked(compute, epoch, commit);
  }
  void NewestShown(ComputeNo compute, VolumeEpoch epoch, Lsn position, Instant asked_at) override {
    if (!is_loss_expected) endpoints_.NewestShown(compute, epoch, position, asked_at);
  }
  void PageRead(ComputeNo /*compute*/, VolumeEpoch epoch, PageNo page, Lsn read_point,
                const page::PageImage& image) override {
    if (is_loss_expected) return;
    ++sim_.report.reads;
    const History::Version expected = history.PageAt(page, epoch, read_point);
    if (image.lsn == expected.lsn && (!expected.image || image.bytes == *expected.image)) return;
    sim_.Violate("I7", "page ", page, " read at ", read_point, " in epoch ", epoch,
                 " is as of LSN ", image.lsn, ", must be as of ", expected.lsn);
  }
  void WriterStepped(ComputeNo /*compute*/, const compute::Writer& writer) override {
    if (!is_loss_expected && !writer.halt().empty()) sim_.Violate("Y1", writer.halt());
  }

  History history;
  bool is_loss_expected = false;

 private:
  Sim& sim_;
  EndpointChecker endpoints_;
};

// Only faults that destroy nothing: the two copied nodes use up the budget.
Plan PlanOfCopies(Prng* rng) {
  Plan plan = DrawPlan(rng, RegionChoice());
  const FaultRates drawn = std::exchange(plan.faults, FaultRates());
  for (const auto rate : {&FaultRates::node_kill, &FaultRates::node_pause, &FaultRates::writer_kill,
                          &FaultRates::writer_pause, &FaultRates::rival, &FaultRates::partition,
                          &FaultRates::reset}) {
    plan.faults.*rate = drawn.*rate;
  }
  plan.faults.kill_in_recovery_one_in = drawn.kill_in_recovery_one_in;
  plan.disk.lose_page_write_one_in = 0;
  plan.compute.failover_after = absl::ZeroDuration();
  plan.storage.keeps_lineage = true;
  plan.sql = {};
  plan.day *= 2;
  return plan;
}

class CopiesRun {
 public:
  CopiesRun(uint64_t seed, bool is_verbose);
  Report Run();

 private:
  enum class Kind { kRestored, kCloned, kMoved, kRolledBack };
  // The six nodes in a drawn order: two that are copied, and two more pairs.
  static constexpr int kCopied = 0, kLeft = 2, kRight = 4;
  static constexpr size_t kProcesses = 2 * quorum::kMembers + kComputes;

  std::array<StorageHost*, 2> Pair(int first) const {
    return {nodes_[order_[first]].get(), nodes_[order_[first + 1]].get()};
  }
  void BuildComputes();
  bool RunUntil(absl::Duration limit, const std::function<bool()>& is_done);
  void Await(std::string_view rule, const std::function<bool()>& is_done);
  bool HasMissingMember() const;
  void SwitchOffFor(StorageHost* host, absl::Duration time);
  void Separate(ComputeHost* compute, int pair, absl::Duration time);
  void KillComputes();

  void TakeSnapshots();
  void Restore();
  void Clone();
  void Split();
  void Move();
  void StrikeAtRandom();
  void EndFaults();
  bool AreAllAdmitted() const;
  void RollBackUnnoticed();

  Sim sim_;
  const Plan plan_ = PlanOfCopies(&sim_.rng);
  const Kind kind_ = std::array{
      Kind::kRestored, Kind::kRestored, Kind::kCloned, Kind::kCloned,
      Kind::kCloned,   Kind::kCloned,   Kind::kMoved,  Kind::kRolledBack}[sim_.rng.Below(8)];
  CopiesChecker checker_{&sim_};
  Network network_{&sim_, kProcesses};
  Streams streams_{&sim_, &network_};
  StorageHosts nodes_, twins_;  // A twin is switched off until its node is cloned.
  std::array<int, quorum::kMembers> order_ = {0, 1, 2, 3, 4, 5};
  std::vector<std::unique_ptr<ComputeHost>> computes_;
  ComputeHost* keeper_ = nullptr;  // is started again whenever it has ended
  std::optional<Clients> clients_;
  std::optional<Injector> injector_;
  std::vector<StorageHost::Snapshot> snapshots_;  // of the pair kCopied
  bool has_twins_ = false;
};

CopiesRun::CopiesRun(uint64_t seed, bool is_verbose) : sim_(seed) {
  sim_.is_verbose = is_verbose;
  streams_.plan = plan_.stream;
  for (size_t i = order_.size() - 1; i > 0; --i)
    std::swap(order_[i], order_[sim_.rng.Below(i + 1)]);
  Injector::World world{.sim = &sim_, .plan = &plan_, .network = &network_, .streams = &streams_};
  for (StorageHosts* hosts : {&nodes_, &twins_}) {
    for (NodeNo node = 0; node < quorum::kMembers; ++node) {
      const std::string zone = Text("az", node / 2 + 1);
      hosts->push_back(std::make_unique<StorageHost>(
          StorageHost::World{&sim_, &checker_, &network_, &streams_, &plan_.storage, &nodes_}, node,
          volume::Member{zone + (node % 2 == 0 ? "-a" : "-b"), zone}));
      hosts->back()->disk().plan = plan_.disk;
      world.nodes.push_back(hosts->back().get());
    }
  }
  for (const auto& twin : twins_) twin->SwitchOff();
  BuildComputes();
  for (const auto& compute : computes_) world.computes.push_back(compute.get());
  for (uint32_t from = 1; from <= kProcesses; ++from) {
    for (uint32_t to = 1; to <= kProcesses; ++to) {
      network_.plan(ProcessId(from), ProcessId(to)) = plan_.link;
    }
  }
  clients_.emplace(&sim_, plan_.clients, plan_.geometry, &checker_.history, world.computes);
  world.history = &checker_.history;
  injector_.emplace(world);
  for (StorageHost* host : world.nodes) host->disk().journal().may_tear = [] { return false; };
}

// With clones, the first compute node finds the originals, the second the twins, and the third one
// of each.
void CopiesRun::BuildComputes() {
  const NodeLink::World links{&sim_, &checker_, &network_, &streams_, &plan_.compute};
  for (ComputeNo compute = 0; compute < kComputes; ++compute) {
    ComputeHost::World world{.links = links, .fresh = plan_.geometry, .sql = &plan_.sql};
    for (const auto& node : nodes_) world.nodes.push_back(node.get());
    if (kind_ == Kind::kCloned && compute > 0) {
      for (int i = compute - 1; i < 2; ++i) world.nodes[order_[i]] = twins_[order_[i]].get();
    }
    computes_.push_back(std::make_unique<ComputeHost>(std::move(world), compute));
  }
}

bool CopiesRun::RunUntil(absl::Duration limit, const std::function<bool()>& is_done) {
  const Instant end = sim_.loop.now() + limit;
  while (!sim_.loop.is_stopped() && sim_.loop.now() < end) {
    if (keeper_ != nullptr && keeper_->is_over()) keeper_->Kill();
    if (keeper_ != nullptr && !keeper_->is_up()) keeper_->Start();
    if (is_done()) return true;
    sim_.loop.RunUntil(std::min(end, sim_.loop.now() + absl::Milliseconds(5)));
  }
  return false;
}

void CopiesRun::Await(std::string_view rule, const std::function<bool()>& is_done) {
  if (RunUntil(absl::Seconds(20), is_done) || sim_.loop.is_stopped()) return;
  if (kind_ != Kind::kRolledBack && HasMissingMember()) {
    sim_.report.beyond_budget = 1;
  } else {
    sim_.Violate(rule, keeper_->Describe());
  }
}

// A node that missed a growth never gets its segment here. Beside the copies that is one fault too
// many, so the volume may refuse.
bool CopiesRun::HasMissingMember() const {
  size_t most = 0, fewest = SIZE_MAX;
  for (int i = 0; i < quorum::kMembers; ++i) {
    const size_t segments = nodes_[order_[i]]->disk().image().size();
    most = std::max({most, segments, twins_[order_[i]]->disk().image().size()});
    if (i >= kLeft || kind_ == Kind::kMoved) fewest = std::min(fewest, segments);
  }
  return fewest < most;
}

void CopiesRun::SwitchOffFor(StorageHost* host, absl::Duration time) {
  host->SwitchOff();
  sim_.loop.After(time, kWorld, [host] { host->SwitchOn(); });
}

void CopiesRun::Separate(ComputeHost* compute, int pair, absl::Duration time) {
  Injector::Links links;
  for (const StorageHost* node : Pair(pair))
    links.emplace_back(compute->process(), node->process());
  injector_->Cut(links, time);
}

void CopiesRun::KillComputes() {
  for (const auto& compute : computes_) {
    if (compute->is_up()) compute->Kill();
  }
}

// --- faults

void CopiesRun::TakeSnapshots() {
  snapshots_.clear();
  for (const StorageHost* host : Pair(kCopied)) snapshots_.push_back(host->TakeSnapshot());
}

// A restore matters most if one pair has missed the last commits, and the other pair is away.
void CopiesRun::Restore() {
  if (snapshots_.empty() || sim_.rng.OneIn(2)) TakeSnapshots();
  const absl::Duration time = sim_.Between(absl::Milliseconds(5), absl::Milliseconds(100));
  const bool is_aimed = sim_.rng.OneIn(2);
  for (const auto& compute : computes_) {
    if (is_aimed) Separate(compute.get(), kLeft, time);
  }
  RunUntil(time, [] { return false; });
  sim_.Count(Fault::kDirectoryRestored);
  sim_.Tell("directories are restored");
  for (size_t i = sim_.rng.Below(2) * sim_.rng.Below(2); i < 2; ++i) {
    Pair(kCopied)[i]->Restore(snapshots_[i]);
  }
  if (!is_aimed) return;
  RunUntil(sim_.Between(absl::ZeroDuration(), time) * sim_.rng.Below(2), [] { return false; });
  KillComputes();
  for (StorageHost* host : Pair(kRight)) SwitchOffFor(host, 2 * time);
}

void CopiesRun::Clone() {
  sim_.Count(Fault::kNodeCloned);
  sim_.Tell("nodes are cloned");
  TakeSnapshots();
  const bool is_first = !std::exchange(has_twins_, true);
  for (size_t i = 0; i < 2; ++i) {
    twins_[order_[i]]->Restore(snapshots_[i]);
    if (is_first) twins_[order_[i]]->SwitchOn();
  }
}

// Two writers get a write quorum each, if both the originals and the twins count. Before that, one
// of them may have had time to admit its side.
void CopiesRun::Split() {
  if (!has_twins_ || sim_.rng.OneIn(4)) Clone();
  const size_t first = sim_.rng.Below(2);
  const absl::Duration time = sim_.Between(absl::Milliseconds(20), absl::Milliseconds(300));
  Separate(computes_[first].get(), kLeft, sim_.rng.OneIn(2) ? 2 * time : absl::ZeroDuration());
  for (const size_t next : {first, 1 - first}) {
    if (computes_[next]->is_up()) computes_[next]->Kill();
    computes_[next]->Start();
    RunUntil(sim_.Between(absl::ZeroDuration(), time), [] { return false; });
    Separate(computes_[first].get(), kLeft, time);
    Separate(computes_[1 - first].get(), kRight, time);
  }
}

void CopiesRun::Move() {
  sim_.Count(Fault::kClusterMoved);
  sim_.Tell("all directories are moved");
  if (sim_.rng.OneIn(2)) KillComputes();
  for (const auto& node : nodes_) {
    SwitchOffFor(node.get(), sim_.Between(absl::ZeroDuration(), absl::Milliseconds(100)));
    node->Restore(node->TakeSnapshot());
  }
}

void CopiesRun::StrikeAtRandom() {
  injector_->Start();
  const Instant end = sim_.loop.now() + plan_.day;
  while (!sim_.loop.is_stopped() && sim_.loop.now() < end) {
    RunUntil(sim_.Between(absl::ZeroDuration(), plan_.day / 4), [] { return false; });
    if (kind_ == Kind::kRestored) Restore();
    if (kind_ == Kind::kCloned) Split();
    if (kind_ == Kind::kMoved) Move();
  }
}

// Of a cloned node, the original or the twin is switched off.
void CopiesRun::EndFaults() {
  injector_->Stop();
  network_.JoinAll();
  network_.Calm();
  streams_.plan.reset_one_in = streams_.plan.damage_one_in = 0;
  const size_t side = has_twins_ ? sim_.rng.Below(2) : 0;
  for (size_t i = 0; i < 2; ++i) (side == 0 ? twins_ : nodes_)[order_[i]]->SwitchOff();
  for (StorageHosts* hosts : {&nodes_, &twins_}) {
    for (const auto& host : *hosts) {
      host->disk().plan.EndFaults();
      if (!host->is_up()) host->Start();
    }
  }
  keeper_ = computes_[side].get();
  for (const auto& compute : computes_) {
    if (compute.get() != keeper_ && compute->is_up()) compute->Kill();
  }
}

bool CopiesRun::AreAllAdmitted() const {
  return keeper_->is_open() &&
         std::ranges::all_of(keeper_->writer()->Progress().pgs, [](const auto& pg) {
           return std::ranges::count(pg.members, MemberState::kCopied,
                                     &compute::MemberProgress::state) == 0;
         });
}

// Beyond the budget: two disks go back in time as a whole, which no node can notice. Commits are
// lost, and every writer that meets the proof must stop.
void CopiesRun::RollBackUnnoticed() {
  sim_.report.beyond_budget = 1;
  TakeSnapshots();
  for (StorageHost* host : Pair(kLeft)) host->SwitchOff();
  const Lsn head = checker_.history.records().rbegin()->first;
  Await("liveness: no commits with four members", [&] {
    const StorageHost* host = Pair(kRight)[0];
    return host->is_up() && std::ranges::any_of(host->Statuses(), [&](const auto& status) {
             return status.known_vdl > head;
           });
  });
  if (sim_.loop.is_stopped()) return;
  checker_.is_loss_expected = true;
  KillComputes();
  // The others stay in memory, because heartbeats are not stored.
  Injector::Links links;
  for (const StorageHost* host : Pair(kRight))
    links.emplace_back(keeper_->process(), host->process());
  injector_->Cut(links, absl::Hours(1));
  for (size_t i = 0; i < 2; ++i) Pair(kCopied)[i]->Restore(snapshots_[i], /*is_noticed=*/false);
  for (StorageHost* host : Pair(kLeft)) host->SwitchOn();
  // Recovery may also refuse, if the four lack a group or have fetched the proof from their peers.
  const bool has_lost = RunUntil(absl::Seconds(2), [this] { return keeper_->is_open(); }) &&
                        keeper_->writer()->Progress().opened_at <= head;
  network_.JoinAll();
  for (int writers = 0; has_lost && writers < 2; ++writers) {
    Await("Y2", [this] { return keeper_->is_open() && !keeper_->writer()->halt().empty(); });
    if (sim_.loop.is_stopped()) return;
    const Lsn halted_at = keeper_->writer()->head();
    RunUntil(absl::Milliseconds(200), [] { return false; });
    if (keeper_->is_open() && keeper_->writer()->head() != halted_at) {
      sim_.Violate("Y2", "commits go on after a member was found ahead");
    }
    KillComputes();
  }
}

Report CopiesRun::Run() {
  for (const auto& node : nodes_) node->Start();
  clients_->Start();
  keeper_ = computes_[0].get();
  Await("liveness: the volume is not founded", [this] { return keeper_->is_open(); });
  keeper_ = nullptr;
  if (kind_ != Kind::kRolledBack) StrikeAtRandom();
  EndFaults();
  const uint64_t acked = clients_->acked();
  Await("liveness: no commits", [&] { return clients_->acked() >= acked + 3; });
  Await("liveness: a copy is not admitted", [this] { return AreAllAdmitted(); });
  if (kind_ == Kind::kRolledBack && !sim_.loop.is_stopped()) RollBackUnnoticed();
  KillComputes();
  for (StorageHosts* hosts : {&nodes_, &twins_}) {
    for (const auto& host : *hosts) host->SwitchOff();
  }
  Report& report = sim_.report;
  report.seeds = 1;
  report.events = sim_.loop.events();
  report.simulated_nanos = sim_.loop.now().nanos();
  sim_.loop.Mix(report.commits_acked);
  report.trace_hash = sim_.loop.hash();
  return report;
}

}  // namespace

Report RunCopies(uint64_t seed, bool is_verbose) { return CopiesRun(seed, is_verbose).Run(); }

}  // namespace sextant::simulation

// See branch_run.h.
#include "tests/simulation/branches/branch_run.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "common/run/worker_pool.h"
#include "tests/simulation/branches/branch_checker.h"
#include "tests/simulation/clients/clients.h"
#include "tests/simulation/clients/reader_clients.h"
#include "tests/simulation/faults/injector.h"

namespace sextant::simulation {
namespace {

constexpr uint64_t kBranchPages = 64;
constexpr ReaderNo kBranchReaders = 2;

// One process's connection to the parent.
class ParentLink final : public compute::ParentVolume {
 public:
  ParentLink(Sim* sim, BranchChecker* parent) : sim_(*sim), parent_(*parent) {}

  void Read(compute::ParentRead read, Done done) override {
    if (is_shut_down_) return done(absl::UnavailableError("the node stops"));
    pool_.Post([this, read = std::move(read), done = std::move(done)] {
      run::Pause(sim_.Between(absl::ZeroDuration(), absl::Milliseconds(20)));
      done(parent_.Answer(read));
    });
  }
  absl::Status Release() override {
    if (!Life::IsOver()) parent_.Release();
    return absl::OkStatus();
  }
  void Shutdown() override {
    is_shut_down_ = true;
    pool_.Stop();
  }

 private:
  Sim& sim_;
  BranchChecker& parent_;
  bool is_shut_down_ = false;
  run::WorkerPool pool_{"parent", /*threads=*/2, /*max_queued=*/1};
};

// The faults destroy nothing, and one group holds both the used pages and the mark.
Plan PlanOfBranch(Prng* rng) {
  Plan plan = DrawPlan(rng, RegionChoice());
  const FaultRates drawn = std::exchange(plan.faults, FaultRates());
  for (const auto rate : {&FaultRates::node_kill, &FaultRates::node_pause, &FaultRates::writer_kill,
                          &FaultRates::writer_pause, &FaultRates::rival, &FaultRates::partition,
                          &FaultRates::reset, &FaultRates::reader_kill, &FaultRates::promotion}) {
    plan.faults.*rate = drawn.*rate;
  }
  plan.disk.lose_page_write_one_in = 0;
  plan.compute.failover_after = absl::ZeroDuration();
  plan.sql = {};
  plan.geometry = {.page_bytes = plan.geometry.page_bytes,
                   .pages_per_pg = (uint64_t{2} << 30) / plan.geometry.page_bytes};
  plan.clients.first_page = plan.clients.more_groups = 0;
  plan.clients.end_page = kBranchPages;
  plan.clients.zeros_one_in = 4;
  // Busy clients would write every page before the copy does.
  plan.clients.think_high = absl::Milliseconds(100);
  plan.day = absl::Seconds(2);
  return plan;
}

class BranchRun {
 public:
  BranchRun(uint64_t seed, bool is_verbose);
  Report Run();

 private:
  static constexpr size_t kProcesses = quorum::kMembers + kComputes + kBranchReaders;

  // Keeps one writer running meanwhile.
  void Await(std::string_view rule, const std::function<bool()>& is_done);
  void EndFaults();
  void ReadAllPages();
  void KillComputes();

  Sim sim_;
  const Plan plan_ = PlanOfBranch(&sim_.rng);
  BranchChecker checker_{&sim_, kBranchPages, plan_.geometry.page_bytes};
  Network network_{&sim_, kProcesses};
  Streams streams_{&sim_, &network_};
  StorageHosts nodes_;
  std::vector<std::unique_ptr<ComputeHost>> computes_;
  std::vector<std::unique_ptr<ReaderHost>> readers_;
  std::unique_ptr<Clients> clients_;
  std::unique_ptr<ReaderClients> reader_clients_;
  std::unique_ptr<Injector> injector_;
};

BranchRun::BranchRun(uint64_t seed, bool is_verbose) : sim_(seed) {
  sim_.is_verbose = is_verbose;
  streams_.plan = plan_.stream;
  Injector::World world{.sim = &sim_, .plan = &plan_, .network = &network_, .streams = &streams_};
  for (NodeNo node = 0; node < quorum::kMembers; ++node) {
    nodes_.push_back(std::make_unique<StorageHost>(
        StorageHost::World{&sim_, &checker_, &network_, &streams_, &plan_.storage, &nodes_}, node,
        volume::Member{Text("storage", node), Text("az", node / 2)}));
    nodes_.back()->disk().plan = plan_.disk;
    world.nodes.push_back(nodes_.back().get());
  }
  const NodeLink::World links{&sim_, &checker_, &network_, &streams_, &plan_.compute};
  const auto make_parent = [this] { return std::make_shared<ParentLink>(&sim_, &checker_); };
  for (ComputeNo compute = 0; compute < kComputes; ++compute) {
    computes_.push_back(std::make_unique<ComputeHost>(
        ComputeHost::World{.links = links,
                           .fresh = plan_.geometry,
                           .nodes = world.nodes,
                           .sql = &plan_.sql,
                           .make_parent = make_parent,
                           .on_copy = std::bind_front(&BranchChecker::Copies, &checker_)},
        compute));
    world.computes.push_back(computes_.back().get());
  }
  for (ReaderNo reader = 0; reader < kBranchReaders; ++reader) {
    readers_.push_back(std::make_unique<ReaderHost>(
        ReaderHost::World{links, world.nodes, world.computes, &plan_.sql, nullptr, make_parent},
        reader));
    world.readers.push_back(readers_.back().get());
  }
  for (uint32_t from = 1; from <= kProcesses; ++from) {
    for (uint32_t to = 1; to <= kProcesses; ++to) {
      network_.plan(ProcessId(from), ProcessId(to)) = plan_.link;
    }
  }
  clients_ = std::make_unique<Clients>(&sim_, plan_.clients, plan_.geometry, &checker_.history(),
                                       world.computes);
  reader_clients_ = std::make_unique<ReaderClients>(
      &sim_, plan_.clients, volume::Geometry{.pages_per_pg = kBranchPages},
      std::vector<ReadingHost*>(world.readers.begin(), world.readers.end()));
  world.history = &checker_.history();
  injector_ = std::make_unique<Injector>(world);
  for (StorageHost* host : world.nodes) host->disk().journal().may_tear = [] { return false; };
}

void BranchRun::Await(std::string_view rule, const std::function<bool()>& is_done) {
  ComputeHost& writer = *computes_[0];
  // The copier waits up to five minutes for old reads.
  for (const Instant end = sim_.loop.now() + absl::Minutes(6); !sim_.loop.is_stopped();) {
    if (writer.is_over()) writer.Kill();
    if (!writer.is_up()) writer.Start();
    if (writer.is_open() && is_done()) return;
    if (sim_.loop.now() > end) return sim_.Violate(rule, writer.Describe());
    sim_.loop.RunUntil(sim_.loop.now() + absl::Milliseconds(5));
  }
}

void BranchRun::KillComputes() {
  for (const auto& compute : computes_) {
    if (compute->is_up()) compute->Kill();
  }
}

void BranchRun::EndFaults() {
  injector_->Stop();
  network_.JoinAll();
  network_.Calm();
  streams_.plan.reset_one_in = streams_.plan.damage_one_in = 0;
  for (const auto& host : nodes_) {
    host->disk().plan.EndFaults();
    if (!host->is_up()) host->Start();
  }
  KillComputes();
}

// A new writer has nothing in its cache, and the parent refuses it.
void BranchRun::ReadAllPages() {
  KillComputes();
  ComputeHost& writer = *computes_[0];
  const auto pages_read = std::make_shared<uint64_t>(0);
  Instant next_try = sim_.loop.now();
  Await("BR1: a page cannot be read after the release", [&] {
    if (sim_.loop.now() < next_try) return *pages_read == kBranchPages;
    next_try = sim_.loop.now() + absl::Seconds(20);
    writer.Do([&writer, pages_read] {
      const auto view = writer.pages().OpenView(writer.pages().vdl());
      uint64_t page = 0;
      while (view.ok() && page < kBranchPages &&
             writer.pages().ReadPage(**view, PageNo(page)).ok()) {
        *pages_read = std::max(*pages_read, ++page);
      }
    });
    return false;
  });
}

Report BranchRun::Run() {
  for (const auto& node : nodes_) node->Start();
  Await("liveness: the volume is not founded", [] { return true; });
  for (const auto& reader : readers_) reader->Start();
  clients_->Start();
  reader_clients_->Start();
  injector_->Start();
  sim_.loop.RunUntil(sim_.loop.now() + plan_.day);
  EndFaults();
  Await("liveness: the parent is not released", [this] { return checker_.is_released(); });
  ReadAllPages();
  KillComputes();
  for (const auto& reader : readers_) {
    if (reader->is_up()) reader->Kill();
  }
  for (const auto& host : nodes_) host->SwitchOff();
  Report& report = sim_.report;
  report.seeds = 1;
  report.events = sim_.loop.events();
  report.simulated_nanos = sim_.loop.now().nanos();
  sim_.loop.Mix(report.commits_acked);
  report.trace_hash = sim_.loop.hash();
  return report;
}

}  // namespace

Report RunBranch(uint64_t seed, bool is_verbose) { return BranchRun(seed, is_verbose).Run(); }

}  // namespace sextant::simulation

// See fencing_run.h.
#include "tests/simulation/fencing/fencing_run.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "common/recovery/rejoin.h"

namespace sextant::simulation {
namespace {

constexpr size_t kFencingProcesses = 32;
constexpr absl::Duration kSettleTime = absl::Seconds(40);  // simulated

Plan FencingPlan(Prng* rng) {
  Plan plan = DrawPlan(rng, {.is_on = true, .is_daily = true});
  plan.disk.EndFaults();
  plan.compute.replace_after = absl::ZeroDuration();
  return plan;
}

bool Writes(const v1::ComputeStatus& status) {
  return status.role() == "writer" && status.phase() == "open";
}

}  // namespace

std::vector<ProcessId> FencingRun::Region::processes() const {
  std::vector<ProcessId> all;
  for (const auto& host : storage) all.push_back(host->process());
  for (const auto& host : nodes) all.push_back(host->process());
  return all;
}

FencingRun::FencingRun(uint64_t seed, bool is_verbose)
    : sim_(seed),
      plan_(FencingPlan(&sim_.rng)),
      network_(&sim_, kFencingProcesses),
      streams_(&sim_, &network_),
      checker_(&sim_) {
  sim_.is_verbose = is_verbose;
  streams_.plan = plan_.stream;
  Build();
  LinkRegions();
}

void FencingRun::Build() {
  const NodeLink::World links{&sim_, &unobserved_, &network_, &streams_, &plan_.compute};
  std::vector<RegionNode*> all;
  for (size_t i = 0; i < kFencedRegions; ++i) {
    Region& region = regions_[i];
    const StorageHost::World world{&sim_,     &unobserved_,   &network_,
                                   &streams_, &plan_.storage, &region.storage};
    for (NodeNo node = 0; node < quorum::kMembers; ++node) {
      const std::string zone = Text(kRegionNames[i], node / 2);
      region.storage.push_back(
          std::make_unique<StorageHost>(world, node, volume::Member{Text(zone, "-", node), zone}));
      region.storage.back()->disk().plan = plan_.disk;
    }
    for (int node = 0; node < 2; ++node) {
      region.nodes.push_back(std::make_unique<RegionNode>(
          RegionNode::World{links, &plan_, &checker_, &region.storage}, i));
      all.push_back(region.nodes.back().get());
    }
  }
  for (RegionNode* node : all) {
    std::vector<RegionNode*> others = all;
    std::erase_if(others,
                  [node](const RegionNode* other) { return other->region() == node->region(); });
    node->SetOthers(std::move(others));
  }
  edge_ = std::make_unique<FencingEdge>(&sim_, &network_, plan_.edge, &checker_, std::move(all));
}

void FencingRun::LinkRegions() {
  LinkPlan far = plan_.link;
  far.delay_low += plan_.region.distance;
  far.delay_high += plan_.region.distance;
  for (const Region& region : regions_) {
    for (const ProcessId from : region.processes()) {
      network_.plan(from, edge_->process()) = network_.plan(edge_->process(), from) = plan_.link;
      for (const Region& other : regions_) {
        for (const ProcessId to : other.processes()) {
          network_.plan(from, to) = &other == &region ? plan_.link : far;
        }
      }
    }
  }
}

// --- faults

void FencingRun::Lose(size_t region) {
  sim_.Tell(kRegionNames[region], " is lost");
  sim_.Count(Fault::kPowerLost);
  regions_[region].node().Kill();
  for (const auto& host : regions_[region].storage) {
    if (host->is_up()) host->Kill(/*power_lost=*/true);
  }
}

void FencingRun::Start(size_t region) {
  const Region& own = regions_[region];
  for (const auto& host : own.storage) {
    if (!host->is_up()) host->Start();
  }
  if (own.node().is_up()) return;
  if (checker_.IsReplaced(region) && own.is_cut_off) sim_.Count(Rare::kReplacedRegionStartedAlone);
  sim_.rng.OneIn(2) ? own.node().StartWriter({}) : own.node().StartMirror();
}

void FencingRun::FailOver(size_t region) {
  sim_.Count(Fault::kWriterKilled);
  regions_[region].node().Kill();
  regions_[region].leader ^= 1;
  Start(region);
}

// The edge still reaches it, as its local clients do.
void FencingRun::CutOff(size_t region, bool is_cut_off) {
  sim_.Tell(kRegionNames[region], is_cut_off ? " is cut off" : " is reached again");
  if (is_cut_off) sim_.Count(Fault::kPartition);
  regions_[region].is_cut_off = is_cut_off;
  for (const Region& one : regions_) {
    for (const Region& other : regions_) {
      const bool is_cut = &one != &other && (one.is_cut_off || other.is_cut_off);
      for (const ProcessId from : one.processes()) {
        for (const ProcessId to : other.processes()) network_.Cut(from, to, is_cut);
      }
    }
  }
}

// The operator sees some of the regions.
void FencingRun::Promote(size_t region) {
  VolumeEpoch above;
  for (const Region& other : regions_) {
    if (other.is_cut_off || sim_.rng.OneIn(2)) continue;
    above = std::max(above, VolumeEpoch(other.node().Status().epoch()));
  }
  regions_[region].node().Promote(above);
}

void FencingRun::Strike() {
  const size_t region = sim_.rng.Below(kFencedRegions);
  Region& own = regions_[region];
  switch (sim_.rng.Below(10)) {
    case 0:
      return Lose(region);
    case 1:
      return CutOff(region, true);
    case 2:
    case 3:
      return CutOff(region, false);
    case 4:
      return FailOver(region);
    case 5:  // it returns with nobody to ask
      Lose(region);
      CutOff(region, true);
      return Start(region);
    case 6:
      if (StorageHost& host = *own.storage[sim_.rng.Below(quorum::kMembers)]; host.is_up()) {
        sim_.Count(Fault::kNodeKilled);
        host.Kill(/*power_lost=*/sim_.rng.OneIn(2));
      }
      return;
    case 7:
      return Start(region);
    default:
      // A replaced region is seldom overruled, so that it has time to forget.
      if (!checker_.IsReplaced(region) || sim_.rng.OneIn(4)) Promote(region);
  }
}

// Clients that know nothing but their own region.
void FencingRun::WriteEverywhere() {
  if (!has_clients_) return;
  for (const Region& region : regions_) region.node().Write([](const auto&) {});
  sim_.loop.After(sim_.Between(absl::Milliseconds(2), absl::Milliseconds(40)), kWorld,
                  [this] { WriteEverywhere(); });
}

// --- the end

bool FencingRun::Follows(size_t region, VolumeEpoch epoch) const {
  const v1::ComputeStatus status = regions_[region].node().Status();
  return status.phase() == "open" && status.epoch() == epoch.value() &&
         status.mirror().trouble().empty();
}

size_t FencingRun::Settle() {
  edge_->AllowWrites(true);
  network_.Calm();
  streams_.plan.reset_one_in = streams_.plan.damage_one_in = 0;
  for (size_t region = 0; region < kFencedRegions; ++region) CutOff(region, false);
  size_t primary = kFencedRegions;
  const bool has_settled = Await("one region writes, with the highest epoch", [&] {
    size_t writers = 0, settled = 0;
    for (size_t region = 0; region < kFencedRegions; ++region) {
      Start(region);
      const v1::ComputeStatus status = regions_[region].node().Status();
      settled += status.replaced_by() != 0 || Follows(region, checker_.highest_opened()) ? 1 : 0;
      writers += Writes(status) ? 1 : 0;
      if (Writes(status)) primary = region;
    }
    return writers == 1 && settled == kFencedRegions &&
           edge_->wrote_in() == checker_.highest_opened();
  });
  return has_settled ? primary : kFencedRegions;
}

// As `sextant region rejoin` does it.
void FencingRun::Rejoin(size_t region, size_t primary) {
  Region& own = regions_[region];
  if (own.node().Status().replaced_by() == 0) return;
  own.node().Kill();
  std::vector<protocol::NodeStatus> nodes;
  for (const auto& host : own.storage) nodes.push_back({.segments = host->Statuses()});
  const protocol::VolumeClaim claim = *regions_[primary].node().served()->Claim();
  const compute::RejoinPlan plan = compute::PlanRejoin(nodes, 0, claim);
  sim_.Count(plan.loses_commits ? Rare::kRejoinLostCommits : Rare::kRejoinLostNothing);
  if (!plan.loses_commits) checker_.CheckNothingLost(region, claim);
  if (plan.must_empty) {
    Lose(region);
    for (const auto& host : own.storage) host->disk().LoseAll();
    checker_.Emptied(region);
  }
  Start(region);
}

void FencingRun::ComparePages(size_t primary) {
  const Lsn point = regions_[primary].node().served()->vdl();
  std::array<std::optional<std::string>, kFencedRegions> pages;
  for (size_t region = 0; region < kFencedRegions; ++region) {
    RegionNode& node = regions_[region].node();
    node.Do([this, &pages, region, point, volume = node.served()] {
      std::string all;
      const auto view = volume->OpenView(point);
      for (PageNo page; view.ok() && page.value() < plan_.geometry.PageCount();
           page = page.Next()) {
        const auto image = volume->ReadPage(**view, page);
        if (!image.ok()) return;
        all += (*image)->bytes;
      }
      if (view.ok() && !Life::IsOver()) pages[region] = std::move(all);
    });
  }
  const auto is_read = [](const auto& read) { return read.has_value(); };
  if (!Await("every region is read", [&] { return std::ranges::all_of(pages, is_read); })) return;
  for (size_t region = 0; region < kFencedRegions; ++region) {
    if (pages[region] == pages[primary]) continue;
    sim_.Violate("F5", kRegionNames[region], " follows ", kRegionNames[primary],
                 " and has other pages at LSN ", point);
  }
}

bool FencingRun::Await(std::string_view rule, const std::function<bool()>& is_done) {
  for (const Instant end = sim_.loop.now() + kSettleTime; sim_.loop.now() < end;) {
    if (sim_.loop.is_stopped()) return false;
    if (is_done()) return true;
    sim_.loop.RunUntil(sim_.loop.now() + absl::Milliseconds(5));
  }
  std::string who;
  for (const Region& region : regions_) {
    const v1::ComputeStatus status = region.node().Status();
    who += Text("; ", status.region(), ": ", status.role(), ", ", status.phase(), ", epoch ",
                status.epoch(), ", VDL ", status.vdl(), " ", status.mirror().trouble());
  }
  sim_.Violate("liveness", rule, " not within ", absl::ToDoubleSeconds(kSettleTime), " s", who);
  return false;
}

Report FencingRun::Run() {
  for (const auto& host : regions_[0].storage) host->Start();
  regions_[0].node().StartWriter({.creates = true});
  Await("the volume is founded", [this] { return regions_[0].node().served() != nullptr; });
  for (size_t region = 1; region < kFencedRegions; ++region) Start(region);
  edge_->Start();
  WriteEverywhere();
  Await("all regions follow", [this] {
    return std::ranges::all_of(regions_,
                               [](const Region& region) { return region.node().served(); });
  });
  for (uint64_t left = sim_.rng.Between(8, 30); left > 0 && !sim_.loop.is_stopped(); --left) {
    // Once the clients have stopped, a region can be replaced without a commit of its own.
    if (sim_.rng.OneIn(25)) has_clients_ = false;
    edge_->AllowWrites(has_clients_);
    Strike();
    sim_.loop.RunUntil(sim_.loop.now() +
                       sim_.Between(absl::ZeroDuration(), absl::Milliseconds(400)));
  }
  if (const size_t primary = Settle(); primary < kFencedRegions) {
    for (size_t region = 0; region < kFencedRegions; ++region) Rejoin(region, primary);
    has_clients_ = false;
    edge_->Stop();
    const bool have_all = Await("all regions follow again", [&] {
      const compute::WriterVolume* const writer = regions_[primary].node().served();
      return writer != nullptr && std::ranges::all_of(regions_, [writer](const Region& region) {
               const compute::WriterVolume* const volume = region.node().served();
               return volume != nullptr && volume->vdl() == writer->head();
             });
    });
    if (have_all) ComparePages(primary);
  }
  for (size_t region = 0; region < kFencedRegions; ++region) Lose(region);
  Report& report = sim_.report;
  report.seeds = 1;
  report.events = sim_.loop.events();
  report.simulated_nanos = sim_.loop.now().nanos();
  sim_.loop.Mix(report.commits_acked);
  report.trace_hash = sim_.loop.hash();
  return report;
}

}  // namespace sextant::simulation

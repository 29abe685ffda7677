// See second_region.h.
#include "tests/simulation/regions/second_region.h"

#include <algorithm>
#include <utility>

namespace sextant::simulation {
namespace {

// What strikes a region that does not write.
Plan PlanOfMirrors(Plan plan) {
  FaultRates& faults = plan.faults;
  faults.writer_kill = faults.writer_pause = faults.rival = absl::ZeroDuration();
  faults.reader_kill = faults.reader_pause = faults.promotion = absl::ZeroDuration();
  faults.change = faults.ends = absl::ZeroDuration();
  plan.compute.replace_after = plan.compute.replace_lost_after = plan.region.replace_after;
  return plan;
}

// Its number among the readers of the first region.
constexpr int kReturned = 100;

std::vector<StorageHost*> HostsOf(const StorageHosts& nodes) {
  std::vector<StorageHost*> hosts;
  for (const auto& node : nodes) hosts.push_back(node.get());
  return hosts;
}

}  // namespace

SecondRegion::SecondRegion(World world)
    : sim_(*world.sim),
      world_(std::move(world)),
      plan_(PlanOfMirrors(*world_.plan)),
      checks_(&sim_, world_.history, world_.endpoints) {
  Facts& facts = checks_.facts();
  facts.geometry = plan_.geometry;
  facts.lals = plan_.compute.lals;
  facts.is_beyond_budget = plan_.is_beyond_budget;
  facts.do_mirrors_change_members = plan_.region.changes_members();
  BuildNodes();
  BuildMirrors();
  for (const ProcessId process : Own()) LinkFrom(process, /*is_here=*/true);
  LinkFrom(returned_->process(), /*is_here=*/false);
  std::vector<MirrorHost*> mirrors;
  for (const auto& mirror : mirrors_) mirrors.push_back(mirror.get());
  clients_ =
      std::make_unique<ReaderClients>(&sim_, plan_.clients, plan_.geometry,
                                      std::vector<ReadingHost*>(mirrors.begin(), mirrors.end()));
  injector_ = std::make_unique<Injector>(Injector::World{.sim = &sim_,
                                                         .plan = &plan_,
                                                         .network = world_.network,
                                                         .streams = world_.streams,
                                                         .nodes = HostsOf(nodes_),
                                                         .mirrors = mirrors,
                                                         .elsewhere = FirstRegion(),
                                                         .index = &facts.index,
                                                         .history = &facts.history});
}

// Mirrors of either region, which know the compute nodes of the other.
void SecondRegion::BuildMirrors() {
  const NodeLink::World links{&sim_, &checks_, world_.network, world_.streams, &plan_.compute};
  writer_ = std::make_unique<ComputeHost>(
      ComputeHost::World{
          .links = links, .fresh = plan_.geometry, .nodes = HostsOf(nodes_), .sql = &plan_.sql},
      0);
  MirrorHost::World own{.links = links,
                        .nodes = HostsOf(nodes_),
                        .pause = plan_.region.pause,
                        .patience = plan_.compute.call_timeout + 4 * plan_.region.distance};
  MirrorHost::World first = own;
  first.links.observer = world_.observer;
  first.nodes = HostsOf(*world_.nodes);
  returned_ = std::make_unique<MirrorHost>(first, kReturned);
  std::vector<OriginEndpoint> here = {writer_->endpoint()}, there = {returned_->endpoint()};
  for (ComputeHost* compute : world_.computes) there.push_back(compute->endpoint());
  for (size_t i = 0; i < kMirrors; ++i) {
    mirrors_.push_back(std::make_unique<MirrorHost>(own, static_cast<int>(i)));
    mirrors_.back()->SetOrigins(there);
    here.push_back(mirrors_.back()->endpoint());
  }
  returned_->SetOrigins(here);
}

void SecondRegion::BuildNodes() {
  std::vector<const char*> names = {"x1-a", "x1-b", "x2-a", "x2-b", "x3-a", "x3-b"};
  if (plan_.region.changes_members()) names.insert(names.end(), {"x1-c", "x2-c", "x3-c"});
  for (const char* name : names) {
    const auto node = static_cast<NodeNo>(nodes_.size());
    checks_.facts().index.nodes[name] = node;
    nodes_.push_back(
        std::make_unique<StorageHost>(StorageHost::World{&sim_, &checks_, world_.network,
                                                         world_.streams, &plan_.storage, &nodes_},
                                      node, volume::Member{name, std::string(name).substr(0, 2)}));
    nodes_.back()->disk().plan = plan_.disk;
    nodes_.back()->SetRemote(world_.nodes);
    checks_.facts().disks.push_back(&nodes_.back()->disk());
  }
  for (const auto& node : *world_.nodes) node->SetRemote(&nodes_);
}

std::vector<ProcessId> SecondRegion::FirstRegion() const {
  std::vector<ProcessId> processes;
  for (const auto& node : *world_.nodes) processes.push_back(node->process());
  for (const ComputeHost* compute : world_.computes) processes.push_back(compute->process());
  for (const ReaderHost* reader : world_.readers) processes.push_back(reader->process());
  processes.push_back(returned_->process());
  return processes;
}

std::vector<ProcessId> SecondRegion::Own() const {
  std::vector<ProcessId> processes;
  for (const auto& node : nodes_) processes.push_back(node->process());
  for (const auto& mirror : mirrors_) processes.push_back(mirror->process());
  processes.push_back(writer_->process());
  return processes;
}

// Links within a region are as on other days; those between them are long.
void SecondRegion::LinkFrom(ProcessId process, bool is_here) {
  LinkPlan far = plan_.link;
  far.delay_low += plan_.region.distance;
  far.delay_high += plan_.region.distance;
  Network& network = *world_.network;
  for (const ProcessId other : Own()) {
    network.plan(process, other) = network.plan(other, process) = is_here ? plan_.link : far;
  }
  for (const ProcessId other : FirstRegion()) {
    network.plan(process, other) = network.plan(other, process) = is_here ? far : plan_.link;
  }
}

// --- the day

void SecondRegion::Start() {
  for (const auto& node : nodes_) node->Start();
  mirrors_[0]->Start();
  clients_->Start();
  AwaitFounding();
}

// Faults begin once the region has a volume: on the first day of one a lost disk needs a person.
void SecondRegion::AwaitFounding() {
  sim_.loop.After(absl::Milliseconds(5), kWorld, [this] {
    if (is_evening_) return;
    Mirror() != nullptr ? injector_->Start() : AwaitFounding();
  });
}

void SecondRegion::EndFaults() {
  // After a handover nothing is concluded, so that the promotion meets changes under way.
  concludes_changes_ = plan_.region.changes_members() && !is_evening_;
  ConcludeChanges();
  // Two mirrors with terms would fence each other for ever: a real one becomes a reader.
  if (plan_.region.changes_members() && mirrors_[1]->is_up()) mirrors_[1]->Kill();
  is_evening_ = true;
  injector_->Stop();
  for (const auto& node : nodes_) {
    node->disk().plan.EndFaults();
    if (!node->is_up()) node->Start();
  }
  if (!mirrors_[0]->is_up()) mirrors_[0]->Start();
}

void SecondRegion::Claim() {
  for (const auto& mirror : mirrors_) {
    if (mirror->is_up()) mirror->Kill();
  }
  if (writer_->is_up()) writer_->Kill();
  writer_->Start(/*takes_region=*/true);
}

void SecondRegion::Night() {
  if (writer_->is_up()) writer_->Kill();
  if (returned_->is_up()) returned_->Kill();
  for (const auto& mirror : mirrors_) {
    if (mirror->is_up()) mirror->Kill();
  }
  for (const auto& node : nodes_) {
    if (node->is_up()) node->Kill(/*power_lost=*/false);
  }
}

MirrorHost* SecondRegion::Mirror() const {
  const auto open = std::ranges::find_if(mirrors_, &MirrorHost::is_open);
  return open == mirrors_.end() ? nullptr : open->get();
}

std::string SecondRegion::Describe() const {
  std::string text;
  for (const auto& mirror : mirrors_) text += Text("; mirror: ", mirror->Describe());
  text +=
      Text("; its writer: ", writer_->Describe(), "; mirror of the first: ", returned_->Describe());
  return text;
}

bool SecondRegion::HasAll(Lsn vdl) const {
  const MirrorHost* const mirror = Mirror();
  if (mirror == nullptr || mirror->copy()->volume().vdl() != vdl) return false;
  if (concludes_changes_ && !HasSixCopies(mirror->copy()->volume())) return false;
  return HaveAll(&checks_.facts().index, nodes_, mirror->copy()->volume());
}

void SecondRegion::Check() {
  LastLook look(&checks_, &nodes_, Mirror()->copy()->volume());
  look.CheckCopies();
  look.CheckPages();
}

}  // namespace sextant::simulation

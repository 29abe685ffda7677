// See day.h. The world is built, founded and struck; evening.cc has the end.
#include "tests/simulation/run/day.h"

#include <algorithm>
#include <array>
#include <utility>

#include "tests/simulation/repair/triple_loss.h"

namespace sextant::simulation {
namespace {

constexpr ReaderNo kReaders = 2;
constexpr size_t kMaxProcesses = 16, kMaxProcessesOfLarge = 32;
constexpr std::array kZoneNames = {"az1", "az2", "az3"};

// Two in each of three zones: the six that a volume is founded on.
std::vector<volume::Member> Members() {
  std::vector<volume::Member> members;
  for (const char* zone : kZoneNames) {
    for (const char* node : {"a", "b"}) members.push_back({Text(zone, "-", node), zone});
  }
  return members;
}

// And a spare in each.
std::vector<volume::Member> AllNodes() {
  std::vector<volume::Member> nodes = Members();
  for (const char* zone : kZoneNames) nodes.push_back({Text(zone, "-c"), zone});
  return nodes;
}

std::vector<PlannedNode> PlannedNodes(const FleetPlan& fleet) {
  if (fleet.is_on()) return fleet.nodes;
  std::vector<PlannedNode> nodes;
  for (const volume::Member& member : AllNodes()) nodes.push_back({member});
  return nodes;
}

// The faults take turns, so that two seeds in a row have both kinds of an option.
std::optional<LastingFault> LastingFaultOf(uint64_t seed, const RunOptions& options) {
  using enum LastingFault;
  if (options.has_small_disks) return seed % 2 == 1 ? kDiskFilled : kZoneDown;
  if (options.cuts_off_writer) return seed % 2 == 1 ? kZoneCutOff : kStorageCutOff;
  return std::nullopt;
}

Plan PlanFor(uint64_t seed, Prng* rng, const RunOptions& options) {
  Plan plan = DrawPlan(rng, options.regions, options.has_many_groups, options.has_fleet);
  if (options.has_distant_zones) DrawDistantZones(Prng(rng->Next()), &plan);
  if (options.has_records) DrawRecords(Prng(rng->Next()), &plan);
  if (options.drills_stalls) PlanStallDrill(&plan);
  if (options.damages_ends) DrawDamagedEnds(Prng(rng->Next()), &plan);
  if (options.has_rebuilds) DrawRebuilds(Prng(rng->Next()), &plan);
  if (options.has_rivals) DrawRivals(Prng(rng->Next()), &plan);
  if (const auto fault = LastingFaultOf(seed, options)) {
    DrawLastingFault(Prng(rng->Next()), *fault, &plan);
  }
  plan.sql.variant = options.sql_variant;
  if (options.has_no_journal) plan.storage.journal.reset();
  return plan;
}

}  // namespace

Day::Day(uint64_t seed, bool is_verbose, const RunOptions& options)
    : sim_(seed),
      plan_(PlanFor(seed, &sim_.rng, options)),
      storage_without_leases_(plan_.storage),
      history_(&sim_),
      endpoints_(&sim_),
      checks_(&sim_, &history_, &endpoints_),
      network_(&sim_,
               plan_.region.is_on || options.has_fleet ? kMaxProcessesOfLarge : kMaxProcesses),
      streams_(&sim_, &network_) {
  sim_.is_verbose = is_verbose;
  Facts& facts = checks_.facts();
  facts.geometry = plan_.geometry;
  facts.lals = plan_.compute.lals;
  facts.is_beyond_budget = plan_.is_beyond_budget;
  facts.has_fleet = options.has_fleet;
  streams_.plan = plan_.stream;
  storage_without_leases_.read_lease = absl::ZeroDuration();
  BuildNodes();
  if (options.has_fleet) {
    fleet_ =
        std::make_unique<SimFleet>(SimFleet::World{&sim_, &network_, &plan_, &checks_, &nodes_});
  }
  BuildComputes();
  if (options.has_distant_zones) SeparateZones();
  std::vector<StorageHost*> nodes;
  for (const auto& node : nodes_) {
    nodes.push_back(node.get());
    facts.disks.push_back(&node->disk());
  }
  std::vector<ComputeHost*> computes;
  for (const auto& compute : computes_) computes.push_back(compute.get());
  clients_ =
      std::make_unique<Clients>(&sim_, plan_.clients, plan_.geometry, &facts.history, computes);
  std::vector<ReaderHost*> readers;
  for (const auto& reader : readers_) readers.push_back(reader.get());
  reader_clients_ =
      std::make_unique<ReaderClients>(&sim_, plan_.clients, plan_.geometry,
                                      std::vector<ReadingHost*>(readers.begin(), readers.end()));
  for (int log = 0; log < plan_.records.logs; ++log) {
    record_clients_.push_back(
        std::make_unique<RecordClients>(&sim_, plan_.records, log, computes,
                                        std::vector<ReadingHost*>(readers.begin(), readers.end())));
  }
  std::vector<ProcessId> controllers;
  if (fleet_) {
    controllers = fleet_->AddControllers(computes);
    PlanLinks(kMaxProcessesOfLarge);
  }
  injector_ = std::make_unique<Injector>(Injector::World{.sim = &sim_,
                                                         .plan = &plan_,
                                                         .network = &network_,
                                                         .streams = &streams_,
                                                         .nodes = nodes,
                                                         .computes = computes,
                                                         .readers = readers,
                                                         .controllers = controllers,
                                                         .index = &facts.index,
                                                         .history = &facts.history});
  if (!plan_.region.is_on) return;
  history_.has_regions = true;
  second_ = std::make_unique<SecondRegion>(SecondRegion::World{.sim = &sim_,
                                                               .network = &network_,
                                                               .streams = &streams_,
                                                               .plan = &plan_,
                                                               .history = &history_,
                                                               .endpoints = &endpoints_,
                                                               .observer = &checks_,
                                                               .nodes = &nodes_,
                                                               .computes = computes,
                                                               .readers = readers});
  if (plan_.edge.is_on) BuildEdge();
}

void Day::BuildNodes() {
  for (const PlannedNode& planned : PlannedNodes(plan_.fleet)) {
    const auto node = static_cast<NodeNo>(nodes_.size());
    checks_.facts().index.nodes[planned.member.node] = node;
    const StoragePlan* storage = planned.grants_leases ? &plan_.storage : &storage_without_leases_;
    nodes_.push_back(std::make_unique<StorageHost>(
        StorageHost::World{&sim_, &checks_, &network_, &streams_, storage, &nodes_}, node,
        planned.member));
    DiskPlan disk = plan_.disk;
    if (node == plan_.limping_node) {
      sim_.Count(Fault::kDiskLimping);
      disk.sync_low *= 50;
      disk.sync_high *= 50;
      disk.read_high *= 50;
    }
    nodes_.back()->disk().plan = disk;
  }
}

void Day::BuildComputes() {
  const NodeLink::World links{&sim_, &checks_, &network_, &streams_, &plan_.compute};
  for (ComputeNo compute = 0; compute < kComputes; ++compute) {
    ComputeHost::World world{.links = links, .fresh = plan_.geometry, .sql = &plan_.sql};
    for (const auto& node : nodes_) world.nodes.push_back(node.get());
    if (fleet_) world.fleet_file = fleet_->AddFile();
    computes_.push_back(std::make_unique<ComputeHost>(std::move(world), compute));
  }
  for (ReaderNo reader = 0; reader < kReaders; ++reader) {
    ReaderHost::World world{.links = links, .sql = &plan_.sql};
    for (const auto& node : nodes_) world.nodes.push_back(node.get());
    for (const auto& compute : computes_) world.computes.push_back(compute.get());
    if (fleet_) world.fleet_file = fleet_->AddFile();
    readers_.push_back(std::make_unique<ReaderHost>(std::move(world), reader));
  }
  if (plan_.sql.is_on) BuildSqlClients();
  PlanLinks(nodes_.size() + computes_.size() + readers_.size() + (sql_clients_ ? 1 : 0));
}

void Day::PlanLinks(size_t processes) {
  for (uint32_t from = 1; from <= processes; ++from) {
    for (uint32_t to = 1; to <= processes; ++to) {
      network_.plan(ProcessId(from), ProcessId(to)) = plan_.link;
    }
  }
}

void Day::SeparateZones() {
  std::vector<std::pair<ProcessId, size_t>> zones;
  zones.reserve(nodes_.size() + computes_.size() + readers_.size());
  for (const auto& node : nodes_) {
    zones.emplace_back(node->process(),
                       std::ranges::find(kZoneNames, node->member().zone) - kZoneNames.begin());
  }
  for (size_t i = 0; i < computes_.size(); ++i) {
    zones.emplace_back(computes_[i]->process(), plan_.zones.of_computes[i]);
  }
  for (size_t i = 0; i < readers_.size(); ++i) zones.emplace_back(readers_[i]->process(), i);
  for (const auto& [from, from_zone] : zones) {
    for (const auto& [to, to_zone] : zones) {
      if (from_zone == to_zone) continue;
      const absl::Duration delay = plan_.zones.delays[from_zone] + plan_.zones.delays[to_zone];
      network_.plan(from, to).delay_low += delay;
      network_.plan(from, to).delay_high += delay;
    }
  }
}

void Day::BuildSqlClients() {
  const auto endpoint = [](auto* host) {
    return SqlEndpoint{
        host->process(),
        [host](const SqlTurn& turn, SqlAnswer answer) { host->ServeSql(turn, std::move(answer)); },
        [host] { return host->Report(); }};
  };
  SqlEndpoints writers, readers;
  for (const auto& compute : computes_) {
    writers.emplace(Text("writer-", writers.size()), endpoint(compute.get()));
  }
  for (const auto& reader : readers_) {
    readers.emplace(Text("reader-", readers.size()), endpoint(reader.get()));
  }
  sql_clients_ = std::make_unique<SqlClients>(&sim_, &network_, plan_.sql, std::move(writers),
                                              std::move(readers));
}

// A volume is founded, on a good morning or on a bad one.
void Day::Morning() {
  for (const auto& node : nodes_) node->Start();
  clients_->Start();
  reader_clients_->Start();
  computes_[0]->Start();
  for (const auto& reader : readers_) reader->Start();
  if (sql_clients_) sql_clients_->Start();
  for (const auto& clients : record_clients_) clients->Start();
  if (plan_.is_founding_faulty) {
    RunUntil(sim_.Between(absl::ZeroDuration(), absl::Milliseconds(30)), [] { return false; });
    if (OpenHost() == nullptr) {
      sim_.Count(Rare::kFoundingInterrupted);
      computes_[0]->Kill();
      StopNode(static_cast<NodeNo>(sim_.rng.Below(quorum::kMembers)));
      RunUntil(absl::Milliseconds(20), [] { return false; });
      for (NodeNo node = 0; node < static_cast<NodeNo>(nodes_.size()); ++node) StartNode(node);
      computes_[1]->Start();
    }
  }
  Await("the volume is founded", absl::Seconds(10), [this] { return OpenHost() != nullptr; });
}

void Day::Night() {
  if (second_) second_->Night();
  if (sql_clients_) sql_clients_->End();
  for (const auto& reader : readers_) {
    if (reader->is_up()) reader->Kill();
  }
  for (const auto& compute : computes_) {
    if (compute->is_up()) compute->Kill();
  }
  for (const auto& node : nodes_) {
    if (node->is_up()) node->Kill(/*power_lost=*/false);
  }
}

void Day::LoseThreeAndRepair() {
  if (plan_.is_beyond_budget || sim_.loop.is_stopped()) return;
  std::vector<ComputeHost*> computes;
  for (const auto& compute : computes_) computes.push_back(compute.get());
  TripleLoss loss({&checks_, &plan_, &network_, injector_.get(), &nodes_, computes});
  if (!RunUntil(absl::Seconds(1), [&] { return loss.Strike(); })) return;
  RunUntil(sim_.Between(absl::ZeroDuration(), absl::Seconds(2)), [&] { return loss.Struggle(); });
  network_.JoinAll();
  network_.Calm();
  streams_.plan.reset_one_in = streams_.plan.damage_one_in = 0;
  Await("the repair gives every group six copies", 6 * kPatience, [&] { return loss.Finish(); });
  loss.End();
}

Report Day::Run(bool repairs) {
  Morning();
  if (plan_.lasting_fault) DrillLastingFault();
  injector_->Start();
  if (fleet_ && !sim_.loop.is_stopped()) fleet_->Start(injector_.get());
  if (second_) second_->Start();
  if (edge_) edge_->Start();
  RunUntil(plan_.day, [] { return false; });
  if (repairs) LoseThreeAndRepair();
  Evening();
  for (const auto& clients : record_clients_) clients->Check();
  Night();
  Report& report = sim_.report;
  report.seeds = 1;
  report.events = sim_.loop.events();
  report.simulated_nanos = sim_.loop.now().nanos();
  report.beyond_budget = plan_.is_beyond_budget;
  sim_.loop.Mix(report.commits_acked);
  sim_.loop.Mix(checks_.facts().history.highest_vdl().value());
  report.trace_hash = sim_.loop.hash();
  return report;
}

bool Day::RunUntil(absl::Duration limit, const std::function<bool()>& is_done) {
  const Instant end = sim_.loop.now() + limit;
  while (!sim_.loop.is_stopped() && sim_.loop.now() < end) {
    if (keeper_ != nullptr) KeepWriter();
    if (is_done()) return true;
    sim_.loop.RunUntil(std::min(end, sim_.loop.now() + absl::Milliseconds(5)));
  }
  return is_done();
}

// For whoever looks into a day that did not end well.
void Day::TellOfMembers() {
  ComputeHost* host = OpenHost();
  if (host == nullptr || !sim_.is_verbose) return;
  const compute::WriterProgress progress = host->writer()->Progress();
  sim_.Tell("growth: ", progress.growth);
  for (size_t pg = 0; pg < progress.pgs.size(); ++pg) {
    const compute::PgProgress& group = progress.pgs[pg];
    sim_.Tell("pg ", pg, ": membership ", volume::FormatMembershipEpoch(group.membership.epoch),
              group.is_in_effect ? "" : ", not in effect", ", last LSN ", group.last_lsn, ", ",
              group.changes.size(), " changes");
    for (size_t slot = 0; slot < group.members.size(); ++slot) {
      sim_.Tell("  slot ", slot, " ", group.membership.members[slot].node, ": state ",
                static_cast<int>(group.members[slot].state), ", SCL ", group.members[slot].scl);
    }
  }
  for (const auto& node : nodes_) {
    if (!node->is_up()) continue;
    for (const protocol::SegmentStatus& status : node->Statuses()) {
      sim_.Tell(node->member().node, " pg ", status.segment.pg, ": slot ", int{status.slot},
                ", epoch ", status.epoch, ", membership ",
                volume::FormatMembershipEpoch(status.membership.epoch),
                status.is_damaged ? ", damaged" : "");
    }
  }
}

bool Day::Await(std::string_view rule, absl::Duration limit, const std::function<bool()>& is_done) {
  if (sim_.loop.is_stopped()) return false;
  if (RunUntil(limit, is_done)) return true;
  if (sim_.loop.is_stopped() || plan_.is_beyond_budget) return false;
  TellOfMembers();
  std::string who;
  for (const auto& compute : computes_) who += Text("; writer: ", compute->Describe());
  if (second_) who += second_->Describe();
  if (fleet_) who += Text("; ", fleet_->WhatIsUnsettled(), "; ", fleet_->DescribeStray());
  if (edge_) who += Text("; ", edge_->Describe());
  sim_.Violate("liveness", rule, " not within ", absl::ToDoubleSeconds(limit), " s", who);
  return false;
}

}  // namespace sextant::simulation

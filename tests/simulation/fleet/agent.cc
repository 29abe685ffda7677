// See agent.h.
#include "tests/simulation/fleet/agent.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "agent/core/locations.h"
#include "agent/core/plan.h"
#include "agent/core/records.h"
#include "agent/core/scheduler.h"
#include "common/base/database.h"
#include "common/protocol/node_state.h"
#include "tests/simulation/fleet/controller.h"
#include "tests/simulation/fleet/servers.h"

namespace sextant::fleet::model {
namespace {

constexpr size_t kPeersOfRound = 2;

Instant NowAt(const World& world, const Host& host) { return world.loop.LocalNow(host.process); }

MachineReport ReportOn(const Host& host) {
  MachineReport machine;
  machine.set_name(host.name);
  machine.set_zone(host.zone);
  machine.set_id(host.folder);
  machine.set_address(host.ip + ":1");
  machine.set_host_id(host.name);
  machine.set_takes_compute_nodes(true);
  const auto add = [&](ServerReport::Kind kind, const std::string& name, bool is_serving) {
    ServerReport* const server = machine.add_servers();
    server->set_kind(kind);
    server->set_name(name);
    server->set_listen(host.ip + ":2");
    server->set_state(is_serving ? ServerReport::SERVING : ServerReport::RUNNING);
    return server;
  };
  for (const StorageNode& node : host.storage) {
    ServerReport* const server = add(ServerReport::STORAGE, node.name, true);
    server->set_directory(node.directory.value());
    for (const auto& each : node.copies) server->add_volumes(each.first.value());
  }
  for (const auto& [key, node] : host.compute) {
    ServerReport* const server = add(ServerReport::COMPUTE, key.second, node.is_serving);
    server->set_database(node.database);
    server->set_volume(key.first.value());
    server->set_role(NameOf(node.epoch == VolumeEpoch() ? RoleKind::kReader : RoleKind::kWriter));
    server->set_is_open(node.is_open);
    server->set_is_static(node.is_static);
  }
  return machine;
}

void Publish(World* world, Host* host) {
  host->has_news |= host->gossip->Publish(ReportOn(*host), NowAt(*world, *host));
  world->checker.Published(host->folder);
}

void Save(Host* host, const FleetState& state) {
  if (!IsSameCatalog(state.stamp(), host->saved.stamp())) host->backups.clear();
  if (state.stamp().version() > 0 && IsNewer(state.stamp(), host->saved.stamp())) {
    host->backups.push_back(state);
  }
  host->saved = state;
}

// The compute nodes of server_plan.cc, with their databases.
std::map<NodeKey, std::string> WantedNodes(const Host& host, const FleetState& state) {
  std::map<NodeKey, std::string> wanted;
  if (FindNamed(state.machines(), host.name)->start() == 0) return wanted;
  const bool has_volume = IsPlan(state.stamp()) && host.created_volume == state.stamp().volume();
  for (const DatabaseRecord& database : state.catalog().databases()) {
    if (!MayRun(database, has_volume)) continue;
    for (const Assignment& node : database.compute_nodes()) {
      if (node.machine() != host.name) continue;
      wanted[{VolumeId(database.volume()), node.node()}] = database.name();
    }
  }
  return wanted;
}

void Supervise(World* world, Host* host, const FleetState& state) {
  host->fleet_file = FleetFileOf(state, {});
  const std::map<NodeKey, std::string> wanted = WantedNodes(*host, state);
  for (auto& [key, node] : host->compute) {
    if (FindDatabase(state.catalog(), node.database) != nullptr) node.is_static = false;
  }
  std::erase_if(host->compute, [&wanted](const auto& each) {
    return !each.second.is_static && !wanted.contains(each.first);
  });
  std::set<NodeKey> running;
  for (const auto& [key, database] : wanted) {
    running.insert(key);
    world->checker.NodeStarted(key);
    host->compute.try_emplace(key, ComputeNode{database, world->loop.now()});
  }
  if (!host->is_clone) world->checker.Supervised(host->folder, state, running);
}

// Returns false if the agent refuses the message.
bool Hear(World* world, Host* host, const FleetState& heard) {
  const CatalogStamp before = host->gossip->catalog().stamp();
  const absl::StatusOr<bool> has_changed = host->gossip->Merge(heard, NowAt(*world, *host));
  if (!has_changed.ok()) world->Meet("other cluster refused", host->name);
  if (IsPlan(before) && host->gossip->catalog().stamp().cluster() != before.cluster()) {
    world->Meet("plan defeated", host->name);
  }
  host->has_news |= has_changed.value_or(false);
  return has_changed.ok();
}

void Exchange(World* world, Host* host, const std::string& address, const CatalogStamp& known) {
  const uint32_t life = world->loop.life(host->process);
  world->Send([=, message = host->gossip->StateFor(known, NowAt(*world, *host))] {
    Host* const peer = ReachAgent(world, host->side, address);
    if (peer == nullptr) return;
    std::optional<FleetState> answer = AnswerExchange(world, peer, message);
    if (!answer.has_value()) return;
    world->Send([=, answer = *std::move(answer)] {
      if (world->loop.life(host->process) != life || world->loop.IsPaused(host->process)) return;
      Hear(world, host, answer);
    });
  });
}

void ExchangeRound(World* world, Host* host, const FleetState& state) {
  for (const MachineReport& peer : host->gossip->ChoosePeers(kPeersOfRound, &world->random)) {
    Exchange(world, host, peer.address(), peer.stamp());
  }
  for (const size_t i : world->joined) {
    const std::string address = world->hosts[i].ip + ":1";
    const auto has_it = [&](const auto& each) { return IsLive(each) && each.address() == address; };
    if (std::ranges::any_of(state.machines(), has_it)) continue;
    Exchange(world, host, address, state.stamp());
  }
}

// Returns false if the agent ends.
bool MayStay(World* world, Host* host, const FleetState& state) {
  if (!CheckMayJoin(state.catalog(), *FindNamed(state.machines(), host->name)).ok()) {
    world->Meet("removed machine ends", host->name);
    host->was_refused = true;
    return false;
  }
  const std::optional<MachineReport> rival = host->gossip->rival();
  if (!rival.has_value()) return true;
  FleetState answer;
  if (Host* const there = ReachAgent(world, host->side, rival->address())) {
    if (!world->Loses()) answer = there->gossip->State(NowAt(*world, *there));
  }
  host->has_news = true;
  const bool stays = host->gossip->SettleName(*rival, answer);
  world->Meet(stays ? "name taken" : "name given up", Text(host->name, " at ", host->ip));
  if (!stays && !world->has_twin) world->checker.Fail(Text("A9: ", host->name, " ends alone"));
  return stays;
}

void StepAgent(World* world, Host* host) {
  const auto state = std::make_shared<const FleetState>(host->gossip->State(NowAt(*world, *host)));
  if (std::exchange(host->has_news, false)) Save(host, *state);
  Supervise(world, host, *state);
  Publish(world, host);
  ExchangeRound(world, host, *state);
  if (!MayStay(world, host, *state)) return CutPower(world, host);
  Control(world, host, state);
  world->loop.After(absl::Seconds(1), host->process, [=] { StepAgent(world, host); });
}

}  // namespace

void StartAgent(World* world, Host* host) {
  host->has_power = true;
  if (host->gossip.has_value()) return;
  world->loop.Start(host->process);
  host->gossip.emplace(host->saved, NowAt(*world, *host));
  host->created_volume = 0;
  const MachineReport* const before = FindNamed(host->saved.machines(), host->name);
  if (before != nullptr && before->address() != host->ip + ":1") {
    world->checker.FolderMoved(host->folder);
  }
  Publish(world, host);
  world->loop.After(world->UpTo(1), host->process, [=] { StepAgent(world, host); });
}

void KillAgent(World* world, Host* host) {
  world->loop.Kill(host->process);
  host->gossip.reset();
}

void CutPower(World* world, Host* host) {
  KillAgent(world, host);
  host->has_power = false;
  std::erase_if(host->compute, [](const auto& each) { return !each.second.is_static; });
  for (auto& [key, node] : host->compute) node = {.database = node.database, .is_static = true};
}

Host* ReachAgent(World* world, int side, std::string_view address) {
  Host* const host = world->Reach(side, address);
  const bool answers =
      host != nullptr && host->gossip.has_value() && !world->loop.IsPaused(host->process);
  return answers ? host : nullptr;
}

std::optional<FleetState> AnswerExchange(World* world, Host* host, const FleetState& heard) {
  if (host->gossip->Ignores(heard.stamp())) return FleetState();
  if (!Hear(world, host, heard)) return std::nullopt;
  return host->gossip->StateFor(heard.stamp(), NowAt(*world, *host));
}

std::optional<Catalog> AnswerOffer(World* world, Host* host, const Catalog& plan) {
  const MachineRecord* const record = FindMachine(plan, host->name);
  if (record == nullptr || record->id() != host->folder) return std::nullopt;
  host->gossip->Offer(plan);
  Save(host, host->gossip->State(NowAt(*world, *host)));
  world->checker.PlanAccepted(host->saved.catalog(), host->folder);
  return host->saved.catalog();
}

}  // namespace sextant::fleet::model

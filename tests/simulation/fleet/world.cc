// See world.h.
#include "tests/simulation/fleet/world.h"

#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <utility>

namespace sextant::fleet::model {

World::World(uint64_t seed, Situations* met)
    : random(seed), met_(*met), nodes_per_host_(random.OneIn(3) ? 3 : 2) {
  const uint64_t count = nodes_per_host_ == 3 ? random.Between(3, 6) : random.Between(5, 9);
  for (uint64_t i = 0; i < count; ++i) AddHost(Text("m", i + 1), Text("az", i % 3 + 1));
}

Host* World::AddHost(const std::string& name, const std::string& zone) {
  Host& host = hosts.emplace_back();
  host.name = name;
  host.zone = zone;
  host.ip = NewAddress();
  host.process = loop.AddProcess(UpTo(100'000), /*clock_rate=*/1);
  WipeFolder(&host);
  for (int i = 0; i < nodes_per_host_; ++i) {
    host.storage.push_back({.name = Text(name, "-", i), .zone = zone});
    WipeDirectory(&host.storage.back());
  }
  return &host;
}

void World::WipeFolder(Host* host) {
  host->folder = random.Between(1, UINT64_MAX);
  host->saved.Clear();
  host->backups.clear();
  host->fleet_file = {};
  host->was_refused = false;
}

void World::WipeDirectory(StorageNode* node) {
  node->directory = DirectoryId(random.Between(1, UINT64_MAX));
  node->copies.clear();
  node->dropped.clear();
  checker.DirectoryMade(node->directory);
}

Host* World::Reach(int side, std::string_view address) {
  const auto found = std::ranges::find(hosts, address.substr(0, address.find(':')), &Host::ip);
  return found != hosts.end() && found->has_power && found->side == side ? &*found : nullptr;
}

StorageNode* World::ReachStorage(int side, std::string_view address, const std::string& name) {
  Host* const host = Reach(side, address);
  if (host == nullptr) return nullptr;
  const auto found = std::ranges::find(host->storage, name, &StorageNode::name);
  return found == host->storage.end() ? nullptr : &*found;
}

void World::Send(simulation::Task arrive) {
  if (Loses()) return;
  const bool is_late = lateness != 0 && random.OneIn(lateness);
  After(is_late ? UpTo(2) : UpTo(1) / 50, std::move(arrive));
}

void World::Later(simulation::Task step) {
  const bool is_paused = lateness != 0 && random.OneIn(lateness);
  After(is_paused ? UpTo(20) : UpTo(1) / 20, std::move(step));
}

void World::After(absl::Duration delay, simulation::Task task) {
  loop.After(delay, simulation::kWorld, std::move(task));
}

void World::Meet(const std::string& situation, const std::string& detail) {
  static const bool kIsVerbose = std::getenv("SEXTANT_SEED") != nullptr;
  ++met_[situation];
  if (kIsVerbose)
    std::cout << loop.now().nanos() / 1'000'000 << " " << situation << " " << detail << "\n";
}

}  // namespace sextant::fleet::model

// See faults.h.
#include "tests/simulation/fleet/faults.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "tests/simulation/fleet/agent.h"

namespace sextant::fleet::model {
namespace {

class FaultPhase {
 public:
  FaultPhase(World* world, Commands* commands)
      : world_(*world), random_(world->random), commands_(*commands) {}

  void Run() {
    world_.loss = std::array<uint64_t, 3>{0, 50, 10}[random_.Below(3)];
    world_.lateness = std::array<uint64_t, 3>{0, 100, 15}[random_.Below(3)];
    if (random_.OneIn(4)) commands_.SetUpStaticCluster();
    for (Host& host : world_.hosts) StartWithin(&host, random_.OneIn(2) ? 6 : 1);
    // Each run has only some kinds, so that the rare ones are not drowned.
    std::vector<Fault> faults(kFaults.begin(), kFaults.end());
    std::erase_if(faults, [this](const Fault&) { return !random_.OneIn(3); });
    const uint64_t calm = random_.Between(3, 12);
    for (uint64_t step = 2 * random_.Between(15, 100); step > 0; --step) {
      world_.RunFor(absl::Milliseconds(500));
      UseCluster(world_.AnyHost().side);
      if (faults.empty() || !random_.OneIn(calm)) continue;
      const Fault& fault = faults[random_.Below(faults.size())];
      Host& host = world_.AnyHost();
      world_.Meet(fault.name, host.name);
      (this->*fault.cause)(&host);
    }
    world_.has_faults = false;
    world_.loss = world_.lateness = 0;
    for (Host& host : world_.hosts) host.side = 0;
  }

 private:
  struct Fault {
    const char* name;
    void (FaultPhase::*cause)(Host*);
  };

  void UseCluster(int side) {
    if (world_.catalogs.empty() || random_.OneIn(10)) {
      for (uint64_t i = random_.Below(3); i > 0; --i) commands_.Init(side);
    }
    if (random_.OneIn(30)) commands_.Recover(side);
    if (random_.OneIn(6)) commands_.CreateDatabase(side);
    if (random_.OneIn(20)) commands_.Adopt(side, /*names_all=*/random_.OneIn(2));
    if (random_.OneIn(80)) commands_.Remove(side, world_.AnyHost().name);
    const auto& databases = world_.AnyHost().saved.catalog().databases();
    if (databases.empty() || !random_.OneIn(6)) return;
    const DatabaseRecord& database = databases[static_cast<int>(random_.Below(databases.size()))];
    if (random_.OneIn(2)) return commands_.Scale(side, database.name());
    commands_.DropDatabase(side, VolumeId(database.volume()));
  }

  void StartWithin(Host* host, int seconds) {
    world_.After(world_.UpTo(seconds), [world = &world_, host] {
      if (world->has_faults) StartAgent(world, host);
    });
  }
  void Reboot(Host* host, int seconds) {
    CutPower(&world_, host);
    StartWithin(host, seconds);
  }

  void Crash(Host* host) {
    KillAgent(&world_, host);
    StartWithin(host, 10);
  }
  void Pause(Host* host) { world_.loop.Pause(host->process, world_.UpTo(15)); }
  void LosePower(Host* host) { Reboot(host, 80); }
  void ColdStart(Host* /*any*/) {
    for (Host& host : world_.hosts) {
      if (host.has_power) Reboot(&host, 3);
    }
  }
  void Partition(Host* /*any*/) {
    for (Host& host : world_.hosts) host.side = static_cast<int>(random_.Below(2));
    world_.After(world_.UpTo(45), [world = &world_] {
      for (Host& host : world->hosts) host.side = 0;
    });
  }
  void StopCatalog(Host* /*any*/) {
    world_.catalog_down_until = world_.loop.now() + world_.UpTo(20);
  }
  void SwapAddresses(Host* host) { std::swap(host->ip, world_.AnyHost().ip); }
  void ChangeAddresses(Host* /*any*/) {
    for (Host& host : world_.hosts) host.ip = world_.NewAddress();
  }

  void WipeFolder(Host* host) {
    Reboot(host, 5);
    world_.WipeFolder(host);
  }
  void WipeDirectory(Host* host) {
    world_.WipeDirectory(&host->storage[random_.Below(host->storage.size())]);
  }
  void WipeMachine(Host* host) {
    WipeFolder(host);
    for (StorageNode& node : host->storage) world_.WipeDirectory(&node);
  }
  void WipeAllDirectories(Host* /*any*/) {
    for (Host& host : world_.hosts) {
      for (StorageNode& node : host.storage) world_.WipeDirectory(&node);
    }
  }

  // Only within one stored catalog: an agent's promise to a plan must not be undone.
  void RestoreFolder(Host* host, uint64_t version) {
    const auto is_newer = [version](const auto& each) { return each.stamp().version() > version; };
    if (host->backups.empty() || is_newer(host->backups.front())) return;
    std::erase_if(host->backups, is_newer);
    Reboot(host, 3);
    host->saved = host->backups.back();
    world_.checker.FolderRestored(host->folder);
  }
  uint64_t OlderVersion(const Host& host) {
    return random_.Below(host.saved.stamp().version() + 1);
  }
  void GoBack(Host* host) { RestoreFolder(host, OlderVersion(*host)); }
  void LoseCatalogAndGoBack(Host* any) {
    uint64_t version = OlderVersion(*any);
    // A copy from the middle of a creation is the most dangerous one.
    for (const FleetState& backup : any->backups) {
      const auto& databases = backup.catalog().databases();
      if (std::ranges::count(databases, DatabaseRecord::CREATING, &DatabaseRecord::state) > 0) {
        version = backup.stamp().version();
      }
    }
    for (Host& host : world_.hosts) {
      RestoreFolder(&host, version);
      if (host.saved.stamp().version() > version) WipeFolder(&host);
    }
    WipeAllDirectories(any);
    world_.After(absl::Seconds(6), [commands = &commands_] { commands->Recover(0); });
  }

  void AddTwin(Host* host) {
    if (!world_.has_twin) StartTwin(&world_, *host);
  }

  // An agent of another cluster, whose machines have the same names and a newer catalog.
  void HearOfStranger(Host* host) {
    if (ReachAgent(&world_, host->side, host->ip) == nullptr) return;
    FleetState other = host->saved;
    if (other.stamp().cluster() == 0) return;
    CatalogStamp& stamp = *other.mutable_catalog()->mutable_stamp();
    stamp.set_cluster(stamp.cluster() + 1);
    stamp.set_version(stamp.version() + 100);
    *other.mutable_stamp() = stamp;
    for (MachineRecord& machine : *other.mutable_catalog()->mutable_machines()) {
      machine.set_id(machine.id() + 1);
    }
    for (MachineReport& machine : *other.mutable_machines()) {
      machine.set_id(machine.id() + 1);
      machine.set_start(machine.start() + 1);
      if (!random_.OneIn(3)) *machine.mutable_stamp() = stamp;
      if (random_.OneIn(3)) machine.clear_stamp();
    }
    AnswerExchange(&world_, host, other);
  }

  static constexpr std::array<Fault, 16> kFaults = {{
      {"agent crashes", &FaultPhase::Crash},
      {"agent pauses", &FaultPhase::Pause},
      {"machine loses power", &FaultPhase::LosePower},
      {"cold start", &FaultPhase::ColdStart},
      {"partition", &FaultPhase::Partition},
      {"catalog is down", &FaultPhase::StopCatalog},
      {"addresses are swapped", &FaultPhase::SwapAddresses},
      {"all addresses change", &FaultPhase::ChangeAddresses},
      {"folder is wiped", &FaultPhase::WipeFolder},
      {"directory is wiped", &FaultPhase::WipeDirectory},
      {"machine is wiped", &FaultPhase::WipeMachine},
      {"all directories are wiped", &FaultPhase::WipeAllDirectories},
      {"folder goes back", &FaultPhase::GoBack},
      {"catalog is lost and its copies are stale", &FaultPhase::LoseCatalogAndGoBack},
      {"second machine of a name", &FaultPhase::AddTwin},
      {"stranger calls", &FaultPhase::HearOfStranger},
  }};

  World& world_;
  Prng& random_;
  Commands& commands_;
};

}  // namespace

void RunWithFaults(World* world, Commands* commands) { FaultPhase(world, commands).Run(); }

Host* StartTwin(World* world, const Host& original) {
  world->has_twin = true;
  Host* const twin = world->AddHost(original.name, original.zone);
  StartAgent(world, twin);
  if (world->random.OneIn(2)) {
    FleetState of_new_agent;
    of_new_agent.set_sender("new");
    AnswerExchange(world, twin, of_new_agent);
  }
  return twin;
}

}  // namespace sextant::fleet::model

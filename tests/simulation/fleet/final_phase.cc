// See final_phase.h.
#include "tests/simulation/fleet/final_phase.h"

#include <algorithm>
#include <functional>
#include <string>

#include "agent/core/access.h"
#include "agent/core/plan.h"
#include "tests/simulation/fleet/agent.h"
#include "tests/simulation/fleet/faults.h"
#include "tests/simulation/fleet/servers.h"

namespace sextant::fleet::model {
namespace {

// The methods that return a string say what is still wrong; empty: nothing.
class FinalPhase {
 public:
  FinalPhase(World* world, Commands* commands) : world_(*world), commands_(*commands) {}

  void Run() {
    StartMachines();
    world_.RunFor(absl::Seconds(21));  // until the last late request has arrived
    Await(240, [this] {
      Operate();
      return Unrest();
    });
    if (world_.loop.is_stopped()) return;
    const uint64_t version = catalog().stamp().version();
    Host* const victim = &world_.AnyHost();
    Host* const twin = victim->has_power ? StartTwin(&world_, *victim) : nullptr;
    world_.RunFor(absl::Seconds(8));
    if (twin != nullptr && (twin->has_power || !victim->has_power)) {
      return world_.checker.Fail(Text("A9: a new machine has the name of the live ", victim->name));
    }
    if (victim->has_power && !StartsAndEndsAsClone(*victim)) {
      return world_.checker.Fail(Text("A9: a clone runs as the live ", victim->name));
    }
    if (catalog().stamp().version() != version || !Unrest().empty()) {
      return world_.checker.Fail("liveness: the cluster does not stay at rest. " + Unrest());
    }
    if (twin != nullptr && world_.random.OneIn(2)) LoseMachine(victim);
  }

 private:
  void Await(int seconds, const std::function<std::string()>& unrest) {
    std::string wrong;
    for (; seconds > 0 && !world_.loop.is_stopped(); seconds -= 3) {
      world_.RunFor(absl::Seconds(3));
      wrong = unrest();
      if (wrong.empty()) return;
    }
    world_.checker.Fail("liveness: " + wrong);
  }

  bool StartsAndEndsAsClone(const Host& original) {
    Host* const clone = world_.AddHost(original.name, original.zone);
    clone->folder = original.folder;
    clone->is_clone = true;
    clone->saved = original.saved;
    StartAgent(&world_, clone);
    world_.RunFor(absl::Seconds(8));
    return !clone->has_power && original.has_power;
  }

  void LoseMachine(Host* victim) {
    world_.Meet("machine dies", victim->name);
    CutPower(&world_, victim);
    Await(60, [this] { return UnrestOfDatabases(/*is_even=*/false); });
    StartAgent(&world_, victim);
    Await(60, [this] { return Unrest(); });
  }

  // The newest that an agent has. Of two clusters, the one that has come further.
  const Catalog& catalog() const {
    const Catalog* newest = &Catalog::default_instance();
    for (const Host& host : world_.hosts) {
      if (host.gossip.has_value() && IsNewer(host.gossip->catalog().stamp(), newest->stamp())) {
        newest = &host.gossip->catalog();
      }
    }
    const auto committed = world_.catalogs.find(VolumeId(newest->stamp().volume()));
    return IsPlan(newest->stamp()) || committed == world_.catalogs.end() ? *newest
                                                                         : committed->second;
  }

  const Host* Running(const std::string& name) const {
    const auto found = std::ranges::find_if(
        world_.hosts, [&name](const Host& host) { return host.name == name && host.has_power; });
    return found == world_.hosts.end() ? nullptr : &*found;
  }

  void StartMachines() {
    for (Host& host : world_.hosts) {
      if (!host.has_power && Running(host.name) != nullptr) continue;
      if (host.was_refused && !host.gossip.has_value()) world_.WipeFolder(&host);
      StartAgent(&world_, &host);
    }
  }

  // A plan of generation 1 is given up without help, if the winner has one of its machines.
  void EmptyFoldersOfOtherClusters() {
    const Catalog kept = catalog();
    for (Host& host : world_.hosts) {
      if (!host.gossip.has_value()) continue;
      const Catalog& own = host.gossip->catalog();
      if (own.stamp().cluster() == 0 || own.stamp().cluster() == kept.stamp().cluster()) continue;
      const auto is_shared = [&kept](const MachineRecord& machine) {
        return std::ranges::count(kept.machines(), machine.id(), &MachineRecord::id) > 0;
      };
      if (IsPlan(own.stamp()) && own.stamp().generation() == 1 && !IsPlan(kept.stamp()) &&
          std::ranges::any_of(own.machines(), is_shared)) {
        continue;
      }
      world_.Meet("second cluster is emptied", host.name);
      CutPower(&world_, &host);
      world_.WipeFolder(&host);
      StartAgent(&world_, &host);
    }
  }

  // Emptied machines that name only each other are a drill, and stay apart from the cluster. The
  // operator therefore adds one of its machines to --join, as docs/guides/machines.md says.
  void NameMemberInJoin() {
    const auto has_cluster = [this](size_t i) {
      const Host& host = world_.hosts[i];
      return host.gossip.has_value() && !SettledClusterIdOf(host.gossip->catalog().stamp()).empty();
    };
    for (size_t i = 0; i < world_.hosts.size(); ++i) {
      if (!has_cluster(i) || std::ranges::any_of(world_.joined, has_cluster)) continue;
      world_.Meet("--join is extended", world_.hosts[i].name);
      world_.joined.push_back(i);
    }
  }

  void Operate() {
    StartMachines();
    const Catalog known = catalog();
    const bool is_slow_turn = ++turns_ % 5 == 0;
    if (is_slow_turn) {
      EmptyFoldersOfOtherClusters();
      NameMemberInJoin();
    }
    if (known.stamp().version() == 0) {
      return is_slow_turn ? commands_.Recover(0) : commands_.Init(0);
    }
    if (IsLost(world_, VolumeId(known.stamp().volume()))) return commands_.Recover(0);
    commands_.Adopt(0, /*names_all=*/true);
    for (const DatabaseRecord& database : known.databases()) {
      const VolumeId volume(database.volume());
      if (HasVolume(database) && IsLost(world_, volume)) commands_.DropDatabase(0, volume);
    }
  }

  std::string Unrest() const {
    if (catalog().stamp().version() == 0) return "there is no catalog";
    for (const Host& host : world_.hosts) {
      if (Running(host.name) == nullptr) return host.name + " does not run";
      if (!host.has_power) continue;
      if (std::string wrong = UnrestOf(host); !wrong.empty()) return Text(host.name, " ", wrong);
    }
    return UnrestOfDatabases(/*is_even=*/true);
  }

  std::string UnrestOf(const Host& host) const {
    const Catalog& newest = catalog();
    const MachineRecord* const record = FindMachine(newest, host.name);
    if (record == nullptr || record->id() != host.folder) return "is not recorded";
    if (record->address() != host.ip + ":1") return "is recorded with an old address";
    const CatalogStamp& stamp = host.saved.stamp();
    if (!IsSameCatalog(stamp, newest.stamp()) || IsNewer(newest.stamp(), stamp)) {
      return "lacks the catalog";
    }
    const auto reached =
        std::ranges::count_if(host.fleet_file.storage_nodes, [&](const auto& node) {
          return world_.ReachStorage(0, node.address, node.name) != nullptr;
        });
    if (reached != newest.machines_size() * std::ssize(host.storage)) return "lacks an address";
    if (!ParseFleetFile(FleetFileText(host.fleet_file)).ok()) return "has a bad fleet file";
    for (const StorageNode& node : host.storage) {
      for (const auto& [id, copy] : node.copies) {
        if (std::ranges::count(newest.databases(), id.value(), &DatabaseRecord::volume) == 0) {
          return "holds an unknown volume";
        }
      }
    }
    return "";
  }

  std::string UnrestOfDatabases(bool is_even) const {
    for (const DatabaseRecord& database : catalog().databases()) {
      const std::string wrong = UnrestOf(database, is_even);
      if (!wrong.empty()) return Text(database.name(), " ", wrong);
    }
    return "";
  }

  std::string UnrestOf(const DatabaseRecord& database, bool is_even) const {
    if (!HasVolume(database)) return "is being created or dropped";
    const VolumeId volume(database.volume());
    const int wanted = static_cast<int>(database.readers()) + 1;
    if (database.name() == kMainDatabase && IsLost(world_, volume)) {  // it cannot be dropped
      return database.compute_nodes_size() == wanted ? "" : "has too few or too many nodes";
    }
    if (database.state() != DatabaseRecord::READY || !HasWriter(world_, 0, volume)) {
      return "has no writer";
    }
    std::map<std::string, int> in_zone = {{"az1", 0}, {"az2", 0}, {"az3", 0}};
    int serving = 0;
    for (const Host& host : world_.hosts) {
      for (const auto& [key, node] : host.compute) {
        if (key.first != volume || node.is_static || !host.has_power) continue;
        if (!node.is_serving) return "has a node that does not serve";
        ++in_zone[host.zone];
        ++serving;
      }
    }
    if (serving != wanted || database.compute_nodes_size() != wanted) {
      return Text("has ", serving, " nodes instead of ", wanted);
    }
    const auto [fewest, most] = std::minmax({in_zone["az1"], in_zone["az2"], in_zone["az3"]});
    return is_even && most - fewest > 1 ? "is not spread over the zones" : "";
  }

  World& world_;
  Commands& commands_;
  int turns_ = 0;
};

}  // namespace

void RunFinalPhase(World* world, Commands* commands) { FinalPhase(world, commands).Run(); }

}  // namespace sextant::fleet::model

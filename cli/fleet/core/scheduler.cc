// See scheduler.h.
#include "cli/fleet/core/scheduler.h"

#include <algorithm>
#include <set>
#include <string>
#include <tuple>

#include "cli/fleet/core/records.h"
#include "common/base/database.h"
#include "common/base/text.h"
#include "common/protocol/node_state.h"

namespace sextant::fleet {
namespace {

// How one database's compute nodes are spread, and where more could run.
class Spread {
 public:
  Spread(const Reports& reports, const Catalog& catalog, DatabaseRecord* database)
      : reports_(reports), catalog_(catalog), database_(*database) {
    for (const MachineRecord& record : catalog.machines()) {
      const MachineReport* const machine = ReportOf(catalog, reports, record.name());
      if (machine != nullptr && IsLive(*machine) && machine->takes_compute_nodes()) {
        candidates_.push_back(machine);
      }
    }
  }

  void DropLostNodes() {
    // An agent that hears of one zone alone is more likely cut off than the others are dead.
    std::set<std::string> live_zones;
    for (const MachineReport& machine : reports_) {
      if (IsLive(machine)) live_zones.insert(machine.zone());
    }
    const bool can_replace = !candidates_.empty() && live_zones.size() > 1;
    EraseIf(database_.mutable_compute_nodes(), [&](const Assignment& node) {
      if (FindMachine(catalog_, node.machine()) == nullptr) return true;
      const MachineReport* const machine = ReportOf(catalog_, reports_, node.machine());
      return can_replace &&
             (machine == nullptr || IsDead(*machine) || !machine->takes_compute_nodes());
    });
  }

  void AddMissingNodes() {
    while (!candidates_.empty() && Surplus() < 0) AddNode();
  }

  // One node at a time, and the new one serves before the old one stops.
  void EvenOut() {
    if (Surplus() > 0) return DropSurplusNode();
    if (Surplus() < 0 || candidates_.empty() || !AllServe()) return;
    int most = 0;
    for (const Assignment& node : database_.compute_nodes()) {
      most = std::max(most, CountInZone(ZoneOf(node)));
    }
    if (most - CountInZone(BestCandidate().zone()) >= 2) AddNode();
  }

 private:
  int Surplus() const {
    return database_.compute_nodes_size() - static_cast<int>(database_.readers()) - 1;
  }
  const std::string& ZoneOf(const Assignment& node) const {
    return FindMachine(catalog_, node.machine())->zone();
  }
  int CountInZone(const std::string& zone) const {
    return static_cast<int>(std::ranges::count_if(
        database_.compute_nodes(), [&](const Assignment& node) { return ZoneOf(node) == zone; }));
  }
  static int CountOnMachine(const DatabaseRecord& database, const std::string& machine) {
    return static_cast<int>(
        std::ranges::count(database.compute_nodes(), machine, &Assignment::machine));
  }
  // Compute nodes of all databases for each GiB of memory.
  double LoadOf(const MachineReport& machine) const {
    int nodes = 1 + CountOnMachine(database_, machine.name());
    for (const DatabaseRecord& other : catalog_.databases()) {
      if (other.volume() != database_.volume()) nodes += CountOnMachine(other, machine.name());
    }
    return nodes / static_cast<double>(std::max<uint64_t>(machine.memory_bytes() >> 30, 1));
  }

  const MachineReport& BestCandidate() const {
    return **std::ranges::min_element(candidates_, {}, [this](const MachineReport* machine) {
      return std::tuple(CountInZone(machine->zone()), CountOnMachine(database_, machine->name()),
                        LoadOf(*machine));
    });
  }

  void AddNode() {
    const std::string& machine = BestCandidate().name();
    std::string name;
    do {  // an adopted node may have such a name
      database_.set_last_number(database_.last_number() + 1);
      name = Text(database_.name(), "-", database_.last_number());
    } while (std::ranges::count(database_.compute_nodes(), name, &Assignment::node) > 0);
    Assignment& node = *database_.add_compute_nodes();
    node.set_node(name);
    node.set_machine(machine);
  }

  std::optional<PlacedServer> ServerOf(const Assignment& node) const {
    for (const PlacedServer& each : ComputeNodesOf(database_, reports_)) {
      if (each.server->name() == node.node()) return each;
    }
    return std::nullopt;
  }
  bool Serves(const Assignment& node) const {
    const std::optional<PlacedServer> server = ServerOf(node);
    return server.has_value() && server->is_serving();
  }
  bool Leads(const Assignment& node) const {
    const std::optional<PlacedServer> server = ServerOf(node);
    return server.has_value() && IsLive(*server->machine) &&
           IsVolumeOwnerRole(ParseRole(server->server->role()));
  }
  bool AllServe() const {
    return std::ranges::all_of(database_.compute_nodes(),
                               [this](const Assignment& node) { return Serves(node); });
  }

  // The writer stays, because a promotion ends sessions.
  void DropSurplusNode() {
    auto& nodes = *database_.mutable_compute_nodes();
    const auto rank = [this](const Assignment& node) {
      return std::tuple(!Leads(node), CountInZone(ZoneOf(node)), !Serves(node),
                        CountOnMachine(database_, node.machine()));
    };
    // Of equals the youngest, which has the fewest sessions and the coldest cache.
    const auto worst = std::ranges::max_element(nodes.rbegin(), nodes.rend(), {}, rank);
    const auto serving = std::ranges::count_if(
        nodes, [&](const Assignment& node) { return &node != &*worst && Serves(node); });
    if (Serves(*worst) && serving <= database_.readers()) return;
    nodes.erase(std::next(worst).base());
  }

  const Reports& reports_;
  const Catalog& catalog_;
  DatabaseRecord& database_;
  std::vector<const MachineReport*> candidates_;
};

// No compute node has run, so nothing is lost with a founder's disk. The commit of this change
// proves that the database is still in that state.
void FollowNewDirectories(const std::vector<PlacedServer>& storage, DatabaseRecord* database) {
  for (v1::Founder& founder : *database->mutable_founders()) {
    for (const PlacedServer& node : storage) {
      if (node.server->name() == founder.node() && node.is_serving()) {
        founder.set_directory(node.server->directory());
      }
    }
  }
}

}  // namespace

void AssignComputeNodes(const Reports& reports, const Catalog& catalog, DatabaseRecord* database) {
  Spread spread(reports, catalog, database);
  spread.DropLostNodes();
  spread.AddMissingNodes();
  spread.EvenOut();
}

void Schedule(const Reports& reports, Catalog* catalog) {
  for (const MachineReport& machine : reports) {
    const bool has_joined = machine.stamp().cluster() == catalog->stamp().cluster();
    if (has_joined && IsLive(machine) && machine.start() > 0) Admit(machine, catalog);
  }
  for (DatabaseRecord& database : *catalog->mutable_databases()) {
    if (database.state() == DatabaseRecord::CREATING) {
      FollowNewDirectories(StorageNodesOf(*catalog, reports), &database);
    }
    if (!HasVolume(database)) continue;
    if (std::ranges::any_of(ComputeNodesOf(database, reports), &PlacedServer::is_open)) {
      database.set_state(DatabaseRecord::READY);
    }
    AssignComputeNodes(reports, *catalog, &database);
  }
}

std::optional<PlacedServer> FirstWriter(const DatabaseRecord& database, const Reports& reports) {
  const std::vector<PlacedServer> nodes = ComputeNodesOf(database, reports);
  const auto writers_beside = [](const PlacedServer& node) {
    return std::ranges::count_if(node.machine->servers(), [](const ServerReport& server) {
      return server.is_open() && server.database() != kCatalogDatabase;
    });
  };
  const auto is_reader = [](const PlacedServer& node) {
    return IsLive(*node.machine) && ParseRole(node.server->role()) == RoleKind::kReader;
  };
  // A node that does not start leaves the choice to the ordinary failover.
  if (nodes.empty() || std::ssize(nodes) < database.compute_nodes_size() ||
      !std::ranges::all_of(nodes, is_reader)) {
    return std::nullopt;
  }
  return *std::ranges::min_element(nodes, {}, writers_beside);
}

Duties DutiesOf(const Catalog& catalog, const Reports& reports) {
  Duties duties;
  for (const DatabaseRecord& database : catalog.databases()) {
    if (database.state() == DatabaseRecord::CREATING) duties.create.push_back(database);
    if (database.state() == DatabaseRecord::DROPPING) duties.erase.emplace_back(database.volume());
    // A late promotion that reached a mirror would promote its region. Failover opens those.
    if (database.state() != DatabaseRecord::OPENING || !catalog.other_regions().empty()) continue;
    if (const auto first = FirstWriter(database, reports)) duties.promote.push_back(*first->server);
  }
  return duties;
}

void FinishCreation(const DatabaseRecord& created, Catalog* catalog) {
  DatabaseRecord* const database = FindVolume(catalog, VolumeId(created.volume()));
  if (database == nullptr || database->state() != DatabaseRecord::CREATING) return;
  const auto is_same = [](const v1::Founder& a, const v1::Founder& b) { return AreEqual(a, b); };
  if (std::ranges::equal(database->founders(), created.founders(), is_same)) {
    database->set_state(DatabaseRecord::OPENING);
  }
}

}  // namespace sextant::fleet

// See scheduler.h.
#include "agent/core/scheduler.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>

#include "agent/core/records.h"
#include "common/base/check.h"
#include "common/base/database.h"
#include "common/base/text.h"
#include "common/protocol/node_state.h"

namespace sextant::fleet {
namespace {

// Moving a compute node evens out two zones only if their counts differ by two. With a difference
// of one, the move would merely swap the counts.
constexpr int kUnevenDifference = 2;

// Machines holds the machines of a catalog, as one step of the scheduler sees them.
class Machines {
 public:
  struct Machine {
    std::string zone;
    double gibibytes = 1;  // of memory
    bool is_lost = false;  // its compute nodes are to run elsewhere
    bool is_draining = false;
    int nodes = 0;  // of all databases
  };
  using Entry = std::pair<const std::string, Machine>;

  Machines(const Catalog& catalog, const Reports& reports) {
    std::set<std::string> live_zones;
    for (const MachineRecord& record : catalog.machines()) {
      const MachineReport* const report = ReportOf(catalog, reports, record.name());
      Entry& entry = *by_name_.emplace(record.name(), Machine{record.zone()}).first;
      entry.second.is_lost = report == nullptr || IsDead(*report) || !report->takes_compute_nodes();
      entry.second.is_draining = IsDraining(catalog, record.name());
      if (report == nullptr || !IsLive(*report)) continue;
      live_zones.insert(record.zone());
      if (entry.second.is_lost || entry.second.is_draining) continue;
      entry.second.gibibytes = std::max<uint64_t>(report->memory_bytes() >> 30, 1);
      candidates_[record.zone()].push_back(&entry);
    }
    can_replace_ = !candidates_.empty() && live_zones.size() >= kLeastLiveZones;
    has_regions_ = !catalog.other_regions().empty();
    for (const DatabaseRecord& database : catalog.databases()) {
      for (const Assignment& node : database.compute_nodes()) {
        if (Machine* const machine = Find(node.machine())) ++machine->nodes;
      }
    }
  }

  // Returns null if the machine has been removed from the catalog.
  Machine* Find(const std::string& name) {
    const auto found = by_name_.find(name);
    return found == by_name_.end() ? nullptr : &found->second;
  }
  Machine& Of(const Assignment& node) {
    Machine* const machine = Find(node.machine());
    SEXTANT_CHECK(machine != nullptr) << "Spread::Step has kept " << node.node();
    return *machine;
  }
  // Returns the machines that can take a compute node, by zone.
  const std::map<std::string, std::vector<Entry*>>& candidates() const { return candidates_; }
  bool can_replace() const { return can_replace_; }
  bool has_regions() const { return has_regions_; }

 private:
  std::map<std::string, Machine> by_name_;
  std::map<std::string, std::vector<Entry*>> candidates_;
  bool can_replace_ = false, has_regions_ = false;
};

// Spread distributes one kind of a database's compute nodes: the read-only readers, or the writer
// with the readers that may replace it.
class Spread {
 public:
  Spread(const Reports& reports, Machines* machines, DatabaseRecord* database, bool is_read_only)
      : reports_(reports),
        machines_(*machines),
        database_(*database),
        is_read_only_(is_read_only) {}

  // The nodes of removed and lost machines are dropped first. The nodes of draining machines do not
  // count as present, so they get replacements, and they stay until those serve.
  void Step() {
    EraseIf(database_.mutable_compute_nodes(), [this](const Assignment& node) {
      const Machines::Machine* const machine = machines_.Find(node.machine());
      return machine == nullptr || (machine->is_lost && machines_.can_replace());
    });
    others_ =
        SetAside([this](const Assignment& node) { return node.is_read_only() != is_read_only_; });
    draining_ = SetAside([this](const Assignment& node) { return machines_.Of(node).is_draining; });
    EvenOut();
    // With regions nobody is promoted (see DutiesOf), so a failover replaces the leader.
    const bool are_replaced = !draining_.empty() && Surplus() >= 0 && AllServe();
    for (const Assignment& node : draining_) {
      if (are_replaced && (!Leads(node) || machines_.has_regions())) continue;
      *database_.add_compute_nodes() = node;
    }
    database_.mutable_compute_nodes()->Add(others_.begin(), others_.end());
  }

 private:
  // Takes nodes out of the record for this step, so that they do not count towards the wanted ones.
  template <typename Predicate>
  std::vector<Assignment> SetAside(const Predicate& is_meant) {
    std::vector<Assignment> aside;
    std::ranges::copy_if(database_.compute_nodes(), std::back_inserter(aside), is_meant);
    EraseIf(database_.mutable_compute_nodes(), is_meant);
    return aside;
  }

  void EvenOut() {
    if (Surplus() > 0) return DropSurplusNode();
    if (machines_.candidates().empty()) return;
    while (Surplus() < 0) AddNode();
    // A node moves by adding one here. A later step drops the surplus, once the new node serves.
    if (IsUneven() && AllServe()) AddNode();
  }

  int Wanted() const {
    return static_cast<int>(is_read_only_ ? database_.read_only_readers()
                                          : database_.readers() + 1);
  }
  int Surplus() const { return database_.compute_nodes_size() - Wanted(); }
  const std::string& ZoneOf(const Assignment& node) const { return machines_.Of(node).zone; }
  int CountInZone(const std::string& zone) const {
    return static_cast<int>(std::ranges::count_if(
        database_.compute_nodes(), [&](const Assignment& node) { return ZoneOf(node) == zone; }));
  }
  int CountOnMachine(const std::string& machine) const {
    return static_cast<int>(
        std::ranges::count(database_.compute_nodes(), machine, &Assignment::machine));
  }
  // Returns the fewest nodes that the database has in a zone that can take another one.
  int FewestInZone() const {
    int fewest = database_.compute_nodes_size();
    for (const auto& each : machines_.candidates()) {
      fewest = std::min(fewest, CountInZone(each.first));
    }
    return fewest;
  }
  bool IsUneven() const {
    const int fewest = FewestInZone();
    return std::ranges::any_of(database_.compute_nodes(), [&](const Assignment& node) {
      return CountInZone(ZoneOf(node)) >= fewest + kUnevenDifference;
    });
  }

  // The zone with the fewest of the database's nodes counts first, then the machine with the
  // fewest, and then the most memory for each compute node.
  Machines::Entry& BestCandidate() const {
    std::vector<Machines::Entry*> candidates;
    const int fewest = FewestInZone();
    for (const auto& [zone, in_zone] : machines_.candidates()) {
      if (CountInZone(zone) > fewest) continue;
      candidates.insert(candidates.end(), in_zone.begin(), in_zone.end());
    }
    SEXTANT_CHECK(!candidates.empty());
    return **std::ranges::min_element(candidates, {}, [this](const Machines::Entry* each) {
      const Machines::Machine& machine = each->second;
      return std::pair(CountOnMachine(each->first), (machine.nodes + 1) / machine.gibibytes);
    });
  }

  void AddNode() {
    Machines::Entry& best = BestCandidate();
    SEXTANT_CHECK(!best.second.is_lost && !best.second.is_draining) << best.first;
    ++best.second.nodes;
    std::string name;
    do {  // An adopted node may already have the next name.
      database_.set_last_number(database_.last_number() + 1);
      name = Text(database_.name(), "-", database_.last_number());
    } while (std::ranges::count(database_.compute_nodes(), name, &Assignment::node) > 0 ||
             std::ranges::count(draining_, name, &Assignment::node) > 0 ||
             std::ranges::count(others_, name, &Assignment::node) > 0);
    Assignment& node = *database_.add_compute_nodes();
    node.set_node(name);
    node.set_machine(best.first);
    node.set_is_read_only(is_read_only_);
  }

  bool Serves(const Assignment& node) const {
    const std::optional<PlacedServer> server = ServerOf(database_, node, reports_);
    return server.has_value() && server->is_serving();
  }
  bool Leads(const Assignment& node) const {
    const std::optional<PlacedServer> server = ServerOf(database_, node, reports_);
    return server.has_value() && IsLive(*server->machine) &&
           IsVolumeOwnerRole(ParseRole(server->server->role()));
  }
  bool AllServe() const {
    return std::ranges::all_of(database_.compute_nodes(),
                               [this](const Assignment& node) { return Serves(node); });
  }

  // The writer stays, because a promotion ends sessions. Of the others, a node in the fullest zone
  // goes first, then one that does not serve, and then one that shares its machine.
  void DropSurplusNode() {
    auto& nodes = *database_.mutable_compute_nodes();
    const auto rank = [this](const Assignment& node) {
      return std::tuple(!Leads(node), CountInZone(ZoneOf(node)), !Serves(node),
                        CountOnMachine(node.machine()));
    };
    // Of equal nodes the youngest goes, because it has the fewest sessions and the coldest cache.
    const auto worst = std::ranges::max_element(nodes.rbegin(), nodes.rend(), {}, rank);
    const auto serving = std::ranges::count_if(
        nodes, [&](const Assignment& node) { return &node != &*worst && Serves(node); });
    if (Serves(*worst) && serving < Wanted()) return;
    Machines::Machine& machine = machines_.Of(*worst);
    SEXTANT_CHECK(machine.nodes > 0) << worst->node() << " was not counted";
    --machine.nodes;
    nodes.erase(std::next(worst).base());
  }

  const Reports& reports_;
  Machines& machines_;
  DatabaseRecord& database_;
  const bool is_read_only_;
  std::vector<Assignment> others_, draining_;
};

void SpreadAll(const Reports& reports, Machines* machines, DatabaseRecord* database) {
  for (const bool is_read_only : {true, false})
    Spread(reports, machines, database, is_read_only).Step();
}

bool IsReadOnly(const DatabaseRecord& database, const PlacedServer& node) {
  const auto found =
      std::ranges::find(database.compute_nodes(), node.server->name(), &Assignment::node);
  return found != database.compute_nodes().end() && found->is_read_only();
}

// Chooses the reader to promote if the writer is on a draining machine, as soon as the writer's
// replacement serves. The same reports give the same reader, so a repeated request does no harm.
std::optional<PlacedServer> Relief(const DatabaseRecord& database, const Catalog& catalog,
                                   const Reports& reports) {
  std::vector<PlacedServer> readers;
  bool is_due = false;
  for (const PlacedServer& node : ComputeNodesOf(database, reports)) {
    if (IsDraining(catalog, node.machine->name())) {
      is_due |= node.is_open();
    } else if (node.is_serving() && ParseRole(node.server->role()) == RoleKind::kReader &&
               !IsReadOnly(database, node)) {
      readers.push_back(node);
    }
  }
  if (!is_due || readers.size() <= database.readers()) return std::nullopt;
  std::erase_if(readers, [](const PlacedServer& node) { return !node.server->could_lead(); });
  if (readers.empty()) return std::nullopt;
  return readers[database.volume() % readers.size()];
}

// No compute node has run, so nothing is lost with a founder's disk. The commit of this change
// proves that the database is still in that state.
void FollowNewDirectories(const std::map<std::string, uint64_t>& directories,
                          DatabaseRecord* database) {
  for (v1::Founder& founder : *database->mutable_founders()) {
    const auto found = directories.find(founder.node());
    if (found != directories.end()) founder.set_directory(found->second);
  }
}

}  // namespace

void AssignComputeNodes(const Reports& reports, const Catalog& catalog, DatabaseRecord* database) {
  Machines machines(catalog, reports);
  SpreadAll(reports, &machines, database);
}

void Schedule(const Reports& reports, Catalog* catalog) {
  for (const MachineReport& machine : reports) {
    const bool has_joined = machine.stamp().cluster() == catalog->stamp().cluster();
    if (has_joined && IsLive(machine) && machine.start() > 0) Admit(machine, catalog);
  }
  Machines machines(*catalog, reports);
  std::map<std::string, uint64_t> directories;
  for (const PlacedServer& node : StorageNodesOf(*catalog, reports)) {
    if (node.is_serving()) directories[node.server->name()] = node.server->directory();
  }
  for (DatabaseRecord& database : *catalog->mutable_databases()) {
    if (database.state() == DatabaseRecord::CREATING) FollowNewDirectories(directories, &database);
    if (!HasVolume(database)) continue;
    if (!WritersOf(database, reports).empty()) database.set_state(DatabaseRecord::READY);
    SpreadAll(reports, &machines, &database);
  }
}

bool MayRun(const DatabaseRecord& database, bool has_catalog_volume) {
  return HasVolume(database) || (database.name() == kCatalogDatabase && has_catalog_volume);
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
  return *std::ranges::min_element(nodes, {}, [&](const PlacedServer& node) {
    return std::pair(IsReadOnly(database, node), writers_beside(node));
  });
}

Duties DutiesOf(const Catalog& catalog, const Reports& reports) {
  Duties duties;
  for (const DatabaseRecord& database : catalog.databases()) {
    if (database.state() == DatabaseRecord::CREATING) duties.create.push_back(database);
    if (database.state() == DatabaseRecord::DROPPING) duties.erase.emplace_back(database.volume());
    // A late promotion that reached a mirror would promote its region. Failover opens those.
    if (!catalog.other_regions().empty()) continue;
    if (const auto relief = Relief(database, catalog, reports)) {
      duties.relieve.push_back(*relief->server);
    }
    if (database.state() != DatabaseRecord::OPENING) continue;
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

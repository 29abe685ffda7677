// See catalog.h.
#include "agent/core/catalog.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "absl/strings/str_join.h"
#include "agent/core/access.h"
#include "agent/core/records.h"
#include "common/base/database.h"
#include "common/base/text.h"
#include "common/quorum/quorum.h"

namespace sextant::fleet {
namespace {

MachineRecord RecordOf(const MachineReport& machine) {
  MachineRecord record;
  record.set_name(machine.name());
  record.set_zone(machine.zone());
  record.set_id(machine.id());
  record.set_address(machine.address());
  record.set_certificate(machine.certificate());
  for (const ServerReport& server : machine.servers()) {
    if (server.kind() == ServerReport::STORAGE) record.add_storage_nodes(server.name());
  }
  return record;
}

// A node that does not serve keeps the disk that it had.
void RecordDisks(const MachineReport& machine, const MachineRecord* known, MachineRecord* record) {
  for (const ServerReport& server : machine.servers()) {
    if (server.kind() != ServerReport::STORAGE) continue;
    if (server.state() != ServerReport::SERVING || server.is_held()) {
      const auto* const before = known ? FindNamed(known->disks(), server.name()) : nullptr;
      if (before != nullptr) *record->add_disks() = *before;
    } else if (!server.mount().empty()) {
      MachineRecord::Disk& disk = *record->add_disks();
      disk.set_name(server.name());
      disk.set_mount(server.mount());
      disk.set_directory(server.directory());
    }
  }
}

absl::Status CheckStorageNames(const Catalog& catalog, const MachineRecord& joining) {
  for (const MachineRecord& other : catalog.machines()) {
    if (other.name() == joining.name()) continue;
    for (const std::string& node : joining.storage_nodes()) {
      if (std::ranges::count(other.storage_nodes(), node) == 0) continue;
      return absl::FailedPreconditionError(Text("the machine ", other.name(),
                                                " already has a storage node ", node,
                                                ": choose another --name"));
    }
  }
  return absl::OkStatus();
}

}  // namespace

bool IsNewer(const CatalogStamp& stamp, const CatalogStamp& than) {
  // Of two catalogs of one generation, one that is stored wins over a plan. Two stored ones can
  // only come from recoveries on both sides of a partition.
  const auto order = [](const CatalogStamp& of) {
    return std::tuple(of.cluster() != 0, of.generation(), of.version() > 0,
                      of.version() > 0 ? of.volume() : 0, of.version());
  };
  return order(stamp) > order(than);
}

bool IsSameCatalog(const CatalogStamp& a, const CatalogStamp& b) {
  return a.cluster() == b.cluster() && a.generation() == b.generation() && a.volume() == b.volume();
}

const MachineRecord* FindMachine(const Catalog& catalog, std::string_view name) {
  return FindInOrder(catalog.machines(), name);
}

const DatabaseRecord* FindDatabase(const Catalog& catalog, std::string_view name) {
  return FindInOrder(catalog.databases(), name);
}

DatabaseRecord* FindDatabase(Catalog* catalog, std::string_view name) {
  return FindInOrder(*catalog->mutable_databases(), name);
}

DatabaseRecord* FindVolume(Catalog* catalog, VolumeId volume) {
  auto& databases = *catalog->mutable_databases();
  const auto found = std::ranges::find(databases, volume.value(), &DatabaseRecord::volume);
  return found == databases.end() ? nullptr : &*found;
}

bool IsRemoved(const Catalog& catalog, const MachineReport& machine) {
  return std::ranges::count(catalog.removed_machines(), machine.id()) > 0;
}

std::set<std::string> ZonesOf(const Catalog& catalog) {
  std::set<std::string> zones;
  for (const MachineRecord& machine : catalog.machines()) {
    if (!machine.storage_nodes().empty()) zones.insert(machine.zone());
  }
  return zones;
}

bool HasVolume(const DatabaseRecord& database) {
  return database.state() == DatabaseRecord::OPENING || database.state() == DatabaseRecord::READY;
}

absl::Status CheckMayJoin(const Catalog& catalog, const MachineReport& machine) {
  if (IsRemoved(catalog, machine)) {
    return absl::FailedPreconditionError(
        Text("the machine ", machine.name(),
             " was removed from the cluster: to add it again, start it with an empty folder"));
  }
  const MachineRecord joining = RecordOf(machine);
  const MachineRecord* const known = FindMachine(catalog, machine.name());
  if (known != nullptr && known->zone() != machine.zone()) {
    return absl::FailedPreconditionError(Text("the machine ", machine.name(), " is in zone ",
                                              known->zone(), ", not in ", machine.zone(),
                                              ": correct --zone, or choose another --name"));
  }
  const std::set<std::string> zones = ZonesOf(catalog);
  const bool has_nodes = !joining.storage_nodes().empty() || machine.takes_compute_nodes();
  if (has_nodes && zones.size() >= quorum::kZones && !zones.contains(machine.zone())) {
    return absl::FailedPreconditionError(Text("a cluster has three zones, and ", machine.zone(),
                                              " would be a fourth: give --zone as one of ",
                                              absl::StrJoin(zones, ", ")));
  }
  return CheckStorageNames(catalog, joining);
}

void Admit(const MachineReport& machine, Catalog* catalog) {
  MachineRecord record = RecordOf(machine);
  const MachineRecord* const known = FindMachine(*catalog, machine.name());
  RecordDisks(machine, known, &record);
  if (known != nullptr && AreEqual(*known, record)) return;
  if (!CheckMayJoin(*catalog, machine).ok()) return;
  if (known != nullptr && !ReplaceHolder(*known, record, catalog)) return;
  PutNamed(std::move(record), catalog->mutable_machines());
}

bool IsDraining(const Catalog& catalog, std::string_view machine) {
  return std::ranges::count(catalog.draining_machines(), machine) > 0;
}

absl::Status RemoveMachine(std::string_view name, Catalog* catalog) {
  const MachineRecord* const machine = FindMachine(*catalog, name);
  if (machine == nullptr) {
    return absl::NotFoundError(
        Text("the cluster has no machine ", name, ": `sextant node list` shows those that it has"));
  }
  for (const DatabaseRecord& database : catalog->databases()) {
    if (database.state() != DatabaseRecord::CREATING) continue;
    for (const v1::Founder& founder : database.founders()) {
      if (std::ranges::count(machine->storage_nodes(), founder.node()) == 0) continue;
      return absl::FailedPreconditionError(Text("the database ", database.name(),
                                                " is being created on ", name,
                                                ": start that machine, or drop the database"));
    }
  }
  catalog->add_removed_machines(machine->id());
  RevokeMachine(*machine, catalog);
  EraseIf(catalog->mutable_draining_machines(), [name](const auto& each) { return each == name; });
  EraseIf(catalog->mutable_draining_nodes(), [machine](const std::string& node) {
    return std::ranges::count(machine->storage_nodes(), node) > 0;
  });
  EraseIf(catalog->mutable_machines(), [name](const auto& each) { return each.name() == name; });
  return absl::OkStatus();
}

absl::Status AddDatabase(DatabaseRecord database, Catalog* catalog) {
  const DatabaseRecord* const known = FindDatabase(*catalog, database.name());
  if (known != nullptr && known->volume() == database.volume()) return absl::OkStatus();
  if (known != nullptr && known->state() == DatabaseRecord::DROPPING) {
    return absl::FailedPreconditionError(Text("the database ", database.name(),
                                              " is being dropped: finish that with `sextant "
                                              "database drop`"));
  }
  if (known != nullptr) {
    return absl::AlreadyExistsError(Text("the cluster already has a database ", database.name()));
  }
  if (FindVolume(catalog, VolumeId(database.volume())) != nullptr) {
    return absl::AbortedError("another database has the same volume id: repeat the command");
  }
  PutNamed(std::move(database), catalog->mutable_databases());
  return absl::OkStatus();
}

absl::Status NoSuchDatabase(std::string_view name) {
  return absl::NotFoundError(Text("the cluster has no database ", name,
                                  ": `sextant database list` shows those that it has"));
}

absl::Status SetReaders(std::string_view name, uint32_t readers, Catalog* catalog,
                        bool are_read_only) {
  DatabaseRecord* const database = FindDatabase(catalog, name);
  if (database == nullptr || database->state() == DatabaseRecord::DROPPING) {
    return NoSuchDatabase(name);
  }
  are_read_only ? database->set_read_only_readers(readers) : database->set_readers(readers);
  return absl::OkStatus();
}

absl::Status BeginDrop(VolumeId volume, Catalog* catalog) {
  DatabaseRecord* const database = FindVolume(catalog, volume);
  if (database == nullptr) return absl::OkStatus();
  if (database->name() == kMainDatabase || database->name() == kCatalogDatabase) {
    return absl::FailedPreconditionError(
        Text("the database ", database->name(), " cannot be dropped"));
  }
  database->set_state(DatabaseRecord::DROPPING);
  database->clear_compute_nodes();
  database->clear_copysets();
  return absl::OkStatus();
}

void FinishDrop(VolumeId volume, Catalog* catalog) {
  EraseIf(catalog->mutable_databases(), [volume](const DatabaseRecord& database) {
    return database.volume() == volume.value() && database.state() == DatabaseRecord::DROPPING;
  });
}

}  // namespace sextant::fleet

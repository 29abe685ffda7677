// The catalog as a value: what it holds, and the changes that commands make to it. Pure.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "common/base/ids.h"
#include "sextant/v1/fleet.pb.h"

namespace sextant::fleet {

using v1::Assignment;
using v1::Catalog;
using v1::CatalogStamp;
using v1::DatabaseRecord;
using v1::FleetState;
using v1::MachineRecord;
using v1::MachineReport;
using v1::ServerReport;

inline constexpr uint32_t kMaxReaders = 15;

// The order of the catalogs of one cluster. Every catalog is newer than none.
bool IsNewer(const CatalogStamp& stamp, const CatalogStamp& than);
// Whether both are versions of one catalog, or its plan.
bool IsSameCatalog(const CatalogStamp& a, const CatalogStamp& b);
inline bool IsPlan(const CatalogStamp& stamp) {
  return stamp.cluster() != 0 && stamp.version() == 0;
}

// Null if there is none.
const MachineRecord* FindMachine(const Catalog& catalog, std::string_view name);
const DatabaseRecord* FindDatabase(const Catalog& catalog, std::string_view name);
DatabaseRecord* FindDatabase(Catalog* catalog, std::string_view name);
// A name may have been dropped and used again, so work in progress refers to the volume.
DatabaseRecord* FindVolume(Catalog* catalog, VolumeId volume);

bool IsRemoved(const Catalog& catalog, const MachineReport& machine);
// Those of the machines that have storage nodes.
std::set<std::string> ZonesOf(const Catalog& catalog);
// Whether the database has a volume that compute nodes may open.
bool HasVolume(const DatabaseRecord& database);

// FAILED_PRECONDITION: why the machine cannot be part of this cluster.
absl::Status CheckMayJoin(const Catalog& catalog, const MachineReport& machine);
// Adds the machine or updates its record, if it may join.
void Admit(const MachineReport& machine, Catalog* catalog);
// Whether the machine is to give up its segments and compute nodes.
bool IsDraining(const Catalog& catalog, std::string_view machine);
// NOT_FOUND: there is none of that name. FAILED_PRECONDITION: a volume is being created on it.
absl::Status RemoveMachine(std::string_view name, Catalog* catalog);

// Does nothing if the catalog has that volume. ALREADY_EXISTS: it has another one by that name.
absl::Status AddDatabase(DatabaseRecord database, Catalog* catalog);
// The database of that name, for a command. NOT_FOUND says how to list them.
absl::Status NoSuchDatabase(std::string_view name);
absl::Status SetReaders(std::string_view name, uint32_t readers, Catalog* catalog,
                        bool are_read_only = false);
// From then on its compute nodes stop, and the controller deletes its volume.
absl::Status BeginDrop(VolumeId volume, Catalog* catalog);
// Removes the record, if it is being dropped.
void FinishDrop(VolumeId volume, Catalog* catalog);

}  // namespace sextant::fleet

// See archiving.h.
#include "agent/core/archiving.h"

#include <algorithm>
#include <utility>

#include "common/base/database.h"
#include "common/base/text.h"
#include "sql/shard/shard_name.h"

namespace sextant::fleet {
namespace {

bool HoldsClientData(const DatabaseRecord& database) {
  const bool exists = HasVolume(database) || database.state() == DatabaseRecord::REJOINING;
  return exists && !database.is_hidden() && CheckDatabaseName(database.name()).ok();
}

// Empty: there is nothing to warn of.
std::string WhatArchiveLacks(const DatabaseRecord& database, const v1::ArchiveReport& archive,
                             const Catalog& catalog) {
  const std::string& name = database.name();
  if (!archive.trouble().empty()) {
    return Text("the archive of ", name, " is failing: ", archive.trouble());
  }
  if (archive.to().empty()) {
    return Text("the database ", name,
                " has no archive: `sextant backup start` archives all databases");
  }
  if (catalog.has_archive() && archive.to() != catalog.archive().to()) {
    return Text("the database ", name, " is archived to ", archive.to(),
                ", where `sextant cluster restore` does not find it");
  }
  return archive.is_restorable() ? ""
                                 : Text("the archive of ", name, " has nothing to restore yet");
}

}  // namespace

bool IsClientDatabase(const DatabaseRecord& database) {
  return HoldsClientData(database) && !shard::IsShardName(database.name());
}

Catalog ArchivedPartOf(const Catalog& catalog) {
  Catalog part;
  part.mutable_stamp()->set_cluster(catalog.stamp().cluster());
  *part.mutable_placement() = catalog.placement();
  *part.mutable_archive() = catalog.archive();
  *part.mutable_revoked() = catalog.revoked();
  for (const DatabaseRecord& database : catalog.databases()) {
    if (!HoldsClientData(database) || IsTemporary(database)) continue;
    DatabaseRecord& kept = *part.add_databases();
    kept.set_name(database.name());
    kept.set_volume(database.volume());
    kept.set_state(DatabaseRecord::READY);
    kept.set_page_bytes(database.page_bytes());
    kept.set_segment_bytes(database.segment_bytes());
    kept.set_readers(database.readers());
    kept.set_read_only_readers(database.read_only_readers());
  }
  return part;
}

const v1::ArchiveReport* ArchiveOf(const DatabaseRecord& database, const Reports& reports) {
  for (const PlacedServer& writer : WritersOf(database, reports)) {
    if (writer.server->has_archive()) return &writer.server->archive();
  }
  return nullptr;
}

const DatabaseRecord* FindAdmitted(const FleetState& state) {
  const Catalog& catalog = state.catalog();
  if (!catalog.has_archive()) return nullptr;
  for (const DatabaseRecord& database : catalog.databases()) {
    const v1::ArchiveReport* const archive = ArchiveOf(database, state.machines());
    if (archive == nullptr || !archive->is_admitted()) continue;
    if (archive->request() == catalog.archive().request()) return &database;
  }
  return nullptr;
}

std::vector<PlacedServer> WritersToArchive(const FleetState& state) {
  std::vector<PlacedServer> writers;
  if (FindAdmitted(state) == nullptr) return writers;
  for (const DatabaseRecord& database : state.catalog().databases()) {
    if (!IsClientDatabase(database) || database.name() == kMainDatabase) continue;
    if (IsTemporary(database)) continue;
    if (database.archive_request() == state.catalog().archive().request()) continue;
    const std::vector<PlacedServer> found = WritersOf(database, state.machines());
    if (!found.empty()) writers.push_back(found.front());
  }
  return writers;
}

uint64_t ArchivedVersion(const Reports& reports) {
  uint64_t version = 0;
  for (const MachineReport& machine : reports) {
    if (IsLive(machine)) version = std::max(version, machine.archived_catalog());
  }
  return version;
}

std::vector<std::string> ArchiveWarnings(const FleetState& state) {
  const Catalog& catalog = state.catalog();
  if (catalog.has_restore()) {
    return {
        "a restore from an archive has not finished: unless `sextant cluster restore` is "
        "running, repeat it"};
  }
  std::vector<std::string> warnings;
  bool is_any_known = false, is_any_archived = false;
  for (const DatabaseRecord& database : catalog.databases()) {
    const v1::ArchiveReport* const archive = ArchiveOf(database, state.machines());
    if (archive == nullptr || !IsClientDatabase(database)) continue;
    if (IsTemporary(database) && archive->trouble().empty()) continue;
    is_any_known = true;
    is_any_archived |= !archive->to().empty();
    std::string lack = WhatArchiveLacks(database, *archive, catalog);
    if (!lack.empty()) warnings.push_back(std::move(lack));
  }
  if (!is_any_known) return warnings;  // as in a following region
  if (!catalog.has_archive() && !is_any_archived) {
    return {"no database has an archive: `sextant backup start --to TARGET` archives the cluster"};
  }
  if (!catalog.has_archive()) {
    warnings.emplace_back(
        "the catalog has no archive, which `sextant cluster restore` needs: run `sextant backup "
        "start` without --database");
  } else if (ArchivedVersion(state.machines()) == 0) {
    warnings.push_back(Text("the catalog is not being archived to ", catalog.archive().to()));
  }
  return warnings;
}

}  // namespace sextant::fleet

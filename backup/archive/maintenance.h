// Maintenance: what an archive needs next, and what it needs no more. Core.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "backup/archive/catalog.h"

namespace sextant::backup {

enum class MaintenanceTask { kNone, kTakeSnapshot, kVerifySnapshot };

// `reach`: everything through it is archived. A snapshot is due when there is none from which the
// log leads there, when the newest is damaged or old, or when so much log has come since that a
// restore takes much longer for it. Age and log count only once the newest is verified: until then
// each further snapshot would be a full copy that can never be deleted.
MaintenanceTask NextMaintenanceTask(const ArchiveCatalog& catalog, Lsn reach, int64_t now_us,
                                    absl::Duration keep);

// How much of the time since the commit `since` may not have passed, because it lies in gaps of the
// writer's clock. It does not count towards the age of anything.
int64_t UnwitnessedUs(const ArchiveCatalog& catalog, Lsn since);

// The snapshots of use to moments since `horizon_us`, the oldest first. All of them, where nothing
// verified is that old.
std::vector<const Snapshot*> Kept(const ArchiveCatalog& catalog, int64_t horizon_us);

// The names of what can go, in an order that can be cut off anywhere: at each step what is left is
// what it says it is. `referenced`: pages that indexes of Kept() name; nullopt: not known, and no
// pages go. What a writer of an epoch above `own` put there is its own business. Not while a
// snapshot is taken.
std::vector<std::string> Needless(const ArchiveCatalog& catalog, int64_t horizon_us,
                                  VolumeEpoch own,
                                  const std::optional<std::set<std::string>>& referenced);

}  // namespace sextant::backup

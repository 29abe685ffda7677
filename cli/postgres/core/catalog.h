// Catalog: what a volume knows about one PostgreSQL server, apart from its WAL and files. Core.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "cli/postgres/core/wal.h"

namespace sextant::postgres {

// A complete base backup. The WAL through its end is stored.
struct BaseBackup {
  uint64_t id = 0;
  Timeline timeline = 0;
  WalLsn start = 0, end = 0;
  uint64_t wal_position = 0;  // of the first record that it needs in the WAL's log
  absl::Time time;            // the earliest that it can be restored to
  uint64_t bytes = 0;         // before compression
  std::string settings;       // lines for a postgresql.conf, in case it contains none
  bool operator==(const BaseBackup&) const = default;
};

struct Catalog {
  struct Fork {
    Timeline parent = 0;
    WalLsn lsn = 0;
    bool operator==(const Fork&) const = default;
  };

  uint64_t system_id = 0;
  uint64_t major_version = 0;
  uint64_t segment_bytes = 0;
  // The setting sextant.restore_id of the only server that may be attached. It tells that server
  // from test copies and from promoted standbys of its predecessor, which can have its timeline.
  std::string restore_id;
  // Reserved by the latest restore. Servers on earlier timelines are fenced.
  Timeline restored_timeline = 0;
  std::map<Timeline, Fork> forks;
  uint64_t next_backup_id = 1;
  std::vector<BaseBackup> backups;  // oldest first
  bool operator==(const Catalog&) const = default;
};

std::string EncodeCatalog(const Catalog& catalog);
absl::StatusOr<Catalog> DecodeCatalog(std::string_view record);

History HistoryOf(const Catalog& catalog, Timeline timeline);
void AddHistory(const History& history, Catalog* catalog);
// A timeline that no attached or restored server has had.
Timeline UnusedTimeline(const Catalog& catalog);

// Whether replay from the backup leads to `lsn` at the end of that history.
bool LeadsTo(const BaseBackup& backup, const History& history, WalLsn lsn);
// The newest backup that does, or null.
const BaseBackup* NewestBackupFor(const Catalog& catalog, const History& history, WalLsn lsn);

struct BackupPolicy {
  uint64_t wal_bytes = 0;  // 0: the size of the last backup, and at least 1 GiB
  absl::Duration interval = absl::Hours(24);
  size_t keep = 2;
};
// `last` may be null. `lsn` is the end of the WAL.
bool IsBackupDue(const BackupPolicy& policy, const BaseBackup* last, uint64_t segment_bytes,
                 WalLsn lsn, absl::Time now);
// Also forgets the backups that the policy does not keep.
void AddBackup(const BackupPolicy& policy, BaseBackup backup, Catalog* catalog);

}  // namespace sextant::postgres

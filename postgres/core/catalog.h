// ServerCatalog: what a volume knows about one PostgreSQL server, apart from its WAL and files.
// Core.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "postgres/core/wal.h"

namespace sextant::postgres {

// A complete base backup. The WAL through its end is stored.
struct BaseBackup {
  uint64_t id = 0;
  Timeline timeline = 0;
  WalLsn start = 0, end = 0;
  uint64_t wal_position = 0;  // of the first record that it needs in the WAL's log
  absl::Time time;            // the earliest that it can be restored to
  uint64_t bytes = 0;         // of its archive, before compression
  std::string settings;       // lines for a postgresql.conf, in case it contains none
  bool is_checked = false;    // the WAL after it was decoded as it came, which 0.4.0 did not do
  bool operator==(const BaseBackup&) const = default;
};

struct Fork {
  Timeline parent = 0;
  WalLsn lsn = 0;
  bool operator==(const Fork&) const = default;
};

// WAL without a gap, on any number of timelines, and the base backups from which it is replayed.
struct Generation {
  uint64_t system_id = 0;
  uint64_t major_version = 0;
  uint64_t segment_bytes = 0;
  std::map<Timeline, Fork> forks;
  std::vector<BaseBackup> backups;               // oldest first
  uint64_t wal_start = 0, wal_end = UINT64_MAX;  // its positions in the WAL's log
  bool operator==(const Generation&) const = default;
};

struct ServerCatalog {
  std::vector<Generation> generations = {{}};  // oldest first, and never empty
  // The setting sextant.restore_id of the last restored server. Until its WAL is stored, only the
  // setting tells it from test copies and promoted standbys, which can have the same history.
  std::string restore_id;
  // Reserved by the latest restore. Its fork is the restore's target. Earlier timelines are fenced.
  Timeline restored_timeline = 0;
  // Servers on this timeline and on earlier ones are fenced, until a later one's WAL is stored.
  Timeline fenced_timeline = 0;
  uint64_t next_backup_id = 1;

  Generation& current() { return generations.back(); }
  const Generation& current() const { return generations.back(); }
  bool operator==(const ServerCatalog&) const = default;
};

std::string EncodeCatalog(const ServerCatalog& catalog);
absl::StatusOr<ServerCatalog> DecodeCatalog(std::string_view record);

History HistoryOf(const Generation& generation, Timeline timeline);
void AddHistory(const History& history, Generation* generation);
// A timeline that no attached or restored server has had.
Timeline UnusedTimeline(const ServerCatalog& catalog);
// Ends the current generation before a position of the WAL's log, and begins one without backups.
void BeginGeneration(Generation next, uint64_t position, ServerCatalog* catalog);

// What a restore changes in the catalog.
struct RestoreFence {
  std::string restore_id;
  Timeline timeline = 0;
  Fork target;  // its parent is 0 while the target is unknown
};
void ApplyFence(const RestoreFence& fence, ServerCatalog* catalog);
// A full volume takes no record, but it takes a cursor with such a name.
std::string FenceName(const RestoreFence& fence);
std::optional<RestoreFence> ParseFenceName(std::string_view name);

// Whether replay from the backup leads to `lsn` at the end of that history.
bool LeadsTo(const BaseBackup& backup, const History& history, WalLsn lsn);
// The newest backup that does, and that was complete at `time`. Null if there is none.
const BaseBackup* NewestBackupFor(const Generation& generation, const History& history, WalLsn lsn,
                                  absl::Time time = absl::InfiniteFuture());

struct BackupPolicy {
  uint64_t wal_bytes = 0;  // 0: the size of the last backup, and at least 1 GiB
  absl::Duration interval = absl::Hours(24);
  size_t keep_count = 2;
  absl::Duration keep_period = absl::Hours(24);  // zero: only the count decides
  bool operator==(const BackupPolicy&) const = default;
};
std::string EncodePolicy(const BackupPolicy& policy);
absl::StatusOr<BackupPolicy> DecodePolicy(std::string_view record);

// The flags that an `attach` was given.
struct PolicyFlags {
  std::optional<uint64_t> wal_bytes = {};
  std::optional<absl::Duration> interval = {};
  std::optional<size_t> keep_count = {};
  std::optional<absl::Duration> keep_period = {};
};
// What the flags omit stays as it is stored. Release 0.8.0 has stored no policy, so the backups
// that it has kept then tell the period.
BackupPolicy PolicyOf(const PolicyFlags& flags, const std::optional<BackupPolicy>& stored,
                      const ServerCatalog& catalog);

// `last` may be null. `lsn` is the end of the WAL.
bool IsBackupDue(const BackupPolicy& policy, const BaseBackup* last, uint64_t segment_bytes,
                 WalLsn lsn, absl::Time now);
// The position in the WAL's log from which the policy keeps backups. `history` is the server's.
uint64_t FirstKeptPosition(const BackupPolicy& policy, const ServerCatalog& catalog,
                           const History& history, absl::Time now);
// Forgets the backups that need WAL before that position, and generations that are left empty.
void ForgetBefore(uint64_t position, ServerCatalog* catalog);

}  // namespace sextant::postgres

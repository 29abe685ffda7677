// The configuration files of a restored server. Core.
#pragma once

#include <string>
#include <string_view>

#include "cli/postgres/core/wal.h"

namespace sextant::postgres {

// In the data folder. It holds the WAL and the settings of the recovery, which deletes it.
inline constexpr char kRecoveryFolder[] = "sextant_recovery";
inline constexpr char kRecoverySettingsFile[] = "recovery.conf";
// Read-only until the recovery ends. A replay of CREATE TABLESPACE then fails. Otherwise it would
// link to the files of the original server, and write to them.
inline constexpr char kTablespaceLinks[] = "pg_tblspc";

// Stored with a base backup, for servers whose configuration lies outside the data folder.
inline constexpr const char* kStoredSettings[] = {
    "port",      "max_connections", "max_locks_per_transaction", "max_prepared_transactions",
    "wal_level", "max_wal_senders", "max_replication_slots",     "max_worker_processes",
    "timezone",  "datestyle",       "track_commit_timestamp"};

// Debian's defaults, likewise.
inline constexpr char kDefaultHba[] =
    "local all         all              peer\n"
    "local replication all              peer\n"
    "host  all         all 127.0.0.1/32 scram-sha-256\n"
    "host  all         all ::1/128      scram-sha-256\n"
    "host  replication all 127.0.0.1/32 scram-sha-256\n"
    "host  replication all ::1/128      scram-sha-256\n";

std::string SettingLine(std::string_view name, std::string_view value);

// Replays all WAL of the recovery folder, whatever targets the server's own files name.
std::string RecoverySettings(Timeline timeline);

struct RestoredRole {
  std::string restore_id;
  std::string standby;  // empty: commits wait for none
  bool is_copy = false;
};
// The new content of postgresql.auto.conf.
std::string AutoSettings(std::string_view before, const RestoredRole& role);
// The new content of postgresql.conf, which must not point to the old server's data.
std::string MainSettings(std::string_view before);

}  // namespace sextant::postgres

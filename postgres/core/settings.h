// The configuration files of a restored server. Core.
#pragma once

#include <string>
#include <string_view>

#include "postgres/core/wal.h"

namespace sextant::postgres {

// In the data folder. It holds the WAL and the settings of the recovery, which deletes it.
inline constexpr char kRecoveryFolder[] = "sextant_recovery";
inline constexpr char kRecoverySettingsFile[] = "recovery.conf";
inline constexpr char kRecoveryListFile[] = "files";  // the names of the WAL files, one a line
// Read-only until the recovery ends. A replay of CREATE TABLESPACE then fails. Otherwise it would
// link to the files of the original server, and write to them.
inline constexpr char kTablespaceLinks[] = "pg_tblspc";

// Stored after a base backup if they lie outside the data folder, and the server shows them.
inline constexpr const char* kConfigurationFiles[] = {"postgresql.conf", "pg_hba.conf",
                                                      "pg_ident.conf"};
// Stored in the catalog, in case the server does not. A replication connection can read these.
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

// Replays all listed WAL, whatever targets the server's own files name, and fails without a file.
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

// See configuration.h.
#include "postgres/configuration.h"

#include <memory>

#include "common/base/status.h"
#include "common/base/text.h"
#include "postgres/core/settings.h"

namespace sextant::postgres {
namespace {

constexpr char kIsAnyFileOutside[] =
    "SELECT bool_or(NOT starts_with(path, current_setting('data_directory') || '/')) FROM "
    "(SELECT sourcefile FROM pg_file_settings UNION SELECT current_setting('hba_file') "
    "UNION SELECT current_setting('ident_file')) AS files(path)";
// All included files, and settings that no loaded module defines. A change that waits for a restart
// counts as an error there.
constexpr char kSettingsInFiles[] =
    "SELECT name, setting FROM pg_file_settings WHERE sourcefile NOT LIKE '%/postgresql.auto.conf' "
    "AND (error IS NULL OR name IN (SELECT name FROM pg_settings WHERE pending_restart)) "
    "ORDER BY seqno";
// Any role can read these. They lack such settings as shared_preload_libraries.
constexpr char kVisibleSettings[] =
    "SELECT name, setting FROM pg_settings WHERE source = 'configuration file'";

absl::Status ReadSettings(Connection* connection, const char* query, Configuration* configuration) {
  ASSIGN_OR_RETURN(const Connection::Rows rows, connection->Select(query));
  std::string lines;
  for (const auto& row : rows) {
    if (row[0] != "hba_file" && row[0] != "ident_file") lines += SettingLine(row[0], row[1]);
  }
  configuration->files["postgresql.conf"] = lines;
  return absl::OkStatus();
}

absl::Status ReadFiles(Connection* connection, bool is_in_backup, Configuration* configuration) {
  const absl::StatusOr<std::string> is_outside = connection->Value(kIsAnyFileOutside);
  if (is_outside.ok() ? *is_outside == "f" : is_in_backup) return absl::OkStatus();
  if (!is_outside.ok()) {
    RETURN_IF_ERROR(ReadSettings(connection, kVisibleSettings, configuration));
    return is_outside.status();
  }
  const auto read = [&](const char* name, const char* setting) -> absl::Status {
    ASSIGN_OR_RETURN(
        configuration->files[name],
        connection->Value(Text("SELECT pg_read_file(current_setting('", setting, "'))")));
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(ReadSettings(connection, kSettingsInFiles, configuration));
  RETURN_IF_ERROR(read("pg_hba.conf", "hba_file"));
  return read("pg_ident.conf", "ident_file");
}

}  // namespace

Configuration ReadConfiguration(const ServerAddress& address, bool is_in_backup,
                                const std::atomic<bool>* stop) {
  Configuration configuration;
  const absl::StatusOr<std::unique_ptr<Connection>> connection =
      Connection::Open(address, Connection::Protocol::kSql, "sextant postgres attach", stop);
  if (connection.ok()) {
    configuration.missing = ReadFiles(connection->get(), is_in_backup, &configuration);
  } else if (!is_in_backup) {
    configuration.missing = connection.status();
  }
  return configuration;
}

}  // namespace sextant::postgres

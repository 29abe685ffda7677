// See base_backup.h. BASE_BACKUP answers with its start, the tablespaces, a stream, and its end.
#include "postgres/base_backup.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>

#include "absl/strings/numbers.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "postgres/core/settings.h"
#include "postgres/core/tar_reader.h"
#include "postgres/store.h"

namespace sextant::postgres {
namespace {

absl::Status RefuseTablespaces(const Connection::Rows& tablespaces) {
  for (const auto& tablespace : tablespaces) {
    if (tablespace[0].empty()) continue;  // the data folder
    return absl::UnimplementedError(
        Text("tablespaces are not supported, and the server has one in ", tablespace[1], " (OID ",
             tablespace[0], "). Move its contents to pg_default, and drop it"));
  }
  return absl::OkStatus();
}

struct ConfigurationCounter final : TarReader::Sink {
  absl::Status AddFolder(const std::string& /*path*/) override { return absl::OkStatus(); }
  absl::Status AddFile(const std::string& path) override {
    files += std::ranges::count(kConfigurationFiles, path);
    return absl::OkStatus();
  }
  absl::Status AppendToFile(std::string_view /*bytes*/) override { return absl::OkStatus(); }
  size_t files = 0;
};

// Returns the size of the archive.
absl::StatusOr<uint64_t> CopyArchive(Connection* connection, TarReader* tar,
                                     client::RecordWriter* writer,
                                     const std::function<void(uint64_t)>& progress) {
  uint64_t copied = 0;
  std::string pending;
  for (bool has_ended = false; !has_ended;) {
    ASSIGN_OR_RETURN(const std::optional<std::string_view> message, connection->AwaitMessage());
    has_ended = !message.has_value();
    if (message.has_value() && message->starts_with('d')) pending += message->substr(1);
    while (pending.size() >= (has_ended ? 1 : kBackupChunkBytes)) {
      const std::string_view chunk = std::string_view(pending).substr(0, kBackupChunkBytes);
      RETURN_IF_ERROR(tar->Read(chunk));
      RETURN_IF_ERROR(Store::AppendToBackup(chunk, writer));
      copied += chunk.size();
      pending.erase(0, chunk.size());
      progress(copied);
    }
  }
  return copied;
}

}  // namespace

absl::StatusOr<CopiedBackup> CopyBaseBackup(Connection* connection, client::RecordWriter* writer,
                                            const std::function<void(uint64_t)>& progress) {
  BaseBackup backup;
  for (const char* const name : kStoredSettings) {
    ASSIGN_OR_RETURN(const std::string value, connection->Show(name));
    if (!value.empty()) backup.settings += SettingLine(name, value);
  }
  RETURN_IF_ERROR(connection->Send("BASE_BACKUP (LABEL 'sextant', CHECKPOINT 'fast', WAIT 0)"));
  ASSIGN_OR_RETURN(const Connection::Rows start, connection->NextResult(2));
  ASSIGN_OR_RETURN(backup.start, ParseLsn(start[0][0]));
  if (!absl::SimpleAtoi(start[0][1], &backup.timeline)) {
    return absl::DataLossError("PostgreSQL did not name the timeline of the base backup");
  }
  ASSIGN_OR_RETURN(const Connection::Rows tablespaces, connection->NextResult(2));
  RETURN_IF_ERROR(RefuseTablespaces(tablespaces));
  RETURN_IF_ERROR(connection->NextResult().status());
  ConfigurationCounter counter;
  TarReader tar(&counter);
  ASSIGN_OR_RETURN(backup.bytes, CopyArchive(connection, &tar, writer, progress));
  ASSIGN_OR_RETURN(const Connection::Rows end, connection->NextResult(1));
  ASSIGN_OR_RETURN(backup.end, ParseLsn(end[0][0]));
  RETURN_IF_ERROR(connection->Finish());  // reports damaged pages
  RETURN_IF_ERROR(tar.Finish());
  return CopiedBackup{backup, counter.files == std::size(kConfigurationFiles)};
}

}  // namespace sextant::postgres

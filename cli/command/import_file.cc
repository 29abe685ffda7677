// See import_file.h.
#include "cli/command/import_file.h"

#include <filesystem>

#include "absl/strings/str_replace.h"
#include "backup/files/sparse_file.h"
#include "backup/files/sqlite_file.h"
#include "backup/files/volume_import.h"
#include "cli/command/copy_steps.h"
#include "cli/command/engine_option.h"
#include "cli/command/user_command.h"
#include "common/auth/user_table.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "sql/sqlite/sqlite_query.h"
#include "status/progress_meter.h"

namespace sextant::cli {
namespace {

// The file is opened as immutable, because one in WAL mode would otherwise get files beside it.
bool HasLoginLimits(const std::string& path) {
  const std::string escaped = absl::StrReplaceAll(std::filesystem::absolute(path).string(),
                                                  {{"%", "%25"}, {"?", "%3f"}, {"#", "%23"}});
  sql::SqliteDatabase database;
  return sql::OpenSqlite(Text("file://", escaped, "?immutable=1"),
                         SQLITE_OPEN_READONLY | SQLITE_OPEN_URI, &database) == SQLITE_OK &&
         sql::SqliteQuery(database.get(), Text("SELECT 1 FROM ", auth::kUserTable,
                                               " WHERE expires NOTNULL OR target NOTNULL"))
             .Next();
}

}  // namespace

absl::StatusOr<backup::CopiedDatabase> ImportAnyFile(const GlobalOptions& options,
                                                     const std::string& writer,
                                                     const std::string& path, uint32_t page_bytes) {
  ProgressMeter meter(0);
  if (!backup::SparseFile::IsSparseFile(path)) {
    ASSIGN_OR_RETURN(const backup::SqliteFile file, backup::SqliteFile::Open(path, page_bytes));
    if (HasLoginLimits(path)) RETURN_IF_ERROR(PrepareNodesForLoginLimits(options));
    return backup::ImportVolume(writer, file, WithCopyStep(meter.ForBytes()));
  }
  ASSIGN_OR_RETURN(const backup::SparseFile file, backup::SparseFile::Open(path, meter.ForBytes()));
  if (file.is_raw()) RETURN_IF_ERROR(PrepareNodesForRaw(options));
  return backup::ImportVolume(writer, file, WithCopyStep(meter.ForBytes()));
}

}  // namespace sextant::cli

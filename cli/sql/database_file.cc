// .backup and .restore: the whole database to an SQLite file, and such a file into the database.
#include "backup/files/plain_collations.h"
#include "cli/sql/dot_commands.h"
#include "cli/sql/dump_writer.h"
#include "cli/sql/local_database.h"
#include "cli/sql/shell.h"
#include "cli/sql/value_text.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/atomic_file.h"

namespace sextant::cli {
namespace {

// What a dump leaves out, and programs that keep their schema's version there need.
absl::Status CopySettings(const DumpWriter::Query& query, const DumpWriter::Write& write) {
  for (const char* setting : {"user_version", "application_id"}) {
    RETURN_IF_ERROR(query(Text("PRAGMA ", setting), {}, [&](const v1::Row& row) {
      write(Text("PRAGMA ", setting, "=", PlainText(row.values(0))));
    }));
  }
  return absl::OkStatus();
}

absl::Status Copy(Shell* shell, const DumpWriter::Query& query, const DumpWriter::Write& write) {
  RETURN_IF_ERROR(CopySettings(query, write));
  const auto warn = [shell](const std::string& line) { shell->Warn(line); };
  return DumpWriter(query, write, {.keeps_rowids = true, .warn = warn}).WriteDatabase({});
}

absl::Status LoadFile(Shell* shell, const std::string& file) {
  StatementRunner& runner = shell->runner();
  ASSIGN_OR_RETURN(LocalDatabase database, LocalDatabase::Open(file, LocalDatabase::Access::kRead));
  const uint64_t errors = runner.counters().errors;
  const auto is_well = [&] { return runner.counters().errors == errors && !runner.is_stopped(); };
  const auto write = [&](const std::string& sql) {
    if (!is_well()) return;
    shell->QueueStatement(sql.starts_with("CREATE") ? backup::WithOriginalCollations(sql) : sql,
                          file);
  };
  write("BEGIN EXCLUSIVE");
  const absl::Status status = Copy(shell, std::bind_front(&LocalDatabase::Query, &database), write);
  runner.Flush();
  const bool commits = status.ok() && is_well();
  if (commits) write("COMMIT");
  runner.Flush();
  if (runner.in_transaction()) runner.Query("ROLLBACK").IgnoreError();
  if (status.ok() && is_well()) return status;
  if (commits && absl::IsDeadlineExceeded(runner.worst())) {
    return absl::DeadlineExceededError(
        Text(file, ": may have been loaded; check before you load it again"));
  }
  return absl::AbortedError(
      Text(file, ": not loaded", status.ok() ? "" : ": ", View(status.message())));
}

}  // namespace

absl::Status BackUp(Shell* shell, const std::string& path) {
  ASSIGN_OR_RETURN(file::AtomicFile file, file::AtomicFile::Create(path, file::Existing::kReplace));
  {
    ASSIGN_OR_RETURN(LocalDatabase database,
                     LocalDatabase::Open(file.partial().path(), LocalDatabase::Access::kCreate));
    absl::Status status;
    const auto write = [&](const std::string& sql) {
      if (status.ok()) status = database.Run(sql);
    };
    write("PRAGMA journal_mode=OFF");  // an incomplete file is deleted
    write("BEGIN");
    RETURN_IF_ERROR(AtOneReadPoint(
        shell, [&](const DumpWriter::Query& query) { return Copy(shell, query, write); }));
    write("COMMIT");
    RETURN_IF_ERROR(status);
  }
  return file.Commit();
}

// A table may come before the one that it refers to, so foreign keys are off meanwhile.
absl::Status Restore(Shell* shell, const std::string& file) {
  StatementRunner& runner = shell->runner();
  if (runner.in_transaction()) {
    return absl::FailedPreconditionError("a transaction is open: COMMIT or ROLLBACK it first");
  }
  bool checks_keys = false;
  const auto ask = [&](const char* pragma) {
    return runner.Query(pragma, {},
                        [&](const v1::Row& row) { checks_keys = row.values(0).integer() != 0; });
  };
  RETURN_IF_ERROR(ask("PRAGMA foreign_keys"));
  if (checks_keys) RETURN_IF_ERROR(ask("PRAGMA foreign_keys=OFF"));
  absl::Status status = LoadFile(shell, file);
  if (checks_keys) status.Update(ask("PRAGMA foreign_keys=ON"));
  return status;
}

}  // namespace sextant::cli

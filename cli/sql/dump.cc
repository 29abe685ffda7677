// .dump: the database as SQL that makes it again, all of it at one read point.
#include <map>
#include <utility>

#include "absl/strings/match.h"
#include "cli/sql/dot_commands.h"
#include "cli/sql/dump_writer.h"
#include "cli/sql/shell.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::cli {
namespace {

bool IsOfStatistics(const std::string& sql) {
  return sql == "ANALYZE sqlite_schema" || absl::StartsWith(sql, "INSERT INTO sqlite_stat");
}

}  // namespace

absl::Status AtOneReadPoint(
    Shell* shell, const std::function<absl::Status(const DumpWriter::Query& query)>& read) {
  StatementRunner& runner = shell->runner();
  const bool owns_transaction = !runner.in_transaction();
  if (owns_transaction) RETURN_IF_ERROR(runner.Query("BEGIN READ ONLY"));
  const absl::Status status = read(std::bind_front(&StatementRunner::Query, &runner));
  if (owns_transaction && runner.in_transaction()) runner.Query("ROLLBACK").IgnoreError();
  return status;
}

absl::Status DumpDatabase(Shell* shell, const Words& words) {
  DumpWriter::Options options{.warn = [shell](const std::string& line) { shell->Warn(line); }};
  bool has_data_alone = false;
  bool has_system_tables = true;
  const std::map<std::string, std::pair<bool*, bool>> flags = {
      {"-data-only", {&has_data_alone, true}},
      {"-newlines", {&options.keeps_newlines, true}},
      {"-nosys", {&has_system_tables, false}},
      {"-preserve-rowids", {&options.keeps_rowids, true}}};
  std::vector<std::string> patterns;
  for (size_t i = 1; i < words.size(); ++i) {
    if (words[i].substr(0, 1) != "-") {
      patterns.push_back(words[i]);
      continue;
    }
    const auto flag = flags.find(words[i].substr(words[i].substr(0, 2) == "--" ? 1 : 0));
    if (flag == flags.end()) {
      return absl::InvalidArgumentError(
          Text("there is no option ", words[i],
               ": the options are --data-only, --newlines, --nosys and --preserve-rowids"));
    }
    *flag->second.first = flag->second.second;
  }
  std::ostream& out = shell->out();
  const auto write = [&](const std::string& sql) {
    if (!has_system_tables && IsOfStatistics(sql)) return;
    if (!has_data_alone || absl::StartsWith(sql, "INSERT INTO ")) out << sql << ";\n";
  };
  return AtOneReadPoint(shell, [&](const DumpWriter::Query& query) {
    if (!has_data_alone) out << "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n";
    const absl::Status status = DumpWriter(query, write, options).WriteDatabase(patterns);
    // Half a dump must not be taken for a whole one.
    if (!has_data_alone) out << (status.ok() ? "COMMIT;" : kEndOfFailedDump) << "\n";
    return status;
  });
}

}  // namespace sextant::cli

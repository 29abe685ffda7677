// See virtual_table_loader.h.
#include "cli/sql/virtual_table_loader.h"

#include <algorithm>
#include <iterator>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "cli/sql/dump_writer.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::cli {
namespace {

bool IsSchemaWrite(const std::string& sql) {
  return (sql.starts_with("INSERT INTO sqlite_schema(") ||
          sql.starts_with("INSERT INTO sqlite_master(")) &&
         sql.find("'CREATE VIRTUAL TABLE ") != std::string::npos;
}

bool IsPragma(const std::string& sql, const char* value) {
  static const std::string start = "PRAGMA writable_schema=";
  return absl::StartsWithIgnoreCase(sql, start) &&
         absl::EqualsIgnoreCase(absl::StripSuffix(sql.substr(start.size()), ";"), value);
}

// The table that a statement of a dump makes or fills, without its quotes; empty: another one.
std::string TableOf(std::string_view sql) {
  const std::string_view starts[] = {"CREATE TABLE IF NOT EXISTS ", "INSERT INTO "};
  const auto* const start = std::find_if(std::begin(starts), std::end(starts),
                                         [&](std::string_view s) { return sql.starts_with(s); });
  if (start == std::end(starts)) return "";
  sql.remove_prefix(start->size());
  const char quote = sql.empty() ? '\0' : sql.front();
  const bool is_quoted = quote == '\'' || quote == '"';
  std::string name;
  for (size_t i = is_quoted ? 1 : 0; i < sql.size(); ++i) {
    if (is_quoted && sql[i] == quote && (i + 1 == sql.size() || sql[++i] != quote)) break;
    if (!is_quoted && !absl::ascii_isalnum(static_cast<unsigned char>(sql[i])) && sql[i] != '_') {
      break;
    }
    name += sql[i];
  }
  return name;
}

}  // namespace

void VirtualTableLoader::Flush() {
  if (held_ != nullptr) std::exchange(held_, nullptr)();
}

absl::Status VirtualTableLoader::Feed(const std::string& statement, const Write& write) {
  if (!database_.has_value() && IsPragma(statement, "ON")) {
    Flush();
    // Refused by a server, as it should be, unless a virtual table follows.
    held_ = [write, statement] { write(statement); };
    return absl::OkStatus();
  }
  if (IsSchemaWrite(statement)) {
    held_ = nullptr;
    return BeginTable(statement);
  }
  Flush();
  if (!database_.has_value()) return write(statement), absl::OkStatus();
  if (IsPragma(statement, "OFF")) return Finish(write);
  ASSIGN_OR_RETURN(const bool is_for_shadow, IsForShadowTable(statement));
  if (is_for_shadow) return database_->Run(statement);
  write(statement);
  return absl::OkStatus();
}

absl::Status VirtualTableLoader::BeginTable(const std::string& statement) {
  if (!database_.has_value()) {
    ASSIGN_OR_RETURN(database_, LocalDatabase::Open("", LocalDatabase::Access::kCreate));
  }
  RETURN_IF_ERROR(database_->Run("PRAGMA writable_schema=ON"));
  RETURN_IF_ERROR(database_->Run(statement));
  return database_->Run("PRAGMA writable_schema=RESET");  // reads the schema anew
}

absl::StatusOr<bool> VirtualTableLoader::IsForShadowTable(const std::string& statement) {
  const std::string table = TableOf(statement);
  if (table.empty() || shadows_.count(table) > 0) return !table.empty();
  if (!absl::StartsWith(statement, "CREATE")) return false;
  // SQLite knows by the name whose it is, once there is such a table.
  if (!database_->Run(statement).ok()) return false;
  RETURN_IF_ERROR(database_->Query("SELECT 1 FROM pragma_table_list(?1) WHERE type = 'shadow'",
                                   {table}, [&](const v1::Row&) { shadows_.insert(table); }));
  return shadows_.count(table) > 0;
}

absl::Status VirtualTableLoader::Finish(const Write& write) {
  LocalDatabase database = *std::move(database_);
  database_.reset();
  shadows_.clear();
  DumpWriter writer(std::bind_front(&LocalDatabase::Query, &database), write, {});
  ASSIGN_OR_RETURN(const std::vector<std::string> empty, writer.WriteVirtualTables());
  if (empty.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      Text(absl::StrJoin(empty, ", "),
           ": cannot be filled. An FTS table without content holds an index and no text: load "
           "the dump with --no-bail, which creates it empty, and insert its texts again"));
}

}  // namespace sextant::cli

// See raw_rules.h.
#include "compute-node/sql/guards/raw_rules.h"

#include <sqlite3.h>

#include <algorithm>
#include <initializer_list>

#include "common/auth/user_table.h"
#include "common/base/byte_size.h"
#include "common/base/text.h"
#include "common/raw/layout.h"
#include "sql/request/database_settings.h"
#include "sql/text/lexer.h"

namespace sextant::sql {
namespace {

bool IsOneOfNames(const char* name, std::initializer_list<const char*> names) {
  return name != nullptr && std::ranges::any_of(names, [name](const char* each) {
           return sqlite3_stricmp(name, each) == 0;
         });
}

// SchemaGuard keeps clients from using the names that pass here.
bool CreatesForeignObject(int action, const char* name) {
  switch (action) {
    case SQLITE_CREATE_TABLE:
      return !IsOneOfNames(name, {auth::kUserTable, kSettingsTable});
    case SQLITE_CREATE_INDEX:  // that of a primary key comes with its table
      return !std::string_view(name).starts_with("sqlite_autoindex_");
    case SQLITE_CREATE_VIEW:
      return !IsOneOfNames(name, {kNewVersionView});
    default:
      return action == SQLITE_CREATE_TRIGGER || action == SQLITE_CREATE_VTABLE;
  }
}

bool IsWritingPragma(const char* name, const char* value) {
  return IsOneOfNames(name, {"incremental_vacuum"}) ||
         (value != nullptr && IsOneOfNames(name, {"application_id", "auto_vacuum", "schema_version",
                                                  "default_cache_size", "user_version"}));
}

std::string RawVolumeCannot(std::string_view what) {
  return Text("this database is a raw volume, in which SQL cannot ", what,
              ": use another database, which `sextant database create` makes");
}

}  // namespace

std::string RawVolumeRefusal(int action, const char* first, const char* second,
                             const char* database, std::string_view sql) {
  // The authorizer sees a VACUUM only when that attaches its copy.
  if (action == SQLITE_ATTACH) {
    return Lexer(sql).Take("VACUUM") ? RawVolumeCannot("run VACUUM") : "";
  }
  if (database != nullptr && !IsOneOfNames(database, {"main"})) return "";
  if (action == SQLITE_PRAGMA && IsWritingPragma(first, second)) {
    return RawVolumeCannot(Text("write with PRAGMA ", first));
  }
  return CreatesForeignObject(action, first) ? RawVolumeCannot(Text("create ", first)) : "";
}

PageNo EndOfSqlPages(std::string_view page_one, uint64_t volume_pages) {
  if (!raw::IsRawHeader(page_one)) return PageNo(volume_pages);
  return PageNo(std::min<uint64_t>(volume_pages, raw::kSystemBytes / page_one.size()));
}

absl::Status CheckKeepsRawLayout(std::string_view before, std::string_view after, uint64_t pages) {
  if (!raw::IsRawHeader(before)) return absl::OkStatus();
  if (!raw::IsRawHeader(after))
    return absl::InvalidArgumentError(RawVolumeCannot("remove that mark"));
  if (pages * before.size() <= raw::kSystemBytes) return absl::OkStatus();
  return absl::InvalidArgumentError(
      Text("this database is a raw volume, whose users and settings may take ",
           FormatByteSize(raw::kSystemBytes), ": remove some users"));
}

absl::Status CheckIsNotRaw(std::string_view page_one, std::string_view what) {
  if (!raw::IsRawHeader(page_one)) return absl::OkStatus();
  return absl::InvalidArgumentError(RawVolumeCannot(what));
}

}  // namespace sextant::sql

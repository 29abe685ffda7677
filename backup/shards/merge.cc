// See merge.h.
#include "backup/shards/merge.h"

#include <sqlite3.h>

#include <algorithm>
#include <utility>

#include "backup/files/sqlite_file.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "sql/schema/sql_reader.h"
#include "sql/shard/guard.h"
#include "sql/shard/slot.h"
#include "sql/sqlite/describe_table.h"
#include "sql/sqlite/newer_functions.h"
#include "sql/sqlite/sqlite_query.h"

namespace sextant::backup {
namespace {

// A file that nobody else uses, with triggers off: its rows have had their effects.
class MergeFile {
 public:
  absl::Status Open(const std::string& path, int flags) {
    const int code = sql::OpenSqlite(path, flags, &db_, "unix");
    if (code != SQLITE_OK) return absl::UnavailableError(Text(path, ": ", sqlite3_errstr(code)));
    sql::DefineNewerFunctions(db_.get());
    guard_.Install(db_.get());
    sqlite3_db_config(db_.get(), SQLITE_DBCONFIG_ENABLE_TRIGGER, 0, nullptr);
    return absl::OkStatus();
  }

  absl::StatusOr<std::vector<sql::Row>> Query(const std::string& text) {
    std::vector<sql::Row> rows;
    if (sql::SqliteQuery(db_.get(), text).Finish(&rows) != SQLITE_OK) return Failure();
    return rows;
  }
  absl::StatusOr<std::vector<sql::ColumnDescription>> ColumnsOf(const std::string& table) {
    std::vector<sql::ColumnDescription> columns;
    if (sql::DescribeColumns(db_.get(), "main", table, &columns) != SQLITE_OK) return Failure();
    return columns;
  }
  absl::Status Execute(const std::string& text) { return Query(text).status(); }

  absl::StatusOr<shard::ShardMap> ReadMap() {
    ASSIGN_OR_RETURN(const std::vector<sql::Row> rows, Query(shard::kSelectMap));
    return shard::ParseMap(rows);
  }

 private:
  absl::Status Failure() const {
    return absl::InternalError(Text("cannot merge the shards: ", sqlite3_errmsg(db_.get())));
  }

  shard::Guard guard_;
  sql::SqliteDatabase db_;
};

std::string SqlName(const std::string& name) { return schema::Quoted(name, '"'); }

absl::StatusOr<CopiedDatabase> WriteShard(const PageSource& shard, const file::AtomicFile& file,
                                          const Progress& progress) {
  bool is_first = true;
  return ScanPages(shard, progress, [&](std::string_view pages) {
    if (!std::exchange(is_first, false)) return file.Append(pages);
    // At a cut, a prepare that a shard shows is undecided, and counts as rolled back.
    constexpr size_t kPrepareOffset = 72, kPrepareBytes = 20;
    return file.Append(
        std::string(pages).replace(kPrepareOffset, kPrepareBytes, kPrepareBytes, '\0'));
  });
}

absl::Status AddRows(MergeFile* db, const shard::ShardMap& map, const shard::ShardInfo& owner) {
  for (const auto& [table, key] : map.keys) {
    ASSIGN_OR_RETURN(const auto described, db->ColumnsOf(table));
    std::string columns;
    for (const sql::ColumnDescription& column : described) {
      if (column.is_plain()) columns += Text(columns.empty() ? "" : ", ", SqlName(column.name));
    }
    RETURN_IF_ERROR(db->Execute(Text("INSERT OR ABORT INTO main.", SqlName(table), "(", columns,
                                     ") SELECT ", columns, " FROM shard.", SqlName(table),
                                     " WHERE ", shard::OwnsSql(key, owner.slots))));
  }
  ASSIGN_OR_RETURN(const std::vector<sql::Row> sequences,
                   db->Query("SELECT 1 FROM main.sqlite_schema WHERE name = 'sqlite_sequence'"));
  if (sequences.empty()) return absl::OkStatus();
  // No id is drawn again whose row was deleted.
  RETURN_IF_ERROR(
      db->Execute("INSERT INTO main.sqlite_sequence SELECT name, 0 FROM shard.sqlite_sequence "
                  "WHERE name NOT IN (SELECT name FROM main.sqlite_sequence)"));
  return db->Execute(
      "UPDATE main.sqlite_sequence AS own SET seq = other.seq FROM shard.sqlite_sequence AS other "
      "WHERE other.name = own.name AND other.seq > own.seq");
}

absl::Status AddShard(MergeFile* db, const shard::ShardMap& map, size_t number,
                      const PageSource& source, const std::string& path, const Progress& progress) {
  ASSIGN_OR_RETURN(const file::AtomicFile scratch,
                   file::AtomicFile::Create(path, file::Existing::kReplace));
  RETURN_IF_ERROR(WriteShard(source, scratch, progress).status());
  RETURN_IF_ERROR(
      db->Execute(Text("ATTACH ", schema::Quoted(scratch.partial().path(), '\''), " AS shard")));
  RETURN_IF_ERROR(AddRows(db, map, map.shards[number]));
  return db->Execute("DETACH shard");
}

}  // namespace

absl::StatusOr<CopiedDatabase> MergeShards(const std::vector<PageSource>& shards,
                                           const file::AtomicFile& file, const Progress& progress) {
  ASSIGN_OR_RETURN(CopiedDatabase merged, WriteShard(shards.front(), file, progress));
  const std::string& path = file.partial().path();
  MergeFile db;
  RETURN_IF_ERROR(db.Open(path, SQLITE_OPEN_READWRITE));
  // The file counts only once it is committed. Its rows have passed their checks.
  for (const char* setting : {"journal_mode = OFF", "synchronous = OFF", "foreign_keys = OFF",
                              "ignore_check_constraints = ON"}) {
    RETURN_IF_ERROR(db.Execute(Text("PRAGMA ", setting)));
  }
  ASSIGN_OR_RETURN(const shard::ShardMap map, db.ReadMap());
  if (map.shards.size() != shards.size()) {
    return absl::AbortedError("a shard was split just now: repeat the command");
  }
  for (const auto& [table, key] : map.keys) {
    RETURN_IF_ERROR(db.Execute(Text("DELETE FROM main.", SqlName(table), " WHERE NOT ",
                                    shard::OwnsSql(key, map.shards[0].slots))));
  }
  for (size_t number = 1; number < shards.size(); ++number) {
    RETURN_IF_ERROR(AddShard(&db, map, number, shards[number], path + ".shard", progress));
  }
  RETURN_IF_ERROR(db.Execute("DROP TABLE IF EXISTS main.sextant_shard_commits"));
  for (const std::string& text :
       shard::StoreMapSql({.version = map.version + 1, .keys = map.keys})) {
    RETURN_IF_ERROR(db.Execute(text));
  }
  ASSIGN_OR_RETURN(const std::vector<sql::Row> pages, db.Query("PRAGMA main.page_count"));
  merged.pages = static_cast<uint64_t>(std::get<int64_t>(pages[0][0]));
  return merged;
}

PageSource PagesOfMerged(const file::AtomicFile& file, const CopiedDatabase& merged) {
  return [path = file.partial().path(), merged](const TakePage& take) -> absl::StatusOr<Lsn> {
    ASSIGN_OR_RETURN(const SqliteFile pages, SqliteFile::Open(path, merged.page_bytes));
    for (uint64_t page = 0; page < pages.pages(); ++page) {
      ASSIGN_OR_RETURN(const std::string bytes,
                       page == 0 ? pages.FirstPage() : pages.Read(page, 1));
      if (!take(page, bytes)) break;
    }
    return merged.lsn;
  };
}

absl::Status CheckIsWholeDatabase(const std::string& path) {
  MergeFile db;
  RETURN_IF_ERROR(db.Open(path, SQLITE_OPEN_READONLY));
  // Most databases have no map, and a damaged one is copied as it is.
  const size_t shards = db.ReadMap().value_or(shard::ShardMap()).shards.size();
  if (shards == 1) return absl::OkStatus();
  return absl::FailedPreconditionError(Text("this volume is only one of the database's ", shards,
                                            " shards: a copy of one moment needs a running writer "
                                            "of each, which --endpoints must all name"));
}

}  // namespace sextant::backup

// See merge.h.
#include "backup/shards/merge.h"

#include <sqlite3.h>

#include <functional>
#include <optional>
#include <utility>

#include "backup/files/sqlite_file.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "sql/schema/sql_reader.h"
#include "sql/shard/guard.h"
#include "sql/shard/slot.h"
#include "sql/sqlite/describe_table.h"
#include "sql/sqlite/newer_functions.h"
#include "sql/sqlite/prepare_pointer.h"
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

  // The file counts only once it is committed. Its rows have passed their checks.
  absl::Status OpenToChange(const std::string& path) {
    RETURN_IF_ERROR(Open(path, SQLITE_OPEN_READWRITE));
    for (const char* setting : {"journal_mode = OFF", "synchronous = OFF", "foreign_keys = OFF",
                                "ignore_check_constraints = ON"}) {
      RETURN_IF_ERROR(Execute(Text("PRAGMA ", setting)));
    }
    return absl::OkStatus();
  }

  absl::StatusOr<std::vector<sql::Row>> Query(const std::string& text,
                                              const sql::Row& parameters = {}) {
    std::vector<sql::Row> rows;
    if (sql::SqliteQuery(db_.get(), text, parameters).Finish(&rows) != SQLITE_OK) return Failure();
    return rows;
  }
  absl::StatusOr<std::vector<sql::ColumnDescription>> ColumnsOf(const std::string& table) {
    std::vector<sql::ColumnDescription> columns;
    if (sql::DescribeColumns(db_.get(), "main", table, &columns) != SQLITE_OK) return Failure();
    return columns;
  }
  absl::StatusOr<std::string> OwnsSql(const std::string& table, const std::string& key,
                                      const shard::Slots& slots) {
    const char* collation = nullptr;
    if (sqlite3_table_column_metadata(db_.get(), "main", table.c_str(), key.c_str(), nullptr,
                                      &collation, nullptr, nullptr, nullptr) != SQLITE_OK) {
      return Failure();
    }
    return shard::OwnsSql(key, slots, shard::SlotCollation(collation));
  }
  absl::Status Execute(const std::string& text) { return Query(text).status(); }

  absl::StatusOr<shard::ShardMap> ReadMap() {
    ASSIGN_OR_RETURN(const std::vector<sql::Row> rows, Query(shard::kSelectMap));
    return shard::ParseMap(rows);
  }
  absl::Status StoreMap(const shard::ShardMap& map) {
    for (const std::string& text : shard::StoreMapSql(map)) RETURN_IF_ERROR(Execute(text));
    return absl::OkStatus();
  }

 private:
  absl::Status Failure() const {
    return absl::InternalError(
        Text("cannot change the file of a shard: ", sqlite3_errmsg(db_.get())));
  }

  shard::Guard guard_;
  sql::SqliteDatabase db_;
};

std::string SqlName(const std::string& name) { return schema::Quoted(name, '"'); }

absl::StatusOr<CopiedDatabase> WriteShard(const PageSource& shard, const file::AtomicFile& file,
                                          const Progress& progress) {
  ASSIGN_OR_RETURN(
      const CopiedDatabase copied,
      ScanPages(shard, progress, [&file](std::string_view pages) { return file.Append(pages); }));
  RETURN_IF_ERROR(ForgetPrepare(file.partial()));
  return copied;
}

absl::Status AddRows(MergeFile* db, const shard::ShardMap& map, const shard::ShardInfo& owner) {
  for (const auto& [table, key] : map.keys) {
    ASSIGN_OR_RETURN(const auto described, db->ColumnsOf(table));
    std::string columns;
    for (const sql::ColumnDescription& column : described) {
      if (column.is_plain()) columns += Text(columns.empty() ? "" : ", ", SqlName(column.name));
    }
    ASSIGN_OR_RETURN(const std::string owns, db->OwnsSql(table, key, owner.slots));
    RETURN_IF_ERROR(
        db->Execute(Text("INSERT OR ABORT INTO main.", SqlName(table), "(", columns, ") SELECT ",
                         columns, " FROM shard.", SqlName(table), " WHERE ", owns)));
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

absl::Status DeleteForeignRows(MergeFile* db, const shard::ShardMap& map, size_t number) {
  for (const auto& [table, key] : map.keys) {
    ASSIGN_OR_RETURN(const std::string owns, db->OwnsSql(table, key, map.shards[number].slots));
    RETURN_IF_ERROR(db->Execute(Text("DELETE FROM main.", SqlName(table), " WHERE NOT ", owns)));
  }
  return absl::OkStatus();
}

// `path_of` gives the file of each further shard, which must stay until the next call.
absl::StatusOr<uint64_t> MergeInto(
    const std::string& path, size_t shards,
    const std::function<absl::StatusOr<std::string>(size_t number)>& path_of) {
  MergeFile db;
  RETURN_IF_ERROR(db.OpenToChange(path));
  ASSIGN_OR_RETURN(const shard::ShardMap map, db.ReadMap());
  if (map.shards.size() != shards) {
    return absl::AbortedError("a shard was split just now: repeat the command");
  }
  RETURN_IF_ERROR(DeleteForeignRows(&db, map, 0));
  for (size_t number = 1; number < shards; ++number) {
    ASSIGN_OR_RETURN(const std::string other, path_of(number));
    RETURN_IF_ERROR(db.Execute(Text("ATTACH ", schema::Quoted(other, '\''), " AS shard")));
    RETURN_IF_ERROR(AddRows(&db, map, map.shards[number]));
    RETURN_IF_ERROR(db.Execute("DETACH shard"));
  }
  RETURN_IF_ERROR(db.Execute("DROP TABLE IF EXISTS main.sextant_shard_commits"));
  RETURN_IF_ERROR(db.StoreMap({.version = map.version + 1, .keys = map.keys}));
  ASSIGN_OR_RETURN(const std::vector<sql::Row> pages, db.Query("PRAGMA main.page_count"));
  return static_cast<uint64_t>(std::get<int64_t>(pages[0][0]));
}

}  // namespace

absl::StatusOr<CopiedDatabase> MergeShards(const std::vector<PageSource>& shards,
                                           const file::AtomicFile& file, const Progress& progress) {
  ASSIGN_OR_RETURN(CopiedDatabase merged, WriteShard(shards.front(), file, progress));
  const std::string& path = file.partial().path();
  std::optional<file::AtomicFile> scratch;
  const auto write = [&](size_t number) -> absl::StatusOr<std::string> {
    scratch.reset();
    ASSIGN_OR_RETURN(file::AtomicFile next,
                     file::AtomicFile::Create(path + ".shard", file::Existing::kReplace));
    RETURN_IF_ERROR(WriteShard(shards[number], next, progress).status());
    return scratch.emplace(std::move(next)).partial().path();
  };
  ASSIGN_OR_RETURN(merged.pages, MergeInto(path, shards.size(), write));
  return merged;
}

absl::StatusOr<uint64_t> MergeShardFiles(const std::string& first,
                                         const std::vector<std::string>& others) {
  return MergeInto(first, others.size() + 1,
                   [&others](size_t number) { return others[number - 1]; });
}

absl::Status MoveShardFile(const std::string& path, size_t number,
                           const std::vector<VolumeId>& volumes,
                           const std::vector<sql::Statement>& also) {
  MergeFile db;
  RETURN_IF_ERROR(db.OpenToChange(path));
  ASSIGN_OR_RETURN(shard::ShardMap map, db.ReadMap());
  if (map.shards.size() != volumes.size()) {
    return absl::DataLossError(Text("shard ", number, " has another map than shard 0"));
  }
  if (!map.shards[number].is_swept) RETURN_IF_ERROR(DeleteForeignRows(&db, map, number));
  for (size_t i = 0; i < volumes.size(); ++i) {
    map.shards[i].volume = volumes[i];
    map.shards[i].is_swept = true;
  }
  ++map.version;
  for (const sql::Statement& statement : also) {
    RETURN_IF_ERROR(db.Query(statement.sql, statement.parameters).status());
  }
  return db.StoreMap(map);
}

bool ShowsPrepare(std::string_view page_one) { return sql::PreparePointerIn(page_one).has_value(); }

absl::Status ForgetPrepare(const file::File& shard) {
  return shard.WriteAt(sql::PreparePointer::kOffset,
                       std::string(sql::PreparePointer::kBytes, '\0'));
}

shard::ShardMap MapOfFile(const std::string& path) {
  MergeFile db;
  if (!db.Open(path, SQLITE_OPEN_READONLY).ok()) return {};
  return db.ReadMap().value_or(shard::ShardMap());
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
  const size_t shards = MapOfFile(path).shards.size();
  if (shards == 1) return absl::OkStatus();
  return absl::FailedPreconditionError(Text("this volume is only one of the database's ", shards,
                                            " shards: a copy of one moment needs a running writer "
                                            "of each, which --endpoints must all name"));
}

}  // namespace sextant::backup

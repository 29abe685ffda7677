// DumpWriter: a database, or a part of it, as the statements that make it again.
//
// The statements are those of the sqlite3 shell's .dump, but for virtual tables: these are made by
// CREATE VIRTUAL TABLE and filled through themselves. The sqlite3 shell writes their entries in
// sqlite_schema and their shadow tables instead, which nobody may do on a server.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "sextant/v1/sql.pb.h"

namespace sextant::cli {

// The last line of a dump that is incomplete, also of one that sqlite3 wrote.
inline constexpr char kEndOfFailedDump[] = "ROLLBACK; -- due to errors";

class DumpWriter {
 public:
  using OnRow = std::function<void(const v1::Row&)>;
  // Runs a statement on the database and hands over its rows.
  using Query = std::function<absl::Status(
      const std::string& sql, const std::vector<std::string>& text_parameters, const OnRow&)>;
  using Write = std::function<void(const std::string& statement)>;  // without its semicolon

  struct Options {
    bool keeps_rowids = false;    // also of tables that have no INTEGER PRIMARY KEY
    bool keeps_newlines = false;  // in strings; else each statement is one line
    // Gets a line for everything that is left out, or that Sextant cannot load again.
    std::function<void(const std::string& line)> warn = [](const std::string&) {};
  };

  DumpWriter(Query query, Write write, Options options)
      : query_(std::move(query)), write_(std::move(write)), options_(std::move(options)) {}

  // What has a name like one of `patterns` (LIKE, with \ as its escape); everything without any.
  absl::Status WriteDatabase(const std::vector<std::string>& patterns);
  // The virtual tables alone. Returns the names of those that are written without rows: an FTS
  // table that keeps no text can be made again only from its shadow tables.
  absl::StatusOr<std::vector<std::string>> WriteVirtualTables();

 private:
  struct Entry {
    std::string name, table, type, sql;
    bool is_wanted = false;
    std::string shard_key = {};
    bool has_rowid = false;
    const Entry* owner = nullptr;                 // of a shadow table
    std::map<std::string, const Entry*> shadows;  // of a virtual table, by their suffix
  };
  absl::Status ReadSchema(const std::vector<std::string>& patterns);
  absl::Status WriteTable(const Entry& table);
  absl::Status WriteOrdinaryTable(const Entry& table);
  absl::Status WriteVirtualTable(const Entry& table);
  // As the sqlite3 shell does: its row of sqlite_schema, and its shadow tables.
  absl::Status WriteContentlessTable(const Entry& table);
  // Indexes over other tables are made again once those have their rows.
  void WriteRebuilds();
  // `into`: what stands between INSERT INTO and VALUES.
  absl::Status WriteRows(const std::string& columns, const std::string& from,
                         const std::string& into);

  const Query query_;
  const Write write_;
  const Options options_;
  std::vector<Entry> schema_;
  bool has_sequences_ = false;  // of AUTOINCREMENT, in the tables written so far
  bool has_shards_ = false;
  bool is_schema_writable_ = false;
  std::vector<std::string> rebuilds_;  // virtual tables
};

}  // namespace sextant::cli

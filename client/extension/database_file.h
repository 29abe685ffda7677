// DatabaseFile: the database file of one connection, as SQLite's VFS calls it. Read-only.
//
// xLock(SHARED) begins a read transaction: it fetches page one of the newest state, whose read
// point all other pages are then of. A connection never goes back in time. With a moment of its own
// it reads as of that one for ever.
//
// SQLite keeps pages from one transaction to the next while the change counter in page one stays.
// The cluster does not keep that counter (sql/sqlite/page_one.h), so each connection is shown
// one of its own, which changes when its read point does.
//
// Thread-safety: none; SQLite uses a file from one thread at a time. Results are SQLite's codes.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "client/extension/database.h"
#include "sql/sqlite/scan_tracker.h"

namespace sextant::extension {

// What was found where a connection points to.
struct Opened {
  std::shared_ptr<Database> database;
  std::unique_ptr<client::ReadPoint> as_of;  // null: the newest
  std::string endpoints;                     // to be named in errors
};

class DatabaseFile {
 public:
  // An error: every transaction fails with it.
  explicit DatabaseFile(absl::StatusOr<Opened> opened);
  ~DatabaseFile();
  DatabaseFile(const DatabaseFile&) = delete;
  DatabaseFile& operator=(const DatabaseFile&) = delete;

  // Why it is of no use; OK: it can be read.
  const absl::Status& error() const { return error_; }

  int Read(char* to, int bytes, int64_t offset);
  int Size(int64_t* bytes) const;
  int Lock(int level);
  int Unlock(int level);

 private:
  absl::StatusOr<PageRef> ReadPageOne();
  absl::Status Begin();
  void End();
  int ReadPage(uint64_t page, uint32_t within, uint32_t bytes, char* to);

  Opened opened_;
  absl::Status error_;
  int lock_level_ = 0;
  PageRef page_one_;  // of the present transaction, or of the last one; null: there is no database
  uint64_t read_point_ = 0;
  uint32_t counter_ = 1;
  sql::ScanTracker scans_;
};

}  // namespace sextant::extension

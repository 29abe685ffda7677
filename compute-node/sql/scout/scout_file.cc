// See scout_file.h.
#include "compute-node/sql/scout/scout_file.h"

#include <sqlite3.h>

#include <cstring>

#include "sql/sqlite/statement_chance.h"

namespace sextant::sql {
namespace {

struct ScoutHandle : sqlite3_file {
  ScoutFile* file;  // It is null while SQLite opens the connection.
};

constexpr auto kSucceed = [](auto...) { return SQLITE_OK; };
// SQLite's rollback expects an I/O error here, and not SQLITE_READONLY.
constexpr auto kRefuseWrite = [](auto...) { return SQLITE_IOERR_WRITE; };

int ReadScoutFile(sqlite3_file* handle, void* to, int bytes, sqlite3_int64 offset) {
  ScoutFile* const file = static_cast<ScoutHandle*>(handle)->file;
  if (file != nullptr && offset < file->Size())
    return file->Read(static_cast<char*>(to), bytes, offset) ? SQLITE_OK : SQLITE_IOERR_READ;
  std::memset(to, 0, bytes);
  return SQLITE_IOERR_SHORT_READ;
}

int SizeOfScoutFile(sqlite3_file* handle, sqlite3_int64* bytes) {
  const ScoutFile* const file = static_cast<ScoutHandle*>(handle)->file;
  *bytes = file != nullptr ? file->Size() : 0;
  return SQLITE_OK;
}

const sqlite3_io_methods kScoutMethods = {
    .iVersion = 1,
    .xClose = kSucceed,
    .xRead = ReadScoutFile,
    .xWrite = kRefuseWrite,
    .xTruncate = kRefuseWrite,
    .xSync = kSucceed,
    .xFileSize = SizeOfScoutFile,
    .xLock = kSucceed,
    .xUnlock = kSucceed,
    .xCheckReservedLock = [](sqlite3_file*, int* is_reserved) { return *is_reserved = 0; },
    .xFileControl = [](auto...) { return SQLITE_NOTFOUND; },
    .xSectorSize = [](sqlite3_file*) { return 512; },
    .xDeviceCharacteristics = [](sqlite3_file*) { return SQLITE_IOCAP_POWERSAFE_OVERWRITE; },
};

const char* RegisterScoutVfs() {
  static sqlite3_vfs vfs = *sqlite3_vfs_find("unix");
  vfs.zName = "sextant-scout";
  vfs.xOpen = [](sqlite3_vfs*, const char*, sqlite3_file* handle, int flags, int*) {
    const bool is_database = (flags & SQLITE_OPEN_MAIN_DB) != 0;
    *static_cast<ScoutHandle*>(handle) = {{is_database ? &kScoutMethods : nullptr}, nullptr};
    return is_database ? SQLITE_OK : SQLITE_CANTOPEN;
  };
  vfs.xDelete = kSucceed;
  vfs.xAccess = [](sqlite3_vfs*, const char*, int, int* exists) { return *exists = 0; };
  vfs.xCurrentTimeInt64 = StatementClock;
  sqlite3_vfs_register(&vfs, /*makeDflt=*/0);
  return vfs.zName;
}

}  // namespace

SqliteDatabase ScoutFile::Connect() {
  static const char* const vfs = RegisterScoutVfs();
  sqlite3* opened = nullptr;
  constexpr int kFlags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_PRIVATECACHE;
  const int rc = sqlite3_open_v2("/scout", &opened, kFlags, vfs);
  SqliteDatabase db(opened);
  if (rc != SQLITE_OK) return nullptr;
  sqlite3_file* handle = nullptr;
  sqlite3_file_control(opened, "main", SQLITE_FCNTL_FILE_POINTER, static_cast<void*>(&handle));
  static_cast<ScoutHandle*>(handle)->file = this;
  return db;
}

}  // namespace sextant::sql

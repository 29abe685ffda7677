// See vfs.h. The C side of the VFS: it forwards to DatabaseFile.
#include "client/extension/vfs.h"

#include <algorithm>
#include <cstring>
#include <map>
#include <new>
#include <utility>

#include "absl/time/clock.h"
#include "client/extension/forked.h"
#include "client/extension/sqlite.h"
#include "common/base/status.h"

namespace sextant::extension {
namespace {

// What SQLite allocates for a database.
struct FileHandle {
  sqlite3_file base;
  DatabaseFile* file;
};

DatabaseFile& Of(sqlite3_file* handle) { return *reinterpret_cast<FileHandle*>(handle)->file; }

int Close(sqlite3_file* handle) {
  delete reinterpret_cast<FileHandle*>(handle)->file;
  return SQLITE_OK;
}

// Never called: SQLite writes nothing without a lock, and gets none to write with.
int Refuse() { return SQLITE_READONLY; }

// Version 1: no shared memory, so no WAL, and no memory map.
const sqlite3_io_methods kMethods = {
    .iVersion = 1,
    .xClose = Close,
    .xRead = [](sqlite3_file* f, void* to, int n,
                sqlite3_int64 at) { return Of(f).Read(static_cast<char*>(to), n, at); },
    .xWrite = [](sqlite3_file*, const void*, int, sqlite3_int64) { return Refuse(); },
    .xTruncate = [](sqlite3_file*, sqlite3_int64) { return Refuse(); },
    .xSync = [](sqlite3_file*, int) { return SQLITE_OK; },
    .xFileSize =
        [](sqlite3_file* f, sqlite3_int64* bytes) {
          int64_t size = 0;
          const int rc = Of(f).Size(&size);
          *bytes = size;
          return rc;
        },
    .xLock = [](sqlite3_file* f, int level) { return Of(f).Lock(level); },
    .xUnlock = [](sqlite3_file* f, int level) { return Of(f).Unlock(level); },
    .xCheckReservedLock =
        [](sqlite3_file*, int* is_reserved) {
          *is_reserved = 0;
          return SQLITE_OK;
        },
    .xFileControl = [](sqlite3_file*, int, void*) { return SQLITE_NOTFOUND; },
    .xSectorSize = [](sqlite3_file*) { return 4096; },
    .xDeviceCharacteristics = [](sqlite3_file*) { return 0; },
};

sqlite3_vfs* Default() {
  static sqlite3_vfs* const vfs = sqlite3_vfs_find(nullptr);
  return vfs;
}

absl::StatusOr<Opened> OpenNamed(const Opener& opener, const char* name) {
  if (IsForked()) return ForkedError();
  std::map<std::string, std::string> parameters;
  for (int i = 0; const char* const key = sqlite3_uri_key(name, i); ++i) {
    const char* const value = sqlite3_uri_parameter(name, key);
    parameters[key] = value == nullptr ? "" : value;
  }
  ASSIGN_OR_RETURN(const Place place, ParsePlace(name, parameters, absl::Now()));
  return opener(place);
}

// A database that cannot be opened is opened all the same: SQLite would say no more than "unable to
// open database file". Its first use says why, or whoever asks for ErrorOf().
int Open(sqlite3_vfs* vfs, const char* name, sqlite3_file* handle, int flags, int* out_flags) {
  constexpr int kDatabase =
      SQLITE_OPEN_MAIN_DB | SQLITE_OPEN_MAIN_JOURNAL | SQLITE_OPEN_WAL | SQLITE_OPEN_SUPER_JOURNAL;
  if ((flags & kDatabase) == 0) return Default()->xOpen(Default(), name, handle, flags, out_flags);
  handle->pMethods = nullptr;
  if ((flags & SQLITE_OPEN_MAIN_DB) == 0) return SQLITE_CANTOPEN;
  auto* const file =
      new (std::nothrow) DatabaseFile(OpenNamed(*static_cast<const Opener*>(vfs->pAppData), name));
  if (file == nullptr) return SQLITE_NOMEM;
  reinterpret_cast<FileHandle*>(handle)->file = file;
  handle->pMethods = &kMethods;
  if (out_flags != nullptr) *out_flags = flags;
  return SQLITE_OK;
}

int FullPathname(sqlite3_vfs*, const char* name, int bytes, char* out) {
  const size_t size = std::strlen(name) + 1;
  if (size > static_cast<size_t>(bytes)) return SQLITE_CANTOPEN;
  std::memcpy(out, name, size);
  return SQLITE_OK;
}

sqlite3_vfs MakeVfs(const Opener* opener) {
  return {
      .iVersion = 2,
      .szOsFile = std::max<int>(Default()->szOsFile, sizeof(FileHandle)),
      .mxPathname = std::max(Default()->mxPathname, 1024),
      .zName = "sextant",
      .pAppData = const_cast<Opener*>(opener),
      .xOpen = Open,
      // There is no journal, and temporary files go when they are closed.
      .xDelete = [](sqlite3_vfs*, const char*, int) { return SQLITE_OK; },
      .xAccess =
          [](sqlite3_vfs*, const char*, int, int* out) {
            *out = 0;
            return SQLITE_OK;
          },
      .xFullPathname = FullPathname,
      .xDlOpen = [](sqlite3_vfs*, const char* name) { return Default()->xDlOpen(Default(), name); },
      .xDlError = [](sqlite3_vfs*, int bytes,
                     char* out) { Default()->xDlError(Default(), bytes, out); },
      .xDlSym = [](sqlite3_vfs*, void* library,
                   const char* name) { return Default()->xDlSym(Default(), library, name); },
      .xDlClose = [](sqlite3_vfs*, void* library) { Default()->xDlClose(Default(), library); },
      .xRandomness = [](sqlite3_vfs*, int n,
                        char* out) { return Default()->xRandomness(Default(), n, out); },
      .xSleep = [](sqlite3_vfs*, int us) { return Default()->xSleep(Default(), us); },
      .xCurrentTime = [](sqlite3_vfs*,
                         double* out) { return Default()->xCurrentTime(Default(), out); },
      .xGetLastError = [](sqlite3_vfs*, int, char*) { return 0; },
      .xCurrentTimeInt64 =
          [](sqlite3_vfs*, sqlite3_int64* out) {
            return Default()->xCurrentTimeInt64(Default(), out);
          },
  };
}

}  // namespace

int RegisterVfs(Opener opener) {
  static const auto* const kept = new Opener(std::move(opener));
  static auto* const vfs = new sqlite3_vfs(MakeVfs(kept));
  return sqlite3_vfs_register(vfs, /*makeDflt=*/0);
}

absl::Status ErrorOf(sqlite3* db) {
  sqlite3_file* handle = nullptr;
  sqlite3_file_control(db, "main", SQLITE_FCNTL_FILE_POINTER, &handle);
  if (handle == nullptr || handle->pMethods != &kMethods) return absl::OkStatus();
  return Of(handle).error();
}

}  // namespace sextant::extension

// See temp_file.h.
#include "compute-node/sql/temp_file.h"

#include <algorithm>

#include "common/base/check.h"
#include "compute-node/sql/sql_budget.h"

namespace sextant::sql {
namespace {

constexpr int kTempFlags = SQLITE_OPEN_TEMP_DB | SQLITE_OPEN_TRANSIENT_DB |
                           SQLITE_OPEN_TEMP_JOURNAL | SQLITE_OPEN_SUBJOURNAL;

sqlite3_vfs* UnixVfs() {
  static sqlite3_vfs* const vfs = sqlite3_vfs_find("unix");
  return vfs;
}

// What SQLite allocates; the file of "unix" stands behind it.
struct TempFile {
  sqlite3_file base;
  sqlite3_int64 counted;  // its length, as far as TempBudget() knows
  TempFile* shared;       // not null: this is only a handle of that SharedTempFile
};

TempFile& HandleOf(sqlite3_file* handle) { return *reinterpret_cast<TempFile*>(handle); }
TempFile& Counted(sqlite3_file* handle) {
  TempFile& file = HandleOf(handle);
  return file.shared != nullptr ? *file.shared : file;
}
sqlite3_file* Real(sqlite3_file* handle) {
  return reinterpret_cast<sqlite3_file*>(&Counted(handle) + 1);
}

int CloseTemp(sqlite3_file* handle) {
  if (HandleOf(handle).shared != nullptr) return SQLITE_OK;
  TempBudget().Add(-Counted(handle).counted);
  return Real(handle)->pMethods->xClose(Real(handle));
}

int WriteTemp(sqlite3_file* handle, const void* from, int bytes, sqlite3_int64 at) {
  TempFile& file = Counted(handle);
  if (const sqlite3_int64 more = at + bytes - file.counted; more > 0) {
    if (!TempBudget().Take(more)) return kTempSpaceUsedUp;
    file.counted += more;
  }
  const int rc = Real(handle)->pMethods->xWrite(Real(handle), from, bytes, at);
  return rc == SQLITE_FULL ? kTempDiskFull : rc;
}

int TruncateTemp(sqlite3_file* handle, sqlite3_int64 bytes) {
  const int rc = Real(handle)->pMethods->xTruncate(Real(handle), bytes);
  TempFile& file = Counted(handle);
  if (rc == SQLITE_OK && bytes < file.counted) {
    TempBudget().Add(bytes - file.counted);
    file.counted = bytes;
  }
  return rc;
}

// Version 1: read and written, never mapped, so that it does not count as the process's memory.
const sqlite3_io_methods kTempMethods = {
    .iVersion = 1,
    .xClose = CloseTemp,
    .xRead = [](sqlite3_file* f, void* to, int n,
                sqlite3_int64 at) { return Real(f)->pMethods->xRead(Real(f), to, n, at); },
    .xWrite = WriteTemp,
    .xTruncate = TruncateTemp,
    .xSync = [](sqlite3_file*, int) { return SQLITE_OK; },
    .xFileSize = [](sqlite3_file* f,
                    sqlite3_int64* bytes) { return Real(f)->pMethods->xFileSize(Real(f), bytes); },
    // Nobody else can have it open.
    .xLock = [](sqlite3_file*, int) { return SQLITE_OK; },
    .xUnlock = [](sqlite3_file*, int) { return SQLITE_OK; },
    .xCheckReservedLock =
        [](sqlite3_file*, int* is_reserved) {
          *is_reserved = 0;
          return SQLITE_OK;
        },
    .xFileControl = [](sqlite3_file*, int, void*) { return SQLITE_NOTFOUND; },
    .xSectorSize = [](sqlite3_file* f) { return Real(f)->pMethods->xSectorSize(Real(f)); },
    .xDeviceCharacteristics =
        [](sqlite3_file* f) { return Real(f)->pMethods->xDeviceCharacteristics(Real(f)); },
    .xShmMap = nullptr,
    .xShmLock = nullptr,
    .xShmBarrier = nullptr,
    .xShmUnmap = nullptr,
    .xFetch = nullptr,
    .xUnfetch = nullptr,
};

}  // namespace

bool IsTempFile(const char* name, int flags) {
  return name == nullptr || (flags & kTempFlags) != 0;
}

int TempFileHandleBytes() { return static_cast<int>(sizeof(TempFile)) + UnixVfs()->szOsFile; }

int OpenTempFile(sqlite3_file* handle, const char* name, int flags, int* out_flags) {
  HandleOf(handle).shared = nullptr;
  const int rc = UnixVfs()->xOpen(UnixVfs(), name, Real(handle), flags, out_flags);
  handle->pMethods = rc == SQLITE_OK ? &kTempMethods : nullptr;
  Counted(handle).counted = 0;
  return rc;
}

int OpenNamelessFile(sqlite3_file* handle, int kind) {
  constexpr int kFlags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_EXCLUSIVE |
                         SQLITE_OPEN_DELETEONCLOSE;
  return OpenTempFile(handle, nullptr, kFlags | kind, nullptr);
}

SharedTempFile::SharedTempFile() : storage_(TempFileHandleBytes() / sizeof(uint64_t) + 1) {}

SharedTempFile::~SharedTempFile() {
  if (file()->pMethods != nullptr) CloseTemp(file());
}

int SharedTempFile::Create() { return OpenNamelessFile(file(), SQLITE_OPEN_TEMP_DB); }

void SharedTempFile::Open(sqlite3_file* handle) {
  HandleOf(handle) = {.base = {&kTempMethods}, .counted = 0, .shared = &HandleOf(file())};
}

int SharedTempFile::Read(uint64_t offset, std::string* bytes) {
  return kTempMethods.xRead(file(), bytes->data(), static_cast<int>(bytes->size()),
                            static_cast<sqlite3_int64>(offset));
}

const char* PlainFileVfs() {
  static sqlite3_vfs vfs = [] {
    sqlite3_vfs plain = *UnixVfs();
    plain.pNext = nullptr;
    plain.zName = "sextant-file";
    plain.szOsFile = TempFileHandleBytes();
    plain.xOpen = [](sqlite3_vfs*, const char* name, sqlite3_file* handle, int flags, int* out) {
      return IsTempFile(name, flags) ? OpenTempFile(handle, name, flags, out)
                                     : UnixVfs()->xOpen(UnixVfs(), name, handle, flags, out);
    };
    return plain;
  }();
  static const int rc = sqlite3_vfs_register(&vfs, /*makeDflt=*/0);
  SEXTANT_CHECK(rc == SQLITE_OK);
  return vfs.zName;
}

}  // namespace sextant::sql

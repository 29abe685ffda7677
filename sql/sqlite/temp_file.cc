// See temp_file.h.
#include "sql/sqlite/temp_file.h"

#include "common/base/byte_size.h"
#include "common/base/check.h"
#include "common/base/text.h"
#include "sql/sqlite/statement_chance.h"

namespace sextant::sql {
namespace {

constexpr int kTempFlags = SQLITE_OPEN_TEMP_DB | SQLITE_OPEN_TRANSIENT_DB |
                           SQLITE_OPEN_TEMP_JOURNAL | SQLITE_OPEN_SUBJOURNAL;

constexpr int kTempNotCreated = SQLITE_IOERR | (0xff << 8);

constinit Budget temp_budget(kDefaultTempBytes);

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
};

}  // namespace

Budget& TempBudget() { return temp_budget; }

absl::Status LackOfTemp(int sqlite_code) {
  switch (sqlite_code) {
    case kTempSpaceUsedUp:
      return absl::ResourceExhaustedError(
          Text("large transactions, sorts and temporary tables on this node are limited to ",
               FormatByteSize(temp_budget.limit()),
               " of disk in total (--sql-temp-space), and need more: process fewer rows at a time, "
               "replace a sort by an index, or raise the limit"));
    case kTempDiskFull:
      return absl::ResourceExhaustedError(
          "the disk of this node's temporary files is full: process fewer rows at a time, free "
          "some "
          "space, or set the node's TMPDIR to another folder");
    case kTempNotCreated:
      return absl::ResourceExhaustedError(
          "this node cannot create a temporary file: check its TMPDIR and its limit of open files");
    case SQLITE_IOERR_GETTEMPPATH:
      return absl::ResourceExhaustedError(
          "this node has no writable folder for temporary files: set its TMPDIR to one");
    default:
      return absl::OkStatus();
  }
}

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

// It may run inside xWrite. After SQLITE_CANTOPEN, SQLite would keep a half-changed b-tree there.
int SharedTempFile::Create() {
  const int rc = OpenNamelessFile(file(), SQLITE_OPEN_TEMP_DB);
  return rc == SQLITE_OK || rc == SQLITE_IOERR_GETTEMPPATH ? rc : kTempNotCreated;
}

void SharedTempFile::Open(sqlite3_file* handle) {
  HandleOf(handle) = {.base = {&kTempMethods}, .counted = 0, .shared = &HandleOf(file())};
}

int SharedTempFile::Read(uint64_t offset, std::string* bytes) {
  return kTempMethods.xRead(file(), bytes->data(), static_cast<int>(bytes->size()),
                            static_cast<sqlite3_int64>(offset));
}

// "unix" takes less than 128 KiB at a time.
int SharedTempFile::Write(uint64_t offset, std::string_view bytes) {
  constexpr size_t kMostBytes = 64 << 10;
  int rc = SQLITE_OK;
  for (size_t done = 0; done < bytes.size() && rc == SQLITE_OK; done += kMostBytes) {
    const std::string_view some = bytes.substr(done, kMostBytes);
    rc = WriteTemp(file(), some.data(), static_cast<int>(some.size()),
                   static_cast<sqlite3_int64>(offset) + static_cast<sqlite3_int64>(done));
  }
  return rc;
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
    plain.xCurrentTimeInt64 = StatementClock;
    return plain;
  }();
  static const int rc = sqlite3_vfs_register(&vfs, /*makeDflt=*/0);
  SEXTANT_CHECK(rc == SQLITE_OK);
  return vfs.zName;
}

}  // namespace sextant::sql

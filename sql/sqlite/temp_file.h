// Temporary files: what SQLite does not keep in its caches of a sort, a DISTINCT, a temporary
// table.
//
// They lie where the "unix" VFS puts them (SQLITE_TMPDIR, TMPDIR, /var/tmp), have no name from the
// start, and so end with the process. Their bytes count against TempBudget().
#pragma once

#include <sqlite3.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "sql/session/memory_budget.h"

namespace sextant::sql {

inline constexpr int64_t kDefaultTempBytes = 16ll << 30;

// Of the whole process (--sql-temp-space).
Budget& TempBudget();

// Instead of a plain SQLITE_FULL, which the database itself gives too.
inline constexpr int kTempSpaceUsedUp = SQLITE_FULL | (0xff << 8);
inline constexpr int kTempDiskFull = SQLITE_FULL | (0xfe << 8);
// RESOURCE_EXHAUSTED, with what can be done, if the code means a lack of temporary space; else OK.
absl::Status LackOfTemp(int sqlite_code);

// Whether xOpen is asked for one, by its arguments.
bool IsTempFile(const char* name, int flags);
// For a VFS's szOsFile and xOpen.
int TempFileHandleBytes();
int OpenTempFile(sqlite3_file* handle, const char* name, int flags, int* out_flags);

// The same without a name, whatever SQLite has asked for. `kind` is one of SQLITE_OPEN_TEMP_*.
int OpenNamelessFile(sqlite3_file* handle, int kind);

// A temporary file that outlives the connections that open it. Results are SQLite codes.
class SharedTempFile {
 public:
  SharedTempFile();
  ~SharedTempFile();
  SharedTempFile(const SharedTempFile&) = delete;
  SharedTempFile& operator=(const SharedTempFile&) = delete;

  // Once, before the other methods.
  int Create();
  // For xOpen.
  void Open(sqlite3_file* handle);
  // Fills all of `bytes`.
  int Read(uint64_t offset, std::string* bytes);
  int Write(uint64_t offset, std::string_view bytes);

 private:
  sqlite3_file* file() { return reinterpret_cast<sqlite3_file*>(storage_.data()); }

  std::vector<uint64_t> storage_;
};

// The name of a VFS that is "unix" but for its temporary files.
const char* PlainFileVfs();

}  // namespace sextant::sql

// VACUUM of a database that is too large for one transaction.
//
// SQLite writes the compacted database to a temporary file with VACUUM INTO, which keeps all
// rowids. replace_database.h then moves it into the volume.
#pragma once

#include <sqlite3.h>

#include <functional>
#include <string_view>

#include "absl/status/statusor.h"
#include "compute-node/sql/connection.h"
#include "compute-node/sql/staging/replace_database.h"
#include "sql/sqlite/temp_file.h"

namespace sextant::sql {

// Whether `sql` vacuums the volume's database, and one transaction may not hold the result. The
// connection holds the write lock.
bool IsLargeVacuum(Connection& connection, std::string_view sql);

class LargeVacuum {
 public:
  // The connection holds the write lock, and is outside a transaction.
  explicit LargeVacuum(Connection* connection);
  ~LargeVacuum();
  LargeVacuum(const LargeVacuum&) = delete;
  LargeVacuum& operator=(const LargeVacuum&) = delete;

  // Writes the copy. `running` is told the statement that does it, and null afterwards. Returns a
  // SQLite code, for ErrorFromSqlite.
  int Copy(const std::function<void(sqlite3_stmt*)>& running);
  // Replaces the database with the copy, and moves the connection to the last commit.
  absl::Status Install(StagingOptions options);

 private:
  Connection& connection_;
  VolumeVfs& vfs_;
  SharedTempFile file_;
  sqlite3_stmt* statement_ = nullptr;
};

}  // namespace sextant::sql

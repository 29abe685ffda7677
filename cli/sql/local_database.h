// LocalDatabase: an SQLite database of this process, with rows as a session gives them.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "sextant/v1/sql.pb.h"
#include "sql/sqlite/sqlite_query.h"

namespace sextant::cli {

class LocalDatabase {
 public:
  enum class Access { kRead, kCreate };
  // A database file; for an empty path a private one, gone with this object.
  static absl::StatusOr<LocalDatabase> Open(const std::string& path, Access access);

  absl::Status Query(const std::string& sql, const std::vector<std::string>& text_parameters,
                     const std::function<void(const v1::Row&)>& on_row);
  absl::Status Run(const std::string& sql);

 private:
  LocalDatabase() = default;

  sql::SqliteDatabase database_;
};

}  // namespace sextant::cli

// The users of a restored database. They are rows of its pages, and so are those of an earlier
// time.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/operations/cluster/cluster.h"
#include "common/auth/user_registry.h"

namespace sextant::cli {

struct OriginalUsers {
  std::string database;
  std::vector<auth::User> users;
};
using ReadUsersAt =
    std::function<absl::StatusOr<std::vector<auth::User>>(const std::vector<std::string>& nodes)>;

// The present users of the database with that volume, for a copy that is to be called `copy`.
// Nothing: no such database serves in this cluster. One that refuses the login is an error.
absl::StatusOr<std::optional<OriginalUsers>> FindOriginalUsers(const Cluster& cluster,
                                                               VolumeId original,
                                                               const std::string& copy,
                                                               const ReadUsersAt& read);

// `path`: a SQLite file, which may be empty, or a sparse file. Nobody else has it open.
absl::StatusOr<std::vector<auth::User>> UsersOfFile(const std::string& path);
// A file that has these users stays as it is.
absl::Status AssignUsersOfFile(const std::string& path, uint32_t page_bytes,
                               const std::vector<auth::User>& users);

}  // namespace sextant::cli

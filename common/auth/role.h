// Roles, and the one table of what each may do. Core.
#pragma once

#include <optional>
#include <string_view>

#include "absl/status/status.h"

namespace sextant::auth {

enum class Role { kReader, kWriter, kAdmin };  // each may do what those before it may

const char* RoleName(Role role);  // "reader"
// In any case of letters; nullopt: none is called that.
std::optional<Role> RoleNamed(std::string_view name);

enum class Permission {
  kSeeStatus,
  kReadRows,
  kWriteRows,  // and the schema
  kUseLog,     // the volume's pages and redo as they are, in which users' hashes are, too
  kManageUsers,
  kControlCluster,  // promotions, members of the volume
};

// PERMISSION_DENIED, with the role that it takes.
absl::Status CheckMay(Role role, Permission permission);

}  // namespace sextant::auth

// See role.h.
#include "common/auth/role.h"

#include "absl/strings/match.h"
#include "common/base/text.h"

namespace sextant::auth {
namespace {

constexpr const char* kRoleNames[] = {"reader", "writer", "admin"};

struct Right {
  Permission permission;
  Role least;
  const char* what;
};
constexpr Right kRights[] = {
    {Permission::kSeeStatus, Role::kReader, "see the cluster's status"},
    {Permission::kReadRows, Role::kReader, "read"},
    {Permission::kWriteRows, Role::kWriter, "write"},
    {Permission::kUseLog, Role::kAdmin, "use the log and its pages, as a backup or an export does"},
    {Permission::kManageUsers, Role::kAdmin, "manage users"},
    {Permission::kControlCluster, Role::kAdmin, "control the cluster"},
};

}  // namespace

const char* RoleName(Role role) { return kRoleNames[static_cast<int>(role)]; }

std::optional<Role> RoleNamed(std::string_view name) {
  for (const Role role : {Role::kReader, Role::kWriter, Role::kAdmin}) {
    if (absl::EqualsIgnoreCase(absl::string_view(name.data(), name.size()), RoleName(role))) {
      return role;
    }
  }
  return std::nullopt;
}

absl::Status CheckMay(Role role, Permission permission) {
  for (const Right& right : kRights) {
    if (right.permission != permission) continue;
    if (role >= right.least) return absl::OkStatus();
    return absl::PermissionDeniedError(Text("a user with the role ", RoleName(role), " may not ",
                                            right.what, ": that requires the role ",
                                            RoleName(right.least)));
  }
  return absl::PermissionDeniedError("nobody may do this");
}

}  // namespace sextant::auth

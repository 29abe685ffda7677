// See login_limits.h.
#include "common/auth/login_limits.h"

#include "common/base/format.h"
#include "common/base/text.h"

namespace sextant::auth {
namespace {

// In the order of the enumerators.
constexpr const char* kTargetNames[] = {"any", "primary", "replica", "read-only"};
constexpr const char* kNodesOfTargets[] = {"a compute node", "the writer", "an ordinary reader",
                                           "a read-only reader"};

}  // namespace

const char* TargetName(Target target) { return kTargetNames[static_cast<int>(target)]; }

const char* NodeOfTarget(Target target) { return kNodesOfTargets[static_cast<int>(target)]; }

std::optional<Target> TargetNamed(std::string_view name) {
  for (const Target target :
       {Target::kAny, Target::kPrimary, Target::kReplica, Target::kReadOnly}) {
    if (name == TargetName(target)) return target;
  }
  return std::nullopt;
}

absl::Status LoginLimits::CheckTime(std::string_view user, absl::Time now) const {
  if (now < expires) return absl::OkStatus();
  return absl::UnauthenticatedError(Text("the login of ", user, " expired at ", UtcText(expires),
                                         ": an admin can renew it with `sextant user renew ", user,
                                         " --expires`"));
}

absl::Status LoginLimits::CheckNode(std::string_view user, Target node) const {
  if (target == Target::kAny || target == node) return absl::OkStatus();
  return absl::FailedPreconditionError(
      Text("the login of ", user, " has the target ", TargetName(target), ", and this node is ",
           NodeOfTarget(node), ": connect to ", NodeOfTarget(target), " or to an edge"));
}

}  // namespace sextant::auth

// The limits of a login: when it expires, and which compute nodes run its statements. Core.
#pragma once

#include <optional>
#include <string_view>

#include "absl/status/status.h"
#include "absl/time/time.h"

namespace sextant::auth {

// Every compute node is exactly one of the last three.
enum class Target {
  kAny,
  kPrimary,   // the writer
  kReplica,   // a reader or a mirror
  kReadOnly,  // a reader that was started with --read-only
};

const char* TargetName(Target target);  // "read-only"
std::optional<Target> TargetNamed(std::string_view name);
inline bool OnlyReads(Target target) {
  return target == Target::kReplica || target == Target::kReadOnly;
}
// "the writer", "a reader" and so on.
const char* NodeOfTarget(Target target);

struct LoginLimits {
  absl::Time expires = absl::InfiniteFuture();
  Target target = Target::kAny;

  // UNAUTHENTICATED: the login has expired.
  absl::Status CheckTime(std::string_view user, absl::Time now) const;
  // FAILED_PRECONDITION: the login's statements do not run on such a node.
  absl::Status CheckNode(std::string_view user, Target node) const;
  bool operator==(const LoginLimits&) const = default;
};

}  // namespace sextant::auth

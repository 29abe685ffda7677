// The name that marks the certificates of a cluster with agents.
//
// Any certificate of a cluster's authority grants full access, so host names add nothing between
// their holders. A process whose own certificate has this name therefore verifies only the
// authority of its peers. A machine can then change its address while nobody can sign for it.
#pragma once

namespace sextant::auth {

inline constexpr char kMemberName[] = "member.sextant.invalid";

}  // namespace sextant::auth

// Which account of this host is at the other end of a TCP connection.
//
// The processes of a local cluster have no TLS, so they admit only their own account and root. Ask
// once for each connection, because the kernel is asked each time.
//
// Thread-safety: all functions from any thread. None blocks.
#pragma once

#include <sys/types.h>

#include <optional>

#include "absl/status/status.h"

namespace sextant::channel {

// A process in whose environment this is set tells accounts apart. It is no flag, so that agents
// pass it on, and so that the programs of the previous release start with it.
inline constexpr char kOwnerOnlyVariable[] = "SEXTANT_OWNER_ONLY";
bool IsOwnerOnly();

// The owner of the socket to which `fd` is connected. Unset: that socket is on another host or is
// closed, or the kernel does not tell.
std::optional<uid_t> AccountOfPeer(int fd);

// Whether IsOwnerOnly holds, and the peer is not known to be this process's account or root.
bool IsStranger(int fd);

// FAILED_PRECONDITION: the kernel does not tell, so everybody would be a stranger.
absl::Status CheckAccountsAreKnown();

}  // namespace sextant::channel

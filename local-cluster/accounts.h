// Which accounts of the host a local cluster without TLS admits (common/channel/peer_account.h).
//
// While its folder has the file `owner-only`, its processes admit only their own account and root.
// That is a file of its own, because the previous release drops the keys of cluster.json and
// machines.json that it does not know.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "common/process/process.h"

namespace sextant::cli {

inline constexpr char kOwnerOnlyFile[] = "owner-only";
// Lets a server listen beyond its host without TLS. The previous release does so anyway.
inline constexpr char kInsecureVariable[] = "SEXTANT_INSECURE";

// Whether the cluster in `dir` has the file, or one of the regions there has.
bool AdmitsOnlyOwner(const std::string& dir);

// Comes before the file that makes the folder a cluster's, so that no new cluster is ever open.
absl::Status CloseToOtherAccounts(const std::string& dir);
// What `cluster up --insecure` does. Running processes would go on with the check, so `runs` is an
// error if there is one.
absl::Status OpenToOtherAccounts(const std::string& dir, bool is_secure, bool runs);

// Turns the check on or off in a process that is about to be started.
void SetOwnerOnly(bool is_owner_only, LaunchOptions* launch);

}  // namespace sextant::cli

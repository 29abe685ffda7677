// LockedCluster: a running cluster, local or of agents, while a command creates or drops databases.
// No other command does that meanwhile.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/client/held_lock.h"
#include "cli/command/context.h"
#include "common/run/deadline.h"
#include "local-cluster/local_cluster.h"
#include "sql/request/types.h"

namespace sextant::cli {

// What is not set is as for main.
struct WantedDatabase {
  std::string name;
  std::optional<uint32_t> readers, page_bytes;
  bool is_hidden = false;  // edges do not serve it until Reveal; a local cluster hides none
  uint32_t protection_groups = 1;
  std::optional<volume::Branch> branch;
};

class LockedCluster {
 public:
  virtual ~LockedCluster() = default;

  // Nothing if there is no such database.
  virtual std::optional<VolumeId> VolumeOf(const std::string& name) const = 0;
  // With which commands reach that database.
  virtual absl::StatusOr<GlobalOptions> OptionsOf(const std::string& name) const = 0;

  // Returns when its nodes and the edges serve it. After a failure it can be repeated.
  // ALREADY_EXISTS: the cluster has that database. FAILED_PRECONDITION: it can have only main.
  absl::Status Create(const WantedDatabase& wanted, run::Deadline deadline);
  // These are its two steps.
  virtual absl::Status CreateAndOpen(const WantedDatabase& wanted, run::Deadline deadline) = 0;
  virtual absl::Status AwaitEdges(const std::string& name, run::Deadline deadline) = 0;
  virtual absl::Status Reveal(const std::string& /*name*/, run::Deadline /*deadline*/) {
    return {};
  }
  // UNAVAILABLE: a storage node does not answer, and the call must be repeated, unless `is_forced`.
  virtual absl::Status Drop(const std::string& name, bool is_forced) = 0;
  // Such a database is left from a command that has ended.
  virtual absl::Status DropIfHidden(const std::string& /*name*/) { return {}; }

  // With users and without TLS, shards need a login with which they reach each other.
  virtual absl::Status EnsureShardLogin() = 0;
  // The same for shards that are being restored. Returns what must be run on the file of each.
  virtual absl::StatusOr<std::vector<sql::Statement>> LoginOfRestoredShards() = 0;
  // FAILED_PRECONDITION: a server or an agent would take a branch for an empty database. Without
  // TLS, edges read the users of the branch `name` with `login`, unless they have one for `parent`.
  virtual absl::Status PrepareForBranch(const std::string& name, const std::string& parent,
                                        const std::string& login) = 0;
  // ABORTED: another command has taken the lock, because this one was silent.
  virtual absl::Status CheckLock() { return {}; }
};

// `command`: its noun and verb, for others that want the lock. ABORTED: other commands have held it
// for all of `timeout`.
absl::StatusOr<std::unique_ptr<LockedCluster>> LockCluster(
    const GlobalOptions& options, const std::string& command,
    absl::Duration timeout = fleet::kCommandLockTimeout);
// `cluster` outlives the result.
std::unique_ptr<LockedCluster> AsLockedCluster(LocalCluster* cluster);
absl::StatusOr<std::unique_ptr<LockedCluster>> LockRemoteCluster(
    const GlobalOptions& options, const std::string& command,
    absl::Duration timeout = fleet::kCommandLockTimeout);

}  // namespace sextant::cli

// Changes the server programs of a running cluster, or of all regions.
//
// Everything that can refuse the change is checked before the first node is touched.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/operations/cluster/cluster.h"
#include "cli/operations/cluster/downgrade_check.h"

namespace sextant::cli {

struct UpgradeFlags {
  std::string to;
  std::string restart_with;
  bool is_back = false;
  bool is_forced = false;
  bool only_checks = false;
  int timeout_ms = 60'000;  // of one node
  int grace_ms = 10'000;
  // The absolute path of --to, or empty.
  std::string folder() const;
  absl::Duration timeout() const { return absl::Milliseconds(timeout_ms); }
  RestartOptions restart() const {
    return {.timeout = timeout(), .grace = absl::Milliseconds(grace_ms)};
  }
};

// Both are whole lines.
struct Upgraded {
  std::string summary, warnings;
};

absl::StatusOr<Upgraded> UpgradeCluster(Cluster& cluster, const UpgradeFlags& flags);

// The steps of an upgrade that each kind of cluster takes in its own way, in their order. Only the
// last one changes anything.
class ProgramChange {
 public:
  virtual ~ProgramChange() = default;

  virtual absl::StatusOr<std::vector<ProgramComparison>> Compare() = 0;
  // Waits until the cluster can spare a node, unless taking its lock has done that.
  virtual absl::Status AwaitReady() { return absl::OkStatus(); }
  // Says what Compare has found, such as "version 1.2.3".
  virtual std::string NameOfTarget() const = 0;
  // Once nodes may have been changed, an error has a hint on how to continue.
  virtual absl::StatusOr<Upgraded> Apply() = 0;
};

// These implement Cluster::LockForUpgrade.
absl::StatusOr<std::unique_ptr<ProgramChange>> LockLocalUpgrade(const GlobalOptions& options,
                                                                const UpgradeFlags& flags);
absl::StatusOr<std::unique_ptr<ProgramChange>> LockUpgradeOfAgents(const GlobalOptions& options,
                                                                   const UpgradeFlags& flags);

}  // namespace sextant::cli

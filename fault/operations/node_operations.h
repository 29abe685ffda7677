// NodeOperations: the operations of `everything` that stop, empty, replace and promote nodes.
//
// Each returns when the operator has done its part; the deployment may need longer to be healthy.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "common/base/prng.h"
#include "fault/load/load.h"
#include "fault/operations/backups.h"
#include "fault/operations/copy_log.h"
#include "fault/operations/deployment.h"

namespace sextant::fault {

class NodeOperations {
 public:
  NodeOperations(Deployment* deployment, Load* load, Backups* backups, CopyLog* copies)
      : deployment_(*deployment), load_(*load), backups_(*backups), copies_(*copies) {}

  // Waits until the clients have committed some more.
  absl::Status AwaitCommits();

  absl::Status KillLeader(const std::string& region);
  absl::Status KillReader(const std::string& region);
  absl::Status RestartAll(Prng* prng);
  absl::Status KillZone(const std::string& region, Prng* prng);
  absl::Status StartZone();
  // Stalls the links of `servers`, which are all of `zone`, until commits go on without them.
  absl::Status CutOff(const std::string& zone, const Words& servers);
  absl::Status CutOffZone(Prng* prng);
  absl::Status LoseDisk(const std::string& region, Prng* prng);
  absl::Status ReplaceSegment(const std::string& region, Prng* prng);
  absl::Status Repair(Prng* prng);
  absl::Status CopyFolder();
  absl::Status PromoteRegion();
  absl::Status ForceRegion(Prng* prng);

 private:
  // Waits until the node is up to date, and replaces in place what is reported as lost.
  absl::Status ReplaceLostSegments(const std::string& region, const std::string& node);
  absl::Status ReplaceInPlace(const std::string& region, uint32_t pg, const std::string& node);
  Words AllNodes(const std::string& region) const;
  Words ComputeNodes(const std::string& region) const;

  Deployment& deployment_;
  Load& load_;
  Backups& backups_;
  CopyLog& copies_;
  std::string zone_region_;  // of the zone that is down
  Words zone_nodes_;
  Nanos history_began_ = 0;  // with the last forced promotion
};

}  // namespace sextant::fault

// MachineOperations: the operations of `everything` that kill, empty, add, drain and replace the
// machines of agents.
//
// Each returns when the operator has done its part; the deployment may need longer to be healthy.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/prng.h"
#include "fault/operations/agent_deployment.h"
#include "fault/operations/backups.h"
#include "fault/operations/copy_log.h"
#include "fault/operations/node_operations.h"

namespace sextant::fault {

class MachineOperations {
 public:
  MachineOperations(AgentDeployment* deployment, NodeOperations* nodes, Backups* backups,
                    CopyLog* copies)
      : deployment_(*deployment), nodes_(*nodes), backups_(*backups), copies_(*copies) {}

  // Its process, or its whole machine.
  absl::Status KillLeader(const std::string& volume, Prng* prng);
  absl::Status KillReader(const std::string& volume);
  absl::Status KillZone(Prng* prng);
  absl::Status StartZone();
  // Mostly that of the writer, which keeps its clients while another node takes over.
  absl::Status CutOffZone(Prng* prng);
  // Of one storage node, or of a whole machine.
  absl::Status LoseDisk(Prng* prng);
  absl::Status Repair(Prng* prng);

  absl::Status Join() { return deployment_.AddMachine(); }
  // These three add a machine first if no zone can do without one.
  absl::Status DrainAndUndo(Prng* prng);
  absl::Status DrainAndRemove(Prng* prng);
  absl::Status LoseAndReplace(Prng* prng);

  // Until the controller reports six copies of every group, and nothing left to move.
  absl::Status AwaitSettled();

 private:
  absl::Status Run(const Words& command);
  absl::StatusOr<std::string> PickDispensable(Prng* prng);
  // Mostly kills a writer or the controller while the segments move.
  absl::Status BeginDrain(const std::string& name, Prng* prng);
  absl::Status FinishDrain(const std::string& name, const Words& nodes);
  // Until every node answers, whether it serves or not.
  absl::Status AwaitProcesses();
  // Waits until every member that runs has its segment.
  absl::Status RebuildLostSegments();

  AgentDeployment& deployment_;
  NodeOperations& nodes_;
  Backups& backups_;
  CopyLog& copies_;
  Words zone_machines_;  // of the zone that is down
};

}  // namespace sextant::fault

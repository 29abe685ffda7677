// Stage: what rounds are played on, a cluster or several regions of one database.
//
// Methods of one thread at a time, but for EndAll.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "fault/history/history_cut.h"
#include "fault/scenario/scenario.h"
#include "local-cluster/cluster_state.h"

namespace sextant::fault {

class FaultEdge;

class Stage {
 public:
  virtual ~Stage() = default;  // kills what runs

  // Starts everything, and waits until it serves.
  virtual absl::Status StartAll(absl::Duration patience) = 0;
  // From any thread: kills what runs, and starts nothing any more. How many were killed.
  virtual size_t EndAll() = 0;

  virtual Topology topology() const = 0;
  // One for each region.
  virtual std::vector<cli::ClusterState> states() const = 0;
  // Of the compute node that takes writes.
  virtual std::string LeaderEndpoint() const = 0;
  bool is_binlog() const { return states().front().settings.is_binlog(); }
  // SQL endpoints of the compute nodes, of those that lead or may take over, of those made to read.
  std::vector<std::string> ComputeEndpoints() const;
  std::vector<std::string> WriterEndpoints() const;
  std::vector<std::string> ReaderEndpoints() const;
  // The addresses of one listener (&NodeState::http or mysql) of the nodes with these endpoints.
  std::vector<std::string> ListenerAddresses(std::string cli::NodeState::*door,
                                             const std::vector<std::string>& endpoints) const;

  // Null: clients go to the nodes themselves.
  virtual const FaultEdge* edge() const { return nullptr; }

  // Returns when the fault is there. An error: the harness could not do it, or a node that should
  // have come up did not; either ends the run.
  virtual absl::Status Inflict(const Step& step) = 0;
  // Returns when the processes run again; the cluster may need longer to be whole.
  virtual absl::Status Mend(const Step& step) = 0;
  // If the last step began a second history: what may be missing in it. Told once.
  virtual std::optional<HistoryCut> TakeCut() { return std::nullopt; }

  // Waits until the leader serves and every member of every group streams, or every replica
  // follows; `idle`: and has all that there is. The message says what is missing.
  virtual absl::Status AwaitWhole(absl::Duration timeout, bool idle) = 0;
  // Kills a compute node that was taken over from, if one runs.
  virtual absl::Status RetireOldLeader() { return absl::OkStatus(); }
  // Whether a segment has collected some of its log: what it held there is in page versions alone.
  virtual bool HasCollected() const = 0;
  // Those that should run and have ended, with the ends of their logs. Each is told once.
  virtual std::vector<std::string> UnexpectedEnds() = 0;
  // How copies differ, a line for each that does (digests.h).
  virtual absl::StatusOr<std::vector<std::string>> CompareCopies() const = 0;
};

}  // namespace sextant::fault

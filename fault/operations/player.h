// OperationsPlayer: plays one plan of operations on its deployment, under load, and checks it.
#pragma once

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "fault/operations/backups.h"
#include "fault/operations/change_consumer.h"
#include "fault/operations/copy_log.h"
#include "fault/operations/deployment.h"
#include "fault/operations/machine_operations.h"
#include "fault/operations/node_operations.h"
#include "fault/operations/record_operations.h"
#include "fault/report/live_line.h"
#include "fault/report/verdict.h"
#include "fault/run/liveness_watch.h"
#include "fault/run/run.h"

namespace sextant::fault {

class OperationsPlayer {
 public:
  // `deployment` runs, and has the tables of the load. `programs`: what an upgrade goes to.
  // `previous`: the programs that it runs, if those are other ones.
  OperationsPlayer(Deployment* deployment, const RunOptions& options, uint64_t seed,
                   std::string programs, std::string previous);

  // The first operation that fails ends the faults; it is an anomaly of the round.
  Round Play();
  const LoadRecord& record() const { return load_.record(); }

 private:
  absl::Status PlayActions(LiveLine* live);
  absl::Status Perform(Operation operation, Prng* prng);
  // Perform comes here without agents, and for operations that do not differ under them.
  absl::Status PerformOnNodes(Operation operation, Prng* prng);
  std::string PickVolume(const std::string& region, Prng* prng) const;
  // What must hold after every operation.
  absl::Status CheckHealth();
  absl::Status CheckAtRest();
  absl::Status CompareShards();

  absl::Status Branch(Prng* prng);
  absl::Status KillStaging();
  absl::Status Upgrade();
  absl::Status GoBack();
  absl::Status Split(Prng* prng);
  absl::Status ChangeUsers();
  absl::Status Grow();
  // What `sextant sql` prints on the primary.
  absl::StatusOr<std::string> Sql(const std::string& sql);

  Deployment& deployment_;
  const RunOptions& options_;
  const std::string programs_, previous_;
  bool is_upgraded_ = false;  // from `previous_`
  Load load_;
  CopyLog copies_;
  Backups backups_;
  NodeOperations nodes_;
  std::unique_ptr<MachineOperations> machines_;  // null without agents
  ChangeConsumer consumer_;
  std::unique_ptr<RecordOperations> records_;  // null without a raw database
  std::unique_ptr<LivenessWatch> liveness_;    // while the load runs
  Evidence evidence_;
  Round round_;
};

}  // namespace sextant::fault

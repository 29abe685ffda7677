// RecordOperations: the raw database of a deployment, its load, and the faults of its writer.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "fault/load/record_load.h"
#include "fault/operations/deployment.h"
#include "fault/report/round.h"
#include "fault/run/liveness_watch.h"
#include "fault/run/run.h"

namespace sextant::fault {

class RecordOperations {
 public:
  // `rest`: of a leader between two bursts of appends.
  RecordOperations(Deployment* deployment, uint64_t seed, absl::Duration rest);

  // Starts the load.
  absl::Status Start();
  RecordLoad& load() { return load_; }
  // Waits until the leaders have appended so many more.
  absl::Status AwaitAppends(int64_t count);

  absl::Status KillWriter();
  // It continues after another node has taken over, with the appends that had reached it.
  absl::Status PauseWriter();
  // Restores a backup, and then an archive that has recorded some appends.
  absl::Status Restore();

  // Ends the load, and adds the anomalies of its history. `is_played`: the deployment is healthy.
  // Returns the outcome of the last read.
  absl::Status Conclude(bool is_played, const RunOptions& options, Round* round);

 private:
  // Into a new database, which must have what was acknowledged at `began`, and is dropped again.
  absl::Status CheckRestored(const std::string& target, Nanos began);

  Deployment& deployment_;
  RecordLoad load_;
  std::unique_ptr<LivenessWatch> liveness_;  // once the load has started
};

// The scenario `records`, in which no other load runs. `record` gets the times of the answers.
Round PlayRecordFaults(Deployment* deployment, const RunOptions& options, uint64_t seed,
                       LoadRecord* record);

}  // namespace sextant::fault

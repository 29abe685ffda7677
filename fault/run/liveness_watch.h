// LivenessWatch: runs the LivenessCheck beside a load, on a thread of its own.
#pragma once

#include <functional>
#include <mutex>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "common/run/periodic_task.h"
#include "fault/history/liveness.h"
#include "fault/report/round.h"
#include "local-cluster/cluster_state.h"

namespace sextant::fault {

class LivenessWatch {
 public:
  // The functions are called from any thread.
  struct Sources {
    std::function<Progress()> progress;
    std::function<std::vector<cli::ClusterState>()> volumes;  // all that the clients need
    std::string edge;  // the metrics address of the edge that they use, if any
  };

  // The load has started.
  explicit LivenessWatch(Sources sources);

  // Waits until `more` commits and reads have succeeded, a cause is named or the rule is broken.
  void AwaitVerdict(int64_t more, absl::Duration timeout);
  // Stops, and adds its findings to `round`. Call it before the load stops.
  void Finish(Round* round);

 private:
  absl::Duration Observe();
  std::vector<OperatorView> GatherViews() const;

  const Sources sources_;
  std::mutex mutex_;
  LivenessCheck check_;  // guarded by mutex_
  run::PeriodicTask task_;
};

}  // namespace sextant::fault

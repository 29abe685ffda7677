// SteadyClients: one client of each kind overwrites its own row, for history/client_pauses.h.
//
// A client of a Load picks a random node after any error, so it escapes a deposed writer by chance.
// These clients stay with a node until it refuses them, as a connection pool does.
#pragma once

#include <deque>
#include <mutex>
#include <vector>

#include "common/run/periodic_task.h"
#include "fault/history/client_pauses.h"
#include "fault/load/clock.h"
#include "fault/load/load.h"

namespace sextant::fault {

class SteadyClients {
 public:
  // Starts one client for each protocol of `load`, and one that uses the client library.
  SteadyClients(const LoadOptions& load, uint64_t row_bytes);
  ~SteadyClients();

  // Waits until every client has committed again, and all together have written more than `bytes`.
  // Only a pause beyond `limit` ends the wait earlier, and the result then has its anomalies.
  std::vector<Anomaly> AwaitCommits(uint64_t bytes, absl::Duration limit);
  absl::Duration LongestPause();

 private:
  absl::Duration Commit(size_t client, size_t* node);

  const uint64_t row_bytes_;
  const Nanos began_ = MonotonicNow();
  std::mutex mutex_;
  std::vector<ClientCommits> commits_;  // guarded by mutex_
  std::deque<SqlCaller> callers_;
  std::deque<run::PeriodicTask> tasks_;
};

}  // namespace sextant::fault

// Activity: what went on at this node in the last minutes, for the console. Internal to server/.
//
// It outlives roles, so that a node's history goes on when its role changes. Samples and events are
// bounded in number. Thread-safety: all methods from any thread; Tick from one.
#pragma once

#include <deque>
#include <mutex>

#include "absl/time/time.h"
#include "common/base/histogram.h"
#include "compute-node/sql/concurrent/contention_watch.h"
#include "compute-node/sql/statement_watch.h"
#include "sextant/v1/compute.pb.h"
#include "sql/session/client_session.h"

namespace sextant::server {

class Activity {
 public:
  static constexpr size_t kSamples = 600;  // ten minutes
  static constexpr size_t kEvents = 100;

  // A commit of this node became durable.
  void NoteCommit(absl::Duration took);
  // On a reader: so many commits became visible, so long after they were durable.
  void NoteLag(absl::Duration lag, uint64_t commits);
  // The writer gave up held log for lack of space. The next Tick makes `text` an event.
  void NoteEndedHold(const std::string& text);
  sql::StatementWatch& statements() { return statements_; }
  sql::ContentionWatch& contention() { return contention_; }
  const sql::ContentionWatch& contention() const { return contention_; }

  // To be called every second. `status`: of this node; what differs from the last one are events.
  void Tick(const v1::ComputeStatus& status, absl::Time now);
  // Whether the next Tick should get the protection groups. The more there are, the less often they
  // are compared.
  bool NeedsGroups() const;

  // Samples and events after `since_ms`, and all statements.
  void Fill(uint64_t since_ms, v1::Activity* out) const;

 private:
  void FillContention(v1::Activity* out) const;

  sql::StatementWatch statements_;
  sql::ContentionWatch contention_;
  v1::ComputeStatus last_status_;
  uint64_t last_reads_ = 0;
  uint32_t ticks_without_groups_ = 0;

  mutable std::mutex mutex_;        // of what follows
  Histogram commits_us_, lags_us_;  // of the second under way
  std::deque<v1::ActivitySample> samples_;
  std::deque<v1::ClusterEvent> events_;
  std::deque<v1::ClusterEvent> ended_holds_;  // since the last Tick
};

// Those of the sessions that wait for a lock. Their statements have no values.
void AddLockWaits(const std::vector<sql::SessionInfo>& sessions, v1::Activity* out);

}  // namespace sextant::server

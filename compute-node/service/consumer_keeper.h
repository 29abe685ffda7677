// ConsumerKeeper: keeps the log for the consumers of the binlog, on a writer or a mirror. It drives
// compute-node/consumers/consumer_positions.h.
//
// A thread of its own reads the named consumers from the database and stores their positions there.
// While anything is kept, it also reads the log, to know its size and which commits are writes.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/run/periodic_task.h"
#include "compute-node/consumers/consumer_positions.h"
#include "compute-node/redo/commit_clock.h"
#include "compute-node/service/volume_backend.h"
#include "compute-node/sql/executor.h"
#include "compute-node/volume/log_tail.h"
#include "sextant/v1/compute.pb.h"
#include "sextant/v1/volume.pb.h"

namespace sextant::server {

class ConsumerKeeper {
 public:
  // `backend` has a writer, and outlives the keeper. `retain`: --retain-s.
  ConsumerKeeper(VolumeBackend* backend, absl::Duration retain)
      : backend_(*backend), volume_(*backend->writer), positions_(retain) {}

  // Right after the volume has opened. `executor` lives until Stop has returned.
  void Start(sql::SqlExecutor* executor);
  // After the volume has stopped.
  void Stop() { task_.Stop(); }

  // What the report needs is held when it returns.
  void Report(const v1::ReportConsumerRequest& report);
  // Removes the consumer that stands for a branch. UNAVAILABLE: it is not gone yet, so ask again.
  absl::Status Release(const std::string& name);
  void FillStatus(v1::ComputeStatus* status) const;

 private:
  absl::Duration Step();
  absl::StatusOr<std::vector<sql::Row>> Query(const char* sql, sql::Row parameters = {});
  absl::Status ReadNamed(Lsn floor);
  void BeginTail(Lsn after);  // with the mutex
  // Reads one piece. True: there is more.
  absl::StatusOr<bool> FollowLog(Lsn floor);
  bool IsUpkeep(const log::RedoRecord& record) const;  // with the mutex
  void StorePositions();
  void RemoveReleased();
  bool HasBinlog();
  // The wall time of the start and the time that has elapsed since, so no step of the clock counts.
  absl::Time SteadyTime() const { return started_ + (run::Now() - started_at_); }
  std::optional<absl::Time> TimeOf(const log::RedoRecord& last);  // with the mutex

  VolumeBackend& backend_;
  compute::WriterVolume& volume_;
  const absl::Time started_ = run::WallTime();
  const Instant started_at_ = run::Now();

  // Of the thread.
  sql::SqlExecutor* executor_ = nullptr;
  Lsn opened_at_;
  std::optional<Lsn> read_at_;  // the named consumers
  std::vector<PageNo> pages_;   // of their table then
  bool is_sqlite_ = true;
  std::optional<compute::LogTail> tail_;
  compute::StampReader stamps_;
  absl::Time inherited_;  // the latest time that a commit before the opening was given
  Instant store_at_ = Instant::Min();

  mutable std::mutex mutex_;  // of what follows
  compute::ConsumerPositions positions_;
  bool knows_named_ = false;  // until then, all that the volume has is kept
  bool has_all_ = false;      // the log that is kept was read
  bool has_reports_ = false;
  Lsn floor_;
  std::set<std::string> released_;  // These are still to be removed.

  run::PeriodicTask task_;  // last: it uses the others
};

}  // namespace sextant::server

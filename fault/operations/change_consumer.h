// ChangeConsumer: follows the row changes of a run of `everything` into tables of its own, and
// checks them against the database and the clients' history.
#pragma once

#include <atomic>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "client/change_stream.h"
#include "client/volume_calls.h"
#include "common/run/thread.h"
#include "fault/history/history.h"
#include "fault/operations/deployment.h"

namespace sextant::fault {

inline constexpr char kConsumerName[] = "fault-test";

class ChangeConsumer final : private client::ChangeListener {
 public:
  // Begins with a copy, on a thread of its own.
  explicit ChangeConsumer(Deployment* deployment);
  ~ChangeConsumer() override { Stop(); }

  // Before a forced promotion: the stream may refuse to go on, and is then begun again.
  void ExpectLostHistory() { may_lose_history_ = true; }
  // Makes it a named consumer, for which every writer keeps the log. Shards have none.
  absl::Status AddName();
  // After the load has stopped. Waits for the last commit, removes the name, and returns a line for
  // the report.
  absl::StatusOr<std::string> Check(const std::vector<ListTransaction>& history);

 private:
  using Tables = std::map<std::string, std::map<int64_t, sql::Row>>;

  void Consume();
  void Stop();
  absl::Status Apply(changes::RowChange change, uint64_t lsn);
  absl::Status CheckHasAllRows();
  void ReportPosition();
  absl::Status CheckAppends(const std::vector<ListTransaction>& history) const;
  absl::Status OnSchema(changes::SchemaChange change) override;
  absl::Status OnRow(changes::RowChange change) override;
  absl::Status OnCommit(uint64_t lsn, std::optional<absl::Time> time) override;
  absl::Status OnPosition(uint64_t lsn) override;
  absl::Status OnShardPosition(const std::string& position) override;
  absl::Status OnPause() override;

  Deployment& deployment_;
  std::atomic<bool> may_lose_history_ = false;
  std::atomic<bool> is_named_ = false;
  std::atomic<bool> is_stopped_ = false;
  std::atomic<bool> has_failed_ = false;
  std::atomic<uint64_t> position_ = 0;  // 0: it needs a copy
  std::mutex mutex_;                    // of the tables
  Tables tables_;                       // every table of the load has an integer as its key
  // The thread's, until it has ended.
  std::optional<client::VolumeCalls> reports_;
  Instant report_at_ = Instant::Min();
  std::string shard_position_;
  std::vector<std::string> dropped_;         // by the commit under way
  std::vector<changes::RowChange> pending_;  // likewise
  std::map<int64_t, Lsn> appended_at_;       // the commit that told each value of a list
  int64_t commits_ = 0, copies_ = 0;
  int64_t restart_at_ = INT64_MAX;  // so many commits
  absl::Status failure_;
  run::Thread thread_;
};

}  // namespace sextant::fault

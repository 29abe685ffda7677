// AttachedVolume: puts the volume or binlog engine of a role behind the node's services, and takes
// it away again in the one safe order. It owns what stands between the two: the write lock, the SQL
// executor and the backends of the log services.
//
// Thread-safety: all methods from any thread. The log is attached before AttachSql and Detach.
#pragma once

#include <prometheus/metric_family.h>

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include "compute-node/server/role.h"
#include "compute-node/service/consumer_keeper.h"
#include "compute-node/sql/executor.h"
#include "compute-node/sql/statistics/statistics_keeper.h"
#include "compute-node/volume/write_lock.h"

namespace sextant::server {

class AttachedVolume {
 public:
  // Who writes, as far as a node that does not write knows.
  using FindWriter = std::function<std::optional<ComputeNodeAddress>()>;
  // The parts of Detach that differ between roles.
  struct Stages {
    // New calls are refused, and sessions still run. Work under way may finish here.
    std::function<void()> drain = [] {};
    // Stops the volume, which answers all that waits for it.
    std::function<void()> stop;
  };

  // `context` outlives this object. What is attached must live until Detach has returned.
  explicit AttachedVolume(const RoleContext& context) : context_(context) {}

  compute::WriteLock& write_lock() { return write_lock_; }

  // VolumeService and RedoService.
  void AttachLog(compute::WriterVolume* volume, VolumeServiceOptions options = {});
  // VolumeService alone, for reads.
  void AttachReadOnlyLog(compute::ReaderVolume* volume);
  // SqlService, over a PageVolume or a SqlEngine. With `find_writer` it only reads. A volume may
  // open while its role is being stopped, so this does nothing once Detach has begun.
  template <typename Database>
  void AttachSql(Database* database, FindWriter find_writer = nullptr) {
    std::lock_guard lock(mutex_);
    if (is_detached_) return;
    sql::SqlOptions options = OptionsFor(std::move(find_writer));
    if constexpr (std::is_same_v<Database, sql::ShardEngine>) options.shard = database;
    sql_ = std::make_unique<sql::SqlExecutor>(database, &write_lock_, std::move(options));
    context_.sql.Attach(sql_.get());
    if (keeper_ == nullptr) return;
    keeper_->Start(sql_.get());
    statistics_.emplace(sql_.get()).Start();
  }

  // Refuses new calls and ends sessions with `why`. Returns when no call uses the volume any more.
  void Detach(const absl::Status& why, const Stages& stages);

  // The sessions and named consumers that keep redo from being collected, for the status and for
  // the log.
  void AddReadHolds(v1::ComputeStatus* status) const;
  std::string NameReadHolds() const;
  void AddSqlMetrics(std::vector<prometheus::MetricFamily>* families) const;

 private:
  sql::SqlOptions OptionsFor(FindWriter find_writer) const;

  const RoleContext& context_;
  compute::WriteLock write_lock_;
  std::unique_ptr<VolumeBackend> log_;  // set before sql_; null in binlog mode
  std::unique_ptr<RedoBackend> redo_;   // null there and on a reader

  mutable std::mutex mutex_;  // guards what follows
  std::unique_ptr<sql::SqlExecutor> sql_;
  bool is_detached_ = false;
  std::unique_ptr<ConsumerKeeper> keeper_;  // set with redo_; its thread uses log_ and sql_
  std::optional<sql::StatisticsKeeper> statistics_;  // only on a writer; its thread uses sql_
};

}  // namespace sextant::server

// EdgeDatabases: the databases other than `main` that an edge serves. It follows the file of
// --databases, and keeps the last list while that file is not valid.
//
// Thread-safety: Start and Stop from one thread, the others from any.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "client/database_list.h"
#include "common/run/periodic_task.h"
#include "common/run/worker_pool.h"
#include "edge-node/server/edge_flags.h"
#include "frontend/databases.h"

namespace sextant::edge {

class EdgeDatabases final : public frontend::OtherDatabases {
 public:
  // Both outlive it.
  EdgeDatabases(const EdgeFlags* flags, run::WorkerPool* pool);
  ~EdgeDatabases() override;

  // INVALID_ARGUMENT: the file cannot be used.
  absl::Status Start();
  // Ends all sessions with `why`, and those that run a statement after `grace`.
  void Stop(const absl::Status& why, absl::Duration grace);

  std::optional<frontend::Database> Find(std::string_view name) const override;
  std::vector<frontend::Database> All() const override;
  // By name, whether each can be written.
  std::map<std::string, absl::Status> Health() const;
  bool ServesAny() const;

 private:
  class Served;

  absl::Status Reload();
  absl::Duration EverySecond();
  void Retire(const std::string& name);
  void FreeUnused();

  const EdgeFlags& flags_;
  run::WorkerPool& pool_;
  // Dropped databases wait here for their last client, so that none is destroyed from within one of
  // its own calls.
  std::vector<std::shared_ptr<Served>> retired_;
  std::vector<client::DatabaseEntry> listed_;
  absl::Status trouble_;  // with the file, as last logged

  mutable std::mutex mutex_;  // of served_, which only one thread at a time changes
  std::map<std::string, std::shared_ptr<Served>, std::less<>> served_;
  run::PeriodicTask seconds_;  // last: its thread uses all of the above
};

}  // namespace sextant::edge

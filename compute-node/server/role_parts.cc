// See role_parts.h.
#include "compute-node/server/role_parts.h"

#include <utility>

#include "compute-node/pages/grpc_storage_peer.h"
#include "compute-node/sql/sql_budget.h"

namespace sextant::server {

std::vector<std::unique_ptr<compute::StoragePeer>> MakePeers(const ComputeFlags& flags,
                                                             run::TimerQueue* timers) {
  std::vector<std::unique_ptr<compute::StoragePeer>> peers;
  for (const StorageNodeAddress& node : flags.storage_nodes) {
    compute::GrpcPeerOptions options;
    options.node = node.member.node;
    options.address = node.address;
    options.volume = flags.volume.id;
    options.max_queued_bytes = flags.max_peer_queue_bytes;
    peers.push_back(compute::MakeGrpcStoragePeer(std::move(options), timers));
  }
  return peers;
}

sql::SqlOptions MakeSqlOptions(const ComputeFlags& flags, Activity* activity) {
  sql::HeapBudget().SetLimit(static_cast<int64_t>(flags.sql_memory_bytes));
  sql::TempBudget().SetLimit(static_cast<int64_t>(flags.sql_temp_bytes));
  sql::SqlOptions options;
  options.watch = &activity->statements();
  options.contention = &activity->contention();
  options.threads = flags.sql_threads;
  options.max_sessions = flags.sql_max_sessions;
  options.max_execution_time = absl::Milliseconds(flags.sql_max_execution_ms);
  options.default_timeout = absl::Milliseconds(flags.commit_timeout_ms);
  options.idle_write_limit = absl::Milliseconds(flags.max_idle_write_ms);
  options.idle_read_limit = absl::Milliseconds(flags.max_idle_read_ms);
  return options;
}

}  // namespace sextant::server

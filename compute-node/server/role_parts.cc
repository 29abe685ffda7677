// See role_parts.h.
#include "compute-node/server/role_parts.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "compute-node/branch/grpc_parent.h"
#include "compute-node/pages/grpc_storage_peer.h"
#include "sql/sqlite/temp_file.h"

namespace sextant::server {
namespace {

// Makes a peer for each storage node that the directory has or gets.
class DirectorySource final : public compute::NodeSource {
 public:
  DirectorySource(const RoleContext& context, run::TimerQueue* timers)
      : flags_(context.flags), directory_(context.nodes), timers_(timers) {}

  std::optional<Change> TakeChange() override {
    NodeDirectory::Snapshot nodes = directory_.Get();
    if (nodes == taken_) return std::nullopt;
    taken_ = std::move(nodes);
    Change change{.holders = taken_->holders};
    for (const StorageNodeAddress& node : taken_->storage_nodes) {
      change.listed.push_back(node.member.node);
      if (!made_.insert(node.member.node).second) continue;
      change.added.push_back({node.member, MakePeer(node)});
    }
    return change;
  }
  // As of the last change that was taken.
  const ClusterNodes& nodes() const { return *taken_; }

 private:
  std::unique_ptr<compute::StoragePeer> MakePeer(const StorageNodeAddress& node) const {
    compute::GrpcPeerOptions options;
    options.node = node.member.node;
    options.address = node.address;
    options.volume = flags_.volume.id;
    options.max_queued_bytes = flags_.max_peer_queue_bytes;
    options.locate = [&directory = directory_, name = node.member.node] {
      const NodeDirectory::Snapshot nodes = directory.Get();
      const StorageNodeAddress* const listed = nodes->FindStorageNode(name);
      return listed != nullptr ? listed->address : std::string();
    };
    return compute::MakeGrpcStoragePeer(std::move(options), timers_);
  }

  const ComputeFlags& flags_;
  const NodeDirectory& directory_;
  run::TimerQueue* const timers_;
  NodeDirectory::Snapshot taken_;
  std::set<std::string> made_;
};

std::vector<compute::NodeSource::NewNode> FirstNodesOf(compute::NodeSource* source) {
  return source->TakeChange().value_or(compute::NodeSource::Change()).added;
}

std::shared_ptr<compute::ParentVolume> ParentOf(const ComputeFlags& flags) {
  if (!flags.branch.has_value()) return nullptr;
  return compute::MakeGrpcParent(flags.database, *flags.branch, flags.databases_file);
}

}  // namespace

std::vector<std::unique_ptr<compute::StoragePeer>> MakePeers(
    const RoleContext& context, run::TimerQueue* timers, compute::WriterVolumeOptions* options) {
  const auto source = std::make_shared<DirectorySource>(context, timers);
  std::vector<std::unique_ptr<compute::StoragePeer>> peers;
  for (compute::NodeSource::NewNode& node : FirstNodesOf(source.get())) {
    options->nodes.push_back(node.member);
    peers.push_back(std::move(node.peer));
  }
  options->former_cache = context.handover.cache;
  options->holders = source->nodes().holders;
  options->has_founders = source->nodes().has_founders;
  options->recovery.region = source->nodes().NumberOfRegion();
  options->node_source = source;
  options->parent = ParentOf(context.flags);
  return peers;
}

std::vector<std::unique_ptr<compute::StoragePeer>> MakePeers(
    const RoleContext& context, run::TimerQueue* timers, compute::ReaderVolumeOptions* options) {
  options->node_source = std::make_shared<DirectorySource>(context, timers);
  std::vector<std::unique_ptr<compute::StoragePeer>> peers;
  for (compute::NodeSource::NewNode& node : FirstNodesOf(options->node_source.get())) {
    options->storage_nodes.push_back(node.member.node);
    peers.push_back(std::move(node.peer));
  }
  options->parent = ParentOf(context.flags);
  return peers;
}

sql::SqlOptions MakeSqlOptions(const ComputeFlags& flags, Activity* activity) {
  sql::TempBudget().SetLimit(static_cast<int64_t>(flags.sql_temp_bytes));
  sql::SqlOptions options;
  options.watch = &activity->statements();
  options.contention = &activity->contention();
  sql::TransactionLimits& limits = options.connection.transaction;
  // Only a large transaction can be staged, so it must count as one before it reaches any limit.
  limits.cache_bytes = std::min({flags.sql_spill_bytes.value_or(limits.cache_bytes),
                                 flags.volume.writer.max_mtr_bytes / 2,
                                 static_cast<uint64_t>(sql::HeapBudget().limit()) / 4,
                                 static_cast<uint64_t>(options.connection.max_memory_bytes) / 2});
  limits.spill_bytes = flags.sql_spill_bytes.value_or(limits.spill_bytes);
  limits.commit_timeout = absl::Milliseconds(flags.commit_timeout_ms);
  options.connection.scouts = !flags.no_scout;
  options.small_table_bytes = flags.sql_small_table_bytes;
  options.threads = flags.sql_threads;
  options.max_sessions = flags.sql_max_sessions;
  options.max_execution_time = absl::Milliseconds(flags.sql_max_execution_ms);
  options.default_timeout = absl::Milliseconds(flags.commit_timeout_ms);
  options.idle_write_limit = absl::Milliseconds(flags.max_idle_write_ms);
  options.idle_read_limit = absl::Milliseconds(flags.max_idle_read_ms);
  return options;
}

}  // namespace sextant::server

// See shard_routing.h.
#include "compute-node/server/shard_routing.h"

#include <spdlog/spdlog.h>

#include "client/database_login.h"
#include "common/rpc/logging.h"
#include "common/rpc/tls.h"
#include "sql/shard/shard_name.h"

namespace sextant::server {

ShardRouting::ShardRouting(const ComputeFlags* flags, const NodeDirectory* nodes,
                           const std::string* bound)
    : flags_(*flags),
      nodes_(*nodes),
      bound_(*bound),
      shards_([this](VolumeId volume) { return FindNodes(volume); }, [this] { UseLogins(); }),
      routers_(
          [this](const sql::SessionClient& client) {
            return shards_.Open(client.identity(), client.login.target);
          },
          absl::Milliseconds(flags->max_idle_read_ms)) {}

sql::ShardEngine::Options ShardRouting::EngineOptions() {
  return {.ask_home = [this](VolumeId volume) { return shards_.writers().AskHome(volume); },
          .report_trouble =
              [](const absl::Status& trouble) {
                spdlog::warn("the writer cannot finish a commit across shards yet{}",
                             rpc::Fields("error", trouble));
              }};
}

std::vector<client::DatabaseEntry> ShardRouting::List() const {
  if (shard::DatabaseOfClients(flags_.database) != kMainDatabase) return {};
  return client::ReadShardList(flags_.databases_file)
      .value_or(std::vector<client::DatabaseEntry>());
}

absl::StatusOr<std::vector<std::string>> ShardRouting::FindNodes(VolumeId volume) const {
  UseLogins();  // before the first channel to these nodes is made
  if (volume == VolumeId()) {
    std::vector<std::string> nodes = AddressesOf(nodes_.OtherComputeNodes());
    nodes.push_back(nodes_.Self(bound_).address);
    return nodes;
  }
  if (flags_.databases_file.empty()) {
    return absl::FailedPreconditionError(
        "the database has shards, but this node was started without --databases");
  }
  return client::ReadNodesOfShard(flags_.databases_file, volume);
}

// A node with a certificate needs none. FindNodes reports a file that cannot be read.
void ShardRouting::UseLogins() const {
  if (flags_.databases_file.empty() || rpc::IsTlsOn()) return;
  const auto list = client::ReadShardList(flags_.databases_file);
  if (!list.ok()) return;
  for (const client::DatabaseEntry& entry : *list) client::UseLoginOf(entry);
}

}  // namespace sextant::server

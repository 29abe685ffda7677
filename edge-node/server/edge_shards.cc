// See edge_shards.h.
#include "edge-node/server/edge_shards.h"

#include <algorithm>
#include <utility>

#include "client/database_list.h"
#include "sql/shard/shard_name.h"

namespace sextant::edge {

EdgeShards::EdgeShards(std::string databases_file)
    : databases_file_(std::move(databases_file)),
      shards_(
          [this](VolumeId volume) { return client::ReadNodesOfShard(databases_file_, volume); }),
      routers_([this](const sql::SessionClient& client) {
        return shards_.Open(client.identity(), client.login.target);
      }) {}

std::shared_ptr<sql::SessionBackend> EdgeShards::OpenRouter(const sql::SessionClient& client) {
  return has_shards_ ? routers_.Open(client) : nullptr;
}

// EdgeDatabases reports a file that cannot be read.
void EdgeShards::EverySecond() {
  if (databases_file_.empty()) return;
  const auto list = client::ReadDatabaseList(databases_file_);
  if (!list.ok()) return;
  has_shards_ = std::ranges::any_of(*list, shard::IsShardName, &client::DatabaseEntry::name);
}

}  // namespace sextant::edge

// EdgeShards gives the clients of an edge routers, once the file of --databases lists shards. Their
// statements then go straight to the writers of the shards. Until then a compute node routes them.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <atomic>
#include <memory>
#include <string>

#include "client/shards/reader_shards.h"
#include "shards/router/router_backend.h"

namespace sextant::edge {

class EdgeShards {
 public:
  // `databases_file` may be empty.
  explicit EdgeShards(std::string databases_file);

  // Null: the database has no shards.
  std::shared_ptr<sql::SessionBackend> OpenRouter(const sql::SessionClient& client);
  void EverySecond();
  // Returns when no router runs any more.
  void Stop(const absl::Status& why) { routers_.Stop(why); }

 private:
  const std::string databases_file_;
  std::atomic<bool> has_shards_{false};
  client::ShardsByTarget shards_;
  shard::RouterBackends routers_;
};

}  // namespace sextant::edge

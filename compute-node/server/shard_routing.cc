// See shard_routing.h.
#include "compute-node/server/shard_routing.h"

#include <spdlog/spdlog.h>

#include <memory>

#include "client/shards/cluster_shards.h"
#include "common/base/text.h"
#include "common/rpc/logging.h"

namespace sextant::server {

ShardRouting::ShardRouting(const ComputeFlags* flags, const ComputeNodeAddress* self)
    : flags_(*flags),
      self_(*self),
      directory_(client::ShardDirectory::OverNetwork(
          [this](uint64_t volume) { return FindNodes(volume); })),
      routers_([this](const sql::SessionClient& client) {
        return std::make_unique<client::ClusterShards>(&directory_, client.identity());
      }) {}

sql::ShardEngine::Options ShardRouting::EngineOptions() {
  return {.ask_home = [this](uint64_t volume) { return directory_.AskHome(volume); },
          .report_trouble =
              [](const absl::Status& trouble) {
                spdlog::warn("the writer cannot finish a commit across shards yet{}",
                             rpc::Fields("error", trouble));
              }};
}

absl::StatusOr<std::vector<std::string>> ShardRouting::FindNodes(uint64_t volume) const {
  if (volume == 0) {
    std::vector<std::string> nodes = AddressesOf(flags_.OtherComputeNodes());
    nodes.push_back(self_.address);
    return nodes;
  }
  return absl::NotFoundError(Text("this node knows no compute nodes of volume ", volume));
}

}  // namespace sextant::server

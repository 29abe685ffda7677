// See shard_routing.h.
#include "compute-node/server/shard_routing.h"

#include <spdlog/spdlog.h>

#include <memory>

#include "client/database_login.h"
#include "client/shards/cluster_shards.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/logging.h"
#include "common/rpc/tls.h"

namespace sextant::server {
namespace {

// Also uses the logins in it, unless the node has a certificate.
absl::StatusOr<std::vector<client::DatabaseEntry>> LoadShardList(const std::string& path) {
  ASSIGN_OR_RETURN(std::vector<client::DatabaseEntry> list, client::ReadShardList(path));
  for (const client::DatabaseEntry& entry : list) {
    if (!rpc::IsTlsOn()) client::UseLoginOf(entry);
  }
  return list;
}

}  // namespace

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
    // The login is also needed to reach this node's own writer.
    if (!flags_.databases_file.empty()) has_shards_ = LoadShardList(flags_.databases_file).ok();
    std::vector<std::string> nodes = AddressesOf(flags_.OtherComputeNodes());
    nodes.push_back(self_.address);
    return nodes;
  }
  if (flags_.databases_file.empty()) {
    return absl::FailedPreconditionError(
        "the database has shards, but this node was started without --databases");
  }
  const auto list = LoadShardList(flags_.databases_file);
  if (!list.ok()) return absl::UnavailableError(list.status().message());
  has_shards_ = true;
  std::vector<std::string> nodes = client::NodesOfVolume(*list, VolumeId(volume));
  if (!nodes.empty()) return nodes;
  return absl::UnavailableError(Text(flags_.databases_file,
                                     " lists no compute nodes of the shard on volume ",
                                     FormatVolumeId(VolumeId(volume))));
}

void ShardRouting::EverySecond() const {
  if (has_shards_) LoadShardList(flags_.databases_file).IgnoreError();
}

}  // namespace sextant::server

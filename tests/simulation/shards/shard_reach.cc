// See shard_reach.h.
#include "tests/simulation/shards/shard_reach.h"

#include <utility>

#include "client/directory.h"
#include "common/base/status.h"
#include "common/run/clock.h"
#include "tests/simulation/shards/shard_world.h"
#include "tests/simulation/sql/sql_transport.h"

namespace sextant::simulation {

class ShardReach::WatchedTransport final : public client::Transport {
 public:
  WatchedTransport(ShardReach* reach, SqlEndpoints endpoints)
      : locks_(reach->locks_),
        inner_(&reach->world_.network, reach->caller_.process, std::move(endpoints),
               reach->world_.plan.sql.timeout) {}

  absl::StatusOr<std::unique_ptr<client::SqlStream>> Open(const std::string& address,
                                                          absl::Duration patience) override {
    ASSIGN_OR_RETURN(std::unique_ptr<client::SqlStream> stream, inner_.Open(address, patience));
    return locks_.Watch(std::move(stream));
  }
  void Ask(const std::vector<std::string>& addresses,
           const std::function<bool(const client::NodeReport&)>& hear) override {
    inner_.Ask(addresses, hear);
  }

 private:
  LockWatch& locks_;
  SqlTransport inner_;
};

ShardReach::ShardReach(ShardWorld* world, ShardCaller caller)
    : world_(*world), caller_(std::move(caller)), locks_(&world->sim) {}

ShardReach::~ShardReach() = default;

absl::StatusOr<std::vector<std::string>> ShardReach::FindNodes(VolumeId volume) const {
  const ShardVolume* const found = world_.Find(volume);
  if (found == nullptr) return absl::FailedPreconditionError("no node is known for the volume");
  std::vector<std::string> nodes;
  for (const auto& writer : found->writers()) nodes.push_back(writer->address());
  return nodes;
}

// A message may outlive its sender, so it holds nothing of the reach.
std::shared_ptr<client::NodeFinder> ShardReach::FinderOf(const std::vector<std::string>& nodes) {
  SqlEndpoints endpoints;
  for (const std::string& address : nodes) {
    ShardWriter* const writer = &world_.WriterAt(address);
    endpoints[address] = {writer->process(),
                          std::bind_front(&ShardFaults::ServeSql, &world_.faults, caller_, writer),
                          [writer] { return writer->Report(); }};
  }
  transports_.push_back(std::make_unique<WatchedTransport>(this, std::move(endpoints)));
  return std::make_shared<client::Directory>(nodes, run::Random64(), transports_.back().get());
}

client::ShardDirectory::MakeFinder ShardReach::Finders() {
  return [this](VolumeId volume) -> absl::StatusOr<std::shared_ptr<client::NodeFinder>> {
    ASSIGN_OR_RETURN(const std::vector<std::string> nodes, FindNodes(volume));
    return FinderOf(nodes);
  };
}

}  // namespace sextant::simulation

// See reader_host.h.
#include "tests/simulation/compute/reader_host.h"

#include <utility>

#include "common/base/check.h"
#include "tests/simulation/compute/left_cache.h"

namespace sextant::simulation {

ReaderHost::ReaderHost(World world, ReaderNo reader)
    : sim_(*world.links.sim),
      world_(std::move(world)),
      reader_(reader),
      process_(sim_.AddProcess()) {}

void ReaderHost::Start() {
  SEXTANT_CHECK(!is_up());
  sim_.loop.Start(process_);
  life_ = std::make_unique<Life>(&sim_, process_);
  running_ = std::make_unique<Running>();
  life_->Run([this] { Open(); });
}

std::unique_ptr<compute::StoragePeer> ReaderHost::MakePeer(NodeNo node) {
  const auto on_refused = [this, node](const protocol::ReadPagesRequest& request,
                                       const absl::Status& why) {
    if (!running_->redo->IsHeld(request.read_point)) return;
    observer().ReaderRefused(reader_, node, request, why);
  };
  auto peer = std::make_unique<NodeLink>(world_.links, life_.get(), process_, world_.nodes[node],
                                         NodeLink::Events{nullptr, on_refused});
  running_->peers[peer->node()] = peer.get();
  return peer;
}

std::vector<std::unique_ptr<compute::StoragePeer>> ReaderHost::MakePeers(
    compute::ReaderVolumeOptions* options) {
  std::vector<std::unique_ptr<compute::StoragePeer>> peers;
  if (world_.fleet_file == nullptr) {
    for (NodeNo node = 0; node < std::ssize(world_.nodes); ++node) peers.push_back(MakePeer(node));
  } else {
    options->node_source = std::make_shared<FleetFileSource>(
        world_.fleet_file, world_.nodes, std::bind_front(&ReaderHost::MakePeer, this));
    auto first = options->node_source->TakeChange().value_or(compute::NodeSource::Change());
    for (compute::NodeSource::NewNode& node : first.added) peers.push_back(std::move(node.peer));
  }
  for (const auto& peer : peers) options->storage_nodes.push_back(peer->node());
  return peers;
}

void ReaderHost::Open() {
  const ComputePlan& plan = *world_.links.plan;
  compute::ReaderVolumeOptions options;
  options.node = Text("reader-", reader_);
  options.machine.max_pending_bytes = plan.reader_pending_bytes;
  options.fetch = FetchOptions(plan);
  options.page_cache_bytes = plan.cache_bytes;
  options.page_cache_shards = 1;  // as of a writer
  options.remembered_changes = plan.remembered_changes;
  options.holds_hot_pages = reader_ % 2 == 0;
  if (!AwaitsWriter(sim_)) options.former_cache = TakeLeftCache(&sim_);
  options.tick = plan.tick;
  options.progress_interval = plan.tick;
  options.life_sign_interval = plan.followers.heartbeat;
  options.reconnect_interval = plan.reconnect_high;
  options.stream_timeout = 4 * (plan.call_timeout + plan.followers.heartbeat);
  options.read_point_grace = plan.read_point_grace;
  if (world_.make_parent) options.parent = world_.make_parent();
  auto redo = std::make_unique<RedoLink>(world_.links, life_.get(), process_, world_.computes,
                                         [this] { Published(); });
  running_->redo = redo.get();
  std::vector<std::unique_ptr<compute::StoragePeer>> peers = MakePeers(&options);
  running_->volume = std::make_unique<compute::ReaderVolume>(std::move(options), std::move(peers),
                                                             std::move(redo));
  running_->write_lock = std::make_unique<compute::WriteLock>();
  running_->sql =
      std::make_unique<SqlDoor>(&sim_, life_.get(), process_, *world_.sql, running_->volume.get(),
                                running_->write_lock.get(), /*is_read_only=*/true);
  running_->volume->Start();
  BeginWatching();
}

void ReaderHost::Published() {
  if (!is_open()) return;
  const VolumeEpoch epoch = running_->volume->epoch();
  const VolumeEpoch before = std::exchange(running_->epoch, epoch);
  if (before != VolumeEpoch() && before != epoch) sim_.Count(Rare::kReaderChangedWriter);
  observer().Published(reader_, epoch, published());
}

void ReaderHost::Kill() {
  SEXTANT_CHECK(is_up());
  sim_.Tell("reader ", reader_, " dies, ", Describe());
  CountWhatItDid();
  observer().ReaderDied(reader_);
  sim_.loop.Kill(process_);
  life_->End([this] {
    running_->write_lock->Shutdown();
    running_->sql->Close(absl::UnavailableError("the node stops"));
    running_->volume->Shutdown();
    LeaveCache(&sim_, running_->volume->HandOverCache());
    running_->errands.AwaitAll();
    running_->sql->Stop();
    running_->sql = nullptr;
    running_->write_lock = nullptr;
    running_->volume = nullptr;
  });
  running_ = nullptr;
  life_ = nullptr;
}

void ReaderHost::ServeSql(const SqlTurn& turn, const SqlAnswer& answer) {
  if (!is_open()) return answer(SqlReply{absl::UnavailableError("no writer is followed")});
  Do([this, turn, answer] { running_->sql->Serve(turn, answer); });
}

client::NodeReport ReaderHost::Report() const {
  return {.answers = true,
          .node = Text("reader-", reader_),
          .role = RoleKind::kReader,
          .epoch = running_->epoch.value()};
}

void ReaderHost::CountWhatItDid() {
  const compute::ReaderStatus status = running_->volume->status();
  if (status.counters.jumps > 1) sim_.Count(Rare::kReaderJumped);
  if (status.applied_changes > 0) sim_.Count(Rare::kRedoApplied);
  if (status.invalidated_changes > 0) sim_.Count(Rare::kPageInvalidated);
}

std::string ReaderHost::Describe() const {
  if (!is_up()) return "down";
  return Text(is_open() ? "open" : "looking for the writer", " at epoch ", running_->epoch,
              ", VDL ", published());
}

}  // namespace sextant::simulation

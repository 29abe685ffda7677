// ReaderHost: a simulated read-only compute node. The product's own ReaderVolume runs in it; this
// class is its process, and tells the checkers what it shows.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "compute-node/volume/reader_volume.h"
#include "tests/simulation/compute/reading_host.h"
#include "tests/simulation/compute/redo_link.h"

namespace sextant::simulation {

using ReaderNo = int;  // 0-based

class ReaderHost final : public ReadingHost {
 public:
  struct World {
    NodeLink::World links;
    std::vector<StorageHost*> nodes;
    std::vector<ComputeHost*> computes;
    const SqlPlan* sql = nullptr;
    const FleetListing* fleet_file = nullptr;  // null: it knows all of `nodes`
    std::function<std::shared_ptr<compute::ParentVolume>()> make_parent;  // only of a branch
  };
  ReaderHost(World world, ReaderNo reader);

  // --- life
  void Start();
  void Kill();
  bool is_up() const { return running_ != nullptr; }
  ProcessId process() const override { return process_; }
  Observer& observer() const override { return *world_.links.observer; }
  std::string Describe() const;

  bool is_open() const override { return is_up() && running_->volume->CheckOpen().ok(); }
  Lsn published() const { return running_->volume->vdl(); }

  // --- for clients, as of a ComputeHost.
  void Do(std::function<void()> errand) override {
    running_->errands.Run(life_.get(), std::move(errand));
  }
  // Lasts as long as what runs on the host.
  std::shared_ptr<compute::ServedVolume> served() override {
    return std::shared_ptr<compute::ServedVolume>(std::shared_ptr<void>(), running_->volume.get());
  }
  ReaderNo number() const override { return reader_; }
  void ServeSql(const SqlTurn& turn, const SqlAnswer& answer);
  client::NodeReport Report() const;

  // --- failover, on days when readers lead by themselves (reader_failover.cc)
  // `others`: the other readers. `claim`: this one is to be the writer.
  void WatchWriter(std::vector<ReaderHost*> others, std::function<void()> claim) {
    others_ = std::move(others);
    claim_ = std::move(claim);
  }
  // Its compute node has opened the volume as the writer.
  void NoteOpened() { has_opened_ = true; }
  compute::ComputeNodeWord Word() const;
  VolumeEpoch seen_epoch() const { return running_->failover->epoch(); }

 private:
  struct Running {  // a process's memory
    std::unique_ptr<compute::ReaderVolume> volume;
    RedoLink* redo = nullptr;                        // the volume's
    std::unique_ptr<compute::WriteLock> write_lock;  // nobody writes
    std::unique_ptr<SqlDoor> sql;
    Errands errands;
    VolumeEpoch epoch;                                   // that was published last
    std::map<std::string, compute::StoragePeer*> peers;  // the volume's, by node
    std::optional<compute::Failover> failover;
    FleetListing failover_file;  // that it was given last
  };

  std::unique_ptr<compute::StoragePeer> MakePeer(NodeNo node);
  // Returns the peers of `options->storage_nodes`.
  std::vector<std::unique_ptr<compute::StoragePeer>> MakePeers(
      compute::ReaderVolumeOptions* options);
  void Open();
  void Published();
  void CountWhatItDid();
  // --- failover
  void BeginWatching();
  void FollowFleetFile(compute::Failover* machine);
  void Tick();
  void Step(const std::function<void(compute::Failover*)>& input);
  template <typename Host>
  void Ask(size_t node, Host* host);
  size_t OtherNodes() const { return world_.computes.size() + others_.size(); }

  Sim& sim_;
  const World world_;
  const ReaderNo reader_;
  const ProcessId process_;
  std::unique_ptr<Life> life_;
  std::unique_ptr<Running> running_;
  std::vector<ReaderHost*> others_;
  std::function<void()> claim_;
  bool has_claimed_ = false, has_opened_ = false;
};

}  // namespace sextant::simulation

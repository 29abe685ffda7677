// StorageHost: a simulated storage node. The product's own StorageNode and GossipRunner run in it,
// on a simulated disk, network and clock; this class is their transport, and tells the checkers
// what passes. A process dies and starts again on the same disk.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "storage-node/server/gossip_runner.h"
#include "storage-node/server/storage_node.h"
#include "storage-node/store/journal/journal_options.h"
#include "tests/simulation/disk/sim_disk.h"
#include "tests/simulation/disk/store.h"
#include "tests/simulation/engine/errands.h"
#include "tests/simulation/network/network.h"
#include "tests/simulation/network/streams.h"

namespace sextant::simulation {

// How storage nodes are set up; drawn per seed.
struct StoragePlan {
  storage::GossipRunnerOptions gossip;
  absl::Duration patience = absl::Milliseconds(500);  // for a peer's answer
  uint64_t max_copy_bytes = 2048;                     // several replies for a group's pages
  uint64_t max_log_read_bytes = 4096;  // of a peer: more would take longer than anybody waits
  storage::UpkeepOptions upkeep;
  storage::PaceOptions pace;
  absl::Duration read_lease;
  // The model of the watchdog reports a disk that has hung so long.
  absl::Duration stuck_after = absl::Milliseconds(100);
  bool copies_keep_history = false;
  bool keeps_lineage = false;  // so that it notices Restore
  std::optional<storage::JournalOptions> journal;
};

class StorageHost;
using StorageHosts = std::vector<std::unique_ptr<StorageHost>>;

class StorageHost final : public StreamServer {
 public:
  struct World {  // what it lives in
    Sim* sim;
    Observer* observer;
    Network* network;
    Streams* streams;
    const StoragePlan* plan;
    const StorageHosts* nodes;  // all of its region, once it starts
  };
  StorageHost(World world, NodeNo node, volume::Member member);

  // Those of another region that has the volume too.
  void SetRemote(const StorageHosts* nodes) { remote_ = nodes; }

  // --- life
  void Start();
  void Kill(bool power_lost);
  // Its machine is switched off: Start() does nothing until each of these calls is undone.
  void SwitchOff();
  void SwitchOn();
  bool is_up() const { return running_ != nullptr; }
  ProcessId process() const { return process_; }
  const volume::Member& member() const { return member_; }
  SimDisk& disk() { return disk_; }

  // --- copies of its directory
  struct Snapshot {
    SimDisk::Snapshot disk;
    std::optional<std::string> lineage;
  };
  Snapshot TakeSnapshot() const { return {disk_.TakeSnapshot(), lineage_.content}; }
  // The node starts again with that. `is_noticed`: files were copied, and not the whole device.
  void Restore(const Snapshot& snapshot, bool is_noticed = true);

  // --- served; each answers once, perhaps never if the process dies
  void GetStatus(Network::Answer<protocol::NodeStatus> answer);
  void RaiseEpoch(const protocol::RaiseEpochRequest& request,
                  Network::Answer<protocol::SegmentStatus> answer);
  void CreateSegment(const protocol::CreateSegmentRequest& request,
                     Network::Answer<protocol::SegmentStatus> answer);
  void CreateSegments(const std::vector<protocol::CreateSegmentRequest>& requests,
                      Network::Answer<protocol::SegmentReplies> answer);
  void DropSegment(const protocol::DropSegmentRequest& request,
                   Network::Answer<protocol::DropSegmentReply> answer);
  void ReadLog(const protocol::ReadLogRequest& request,
               Network::Answer<protocol::ReadLogReply> answer);
  void ReadPages(const protocol::ReadPagesRequest& request,
                 Network::Answer<protocol::ReadPagesReply> answer);
  void CopyPages(const protocol::CopyPagesRequest& request,
                 Network::Answer<protocol::CopyPagesReply> answer);

  // --- StreamServer
  void StreamOpened(StreamId stream) override;
  void BatchArrived(StreamId stream, std::shared_ptr<const std::string> bytes) override;
  void ProbeArrived(StreamId stream, const protocol::EpochProbe& probe) override;
  void StreamEnded(StreamId stream) override;

  // --- for the end of the day
  std::vector<protocol::SegmentStatus> Statuses() const {
    return running_->node->Status().segments;
  }
  uint64_t gossip_requests() const { return running_->gossip->counters().requests; }

  // Whether a segment's tail is in doubt, or may be after the next start.
  bool IsInDoubt() const;
  void NoteTornFrame() { was_in_doubt_ = true; }

 private:
  class Peer;
  struct Running {  // a process's memory
    std::shared_ptr<storage::Scheduler> scheduler;
    std::unique_ptr<storage::StorageNode> node;
    Store* store = nullptr;  // the node's
    std::map<StreamId, std::unique_ptr<storage::StorageNode::AppendStream>> streams;
    std::unique_ptr<storage::GossipRunner> gossip;
    Errands errands;
  };

  void Do(std::function<void()> errand) { running_->errands.Run(life_.get(), std::move(errand)); }
  void Open();
  std::unique_ptr<storage::SegmentStore> OpenStore();
  storage::LineageFile OpenLineage();
  storage::PeerNodes Peers(const StorageHosts* nodes);
  // A failed write: the process ends itself, and something starts it again in a while.
  void EndItself();
  void CountLate(const std::string& batch);
  void CountWhatItDid();

  Sim& sim_;
  const World world_;
  const NodeNo node_;
  const volume::Member member_;
  const ProcessId process_;
  SimDisk disk_;
  storage::LineageFile lineage_;
  const StorageHosts* remote_ = nullptr;
  bool was_in_doubt_ = false;  // when it died
  bool found_unreadable_end_ = false;
  int switched_off_ = 0;
  std::unique_ptr<Life> life_;
  std::unique_ptr<Running> running_;
};

}  // namespace sextant::simulation

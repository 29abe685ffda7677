// NodeLink: a storage node as a simulated compute node reaches it (compute::StoragePeer).
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "compute-node/pages/call_batcher.h"
#include "compute-node/pages/storage_peer.h"
#include "tests/simulation/compute/compute_plan.h"
#include "tests/simulation/storage/storage_host.h"

namespace sextant::simulation {

class NodeLink final : public compute::StoragePeer {
 public:
  struct World {
    Sim* sim;
    Observer* observer;
    Network* network;
    Streams* streams;
    const ComputePlan* plan;
  };
  // What checkers are told of; either may be empty.
  struct Events {
    std::function<void(const log::EncodedBatch&)> on_send;
    std::function<void(const protocol::ReadPagesRequest&, const absl::Status&)> on_refused;
  };
  // Of the process `self`, whose life it shares.
  NodeLink(const World& world, Life* life, ProcessId self, StorageHost* node, Events events)
      : world_(world), life_(*life), self_(self), node_(*node), events_(std::move(events)) {}

  // --- compute::StoragePeer
  const std::string& node() const override { return node_.member().node; }
  void OpenStream(StreamEvents events) override;
  void SetNeeded(bool is_needed) override;
  void Reconnect(const absl::Status& why) override;
  void SendBatch(const log::EncodedBatch& batch) override;
  void SendProbe(const protocol::EpochProbe& probe) override;
  void GetStatus(absl::Duration timeout, compute::Done<protocol::NodeStatus> done) override;
  void CreateSegment(const protocol::CreateSegmentRequest& request, absl::Duration timeout,
                     compute::Done<protocol::SegmentStatus> done) override;
  void DropSegment(const protocol::DropSegmentRequest& request, absl::Duration timeout,
                   compute::Done<protocol::DropSegmentReply> done) override;
  void RaiseEpoch(const protocol::RaiseEpochRequest& request, absl::Duration timeout,
                  compute::Done<protocol::SegmentStatus> done) override;
  void ReadLog(const protocol::ReadLogRequest& request, absl::Duration timeout,
               compute::Done<protocol::ReadLogReply> done) override;
  void CopyPages(const protocol::CopyPagesRequest& request, absl::Duration timeout,
                 const compute::Done<protocol::CopyPagesReply>& done) override;
  void ReadPages(const protocol::ReadPagesRequest& request, absl::Duration timeout,
                 compute::Done<protocol::ReadPagesReply> done) override;
  void Shutdown() override;

 private:
  void Connect();
  void StreamDown();
  void CreateOne(const protocol::CreateSegmentRequest& request, absl::Duration timeout,
                 compute::Done<protocol::SegmentStatus> done);
  void CreateList(const std::vector<protocol::CreateSegmentRequest>& requests,
                  absl::Duration timeout, compute::Done<protocol::SegmentReplies> done);
  // `serve` runs at the node with the function that answers it.
  template <typename Reply>
  void Call(absl::Duration timeout, std::function<void(Network::Answer<Reply>)> serve,
            compute::Done<Reply> done);

  const World world_;
  Life& life_;
  const ProcessId self_;
  StorageHost& node_;
  const Events events_;
  compute::CallBatcher<protocol::CreateSegmentRequest> creations_{
      std::bind_front(&NodeLink::CreateOne, this), std::bind_front(&NodeLink::CreateList, this)};
  StreamEvents stream_events_;
  StreamId stream_;
  bool is_up_ = false;
  bool is_needed_ = true;
  bool is_resting_ = false;  // it did not reconnect, because it was not needed
  bool is_shut_down_ = false;
  uint64_t last_call_ = 0;
  std::map<uint64_t, std::function<void()>> calls_;  // under way, and how to give them up
};

}  // namespace sextant::simulation

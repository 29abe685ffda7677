// StorageStreams: the writer's append streams to storage nodes. It sends batches and probes, and
// turns what happens on a stream into steps of the state machines.
//
// It keeps streams to the members of all groups, to the holders, whose stray segments the writer
// thereby finds, and to nodes that were asked for lately. Without holders, every listed node is
// one.
//
// Thread-safety: the volume's mutex guards the state of each connection. The list of nodes only
// grows, under that mutex and one of its own, so either is enough to read it. An outbox has its own
// mutex too. Both are taken after the volume's.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "absl/time/time.h"
#include "common/run/timer_queue.h"
#include "compute-node/pages/storage_peer.h"
#include "compute-node/volume/ack_timer.h"
#include "compute-node/volume/outbox.h"
#include "compute-node/volume/writer_state.h"
#include "compute-node/writer/stall_watch.h"
#include "compute-node/writer/write_back_window.h"

namespace sextant::compute {

// A node that does not answer a call in this time counts as absent, and is asked again later.
inline constexpr absl::Duration kStorageCallTimeout = absl::Seconds(3);

class StorageStreams {
 public:
  // What one step has to send.
  struct Sends {
    absl::InlinedVector<std::pair<NodeIndex, Outbox*>, 8> outboxes;  // ascending
    absl::InlinedVector<std::pair<StoragePeer*, protocol::EpochProbe>, 8> probes;
  };
  // One stream to a node, from its start to its loss.
  struct Connection {
    NodeIndex node;
    uint64_t number = 0;
  };

  // How long batches took until a node, or a write quorum, had acknowledged them.
  struct AckTimes {
    std::string node;  // empty: the write quorum
    std::vector<Histogram::Bucket> micros;
  };

  // `peers` are in the order of the options' nodes.
  StorageStreams(WriterState* state, run::TimerQueue* timers,
                 std::vector<std::unique_ptr<StoragePeer>> peers);

  // --- With or without the mutex.
  std::optional<NodeIndex> NodeNamed(const std::string& name) const;
  StoragePeer& peer(NodeIndex node) const { return *NodeAt(node).peer; }

  // --- Without the mutex.
  // Opens the streams that are needed, and closes the others. One thread at a time.
  void Connect();
  // The node is about to be a member, so it gets a stream.
  void Expect(NodeIndex index);
  // No event and no answer to a call arrives after it returns.
  void Shutdown();
  void Send(const Sends& sends);
  // Sends a batch of the recovery, or replaces a stream that has stopped answering such batches.
  // False: the node is not connected.
  bool SendForOpening(const std::string& node, const log::EncodedBatch& batch);
  // Ends the stream of a node with a stalled member, and opens a new one.
  void Reconnect(const std::string& node) const;
  // The writer uses a stream once it knows the state of the segments at its end.
  void RequestSegments(Connection connection);
  // See WriterVolume.
  std::vector<AckTimes> AllAckTimes() const;

  // --- With the mutex.
  // It gets the next NodeIndex.
  void Add(const volume::Member& member, std::unique_ptr<StoragePeer> peer);
  // Other nodes keep their streams while they are members, but get no new segments.
  void SetListed(const std::vector<std::string>& names, const std::set<std::string>& holders);
  size_t size() const { return nodes_.size(); }
  const volume::Member& MemberAt(NodeIndex node) const { return nodes_[node.value()]->member; }
  bool IsListed(NodeIndex node) const { return nodes_[node.value()]->is_listed; }
  // The mutex gives batches their order. A member that has just ceased to count gets nothing.
  void Enqueue(WriterOutput::Send send, Sends* sends);
  void Enqueue(const WriterOutput::Probe& probe, Sends* sends) const;
  // Empty: no member counts at this address.
  std::optional<NodeIndex> NodeOf(MemberAddress member) const;
  std::vector<uint64_t> MemberCopyIds() const;  // see WriterVolume
  bool IsUp(NodeIndex node) const { return nodes_[node.value()]->is_up; }
  std::vector<Connection> Connections() const;
  uint64_t NetworkWrites() const;  // of batches, to all nodes together

 private:
  struct Node {
    Node(volume::Member member, std::unique_ptr<StoragePeer> peer)
        : member(std::move(member)), peer(std::move(peer)), outbox(this->peer.get()) {}
    const volume::Member member;
    const std::unique_ptr<StoragePeer> peer;
    Outbox outbox;
    bool is_listed = true;
    bool is_holder = true;
    bool is_needed = false;  // as Connect has last found it
    bool was_opened = false;
    std::optional<Instant> expected_at;  // or last seen to be a member
    bool is_up = false;
    bool is_absent = true;    // it has not answered since its last stream ended
    uint64_t connection = 0;  // counts ups and downs, so that late answers are recognized
    std::optional<uint64_t> copy_id;
    AckTimer timer;
    WriteBackWindow write_back;  // of its present stream
  };

  Node& NodeAt(NodeIndex index) const;  // with or without the mutex
  void Open(NodeIndex node);
  void OnUp(NodeIndex index);
  void OnDown(NodeIndex index, const absl::Status& why);
  void OnAbsent(NodeIndex index);
  void OnAck(NodeIndex index, const protocol::AppendAck& ack);
  void OnProbeAnswer(NodeIndex index, const protocol::EpochAnswer& answer);
  void OnSegments(Connection connection, uint64_t asked_at,
                  const absl::StatusOr<protocol::NodeStatus>& reply);
  // With the mutex.
  bool IsNeeded(Node* node, Instant now) const;
  bool IsCurrent(Connection connection) const;
  void NoteSegments(const std::string& node, uint64_t asked_at, const protocol::NodeStatus& status);

  WriterState& state_;
  run::TimerQueue& timers_;
  mutable std::mutex list_mutex_;
  std::vector<std::unique_ptr<Node>> nodes_;             // by NodeIndex
  absl::flat_hash_map<std::string, NodeIndex> indexes_;  // of nodes_, by name
  AckTimer quorum_timer_;      // follows VDL, so all batches count as group 0
  StallWatch opening_stalls_;  // has one entry for each node, because members are not settled yet
};

}  // namespace sextant::compute

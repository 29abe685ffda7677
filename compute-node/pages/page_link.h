// PageLink: page reads from one storage node, by a page channel while there is one, else by gRPC.
//
// A read starts the attempt to connect, and does not wait for it. When the connection ends, its
// unanswered reads are sent again by gRPC. One thread of the process reads the answers of all
// nodes, and runs the callbacks.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "absl/container/btree_map.h"
#include "common/channel/calls.h"
#include "common/channel/loop.h"
#include "common/run/timer_queue.h"
#include "compute-node/pages/peer_calls.h"
#include "compute-node/pages/storage_peer.h"

namespace sextant::compute {

class PageLink {
 public:
  struct Options {
    std::string node;         // that must answer: "az1-a"
    std::string host;         // "10.0.0.1:7001", by which its certificate is checked
    size_t max_reads = 4096;  // unanswered; more get RESOURCE_EXHAUSTED
    // A read that times out ends the connection if the node has been silent for so long.
    absl::Duration max_silence = absl::Seconds(2);
    // Before the next attempt to connect. Ten times as long if the node was there but had no
    // channel.
    absl::Duration reconnect_pause = absl::Seconds(1);
  };
  struct Grpc {
    // Asks the node for the address that channel::ConnectTo takes. UNIMPLEMENTED: no channels.
    std::function<void(Done<std::string>)> find_channel;
    std::function<void(const protocol::ReadPagesRequest&, absl::Duration,
                       Done<protocol::ReadPagesReply>)>
        read;
  };

  // `calls` counts what may still call back. It and `timers` outlive the link.
  PageLink(Options options, Grpc grpc, PeerCalls* calls, run::TimerQueue* timers);

  // As StoragePeer::ReadPages.
  void Read(const protocol::ReadPagesRequest& request, absl::Duration timeout,
            Done<protocol::ReadPagesReply> done);
  // Replaces Options::host for later connections.
  void MoveTo(std::string host);
  // Ends the connection. A later read connects again.
  void Disconnect();
  // Call it after PeerCalls::Close, and wait with PeerCalls::AwaitAll.
  void Close();

 private:
  enum class State { kDown, kConnecting, kOpen };
  struct Pending {
    protocol::ReadPagesRequest request;
    Instant deadline;
    Done<protocol::ReadPagesReply> done;
  };

  void Connect(const absl::StatusOr<std::string>& address);
  absl::Status TakeHello(std::string_view payload);
  absl::Status TakeAnswer(const channel::Frame& frame);
  // The connection, or the attempt at one, is over.
  void Down(const absl::Status& why, bool is_refused);
  void ArmTimerLocked(Instant due);
  void Expire(Instant due);

  const Options options_;
  const Grpc grpc_;
  PeerCalls& calls_;
  run::TimerQueue& timers_;
  const std::shared_ptr<channel::Loop> loop_;

  std::mutex mutex_;  // of what follows
  std::string host_ = options_.host;
  State state_ = State::kDown;
  Instant next_attempt_;
  bool has_warned_ = false;  // since the last connection
  std::shared_ptr<channel::Connection> connection_;
  channel::CallId last_id_;
  absl::btree_map<channel::CallId, Pending> pending_;
  Instant silent_since_ = Instant::Max();  // max: the node owes no answer
  // One timer serves all deadlines, and is left running when its read is answered.
  run::TimerQueue::Id timer_ = 0;
  Instant timer_due_ = Instant::Max();
};

}  // namespace sextant::compute

// StreamKeeper: keeps an AppendStream to one storage node open while it is needed.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "common/base/backoff.h"
#include "common/base/prng.h"
#include "compute-node/pages/append_stream.h"
#include "compute-node/pages/grpc_storage_peer.h"
#include "compute-node/pages/peer_calls.h"
#include "compute-node/pages/peer_channels.h"

namespace sextant::compute {

class StreamKeeper {
 public:
  // How batches get to the node.
  struct Route {
    std::string host;     // that was called
    std::string address;  // that answered
    bool takes_redo_channel = false;
  };
  // Asks for the status of group 0, and fills the route before it calls back.
  using AskRoute = std::function<void(Route*, Done<protocol::NodeStatus>)>;

  // All pointers outlive the keeper.
  StreamKeeper(const GrpcPeerOptions* options, PeerChannels* channels, PeerCalls* calls,
               run::TimerQueue* timers, AskRoute ask_route);

  // As StoragePeer::OpenStream and SetNeeded.
  void Open(StoragePeer::StreamEvents events);
  void SetNeeded(bool is_needed);
  // Call it after PeerCalls::Close, and wait with PeerCalls::AwaitAll.
  void Close();

  // Null while there is none.
  std::shared_ptr<AppendStream> stream();
  // Of the volume, as the node reported it when the stream was opened.
  uint32_t pg_count() const { return pg_count_; }

 private:
  void Connect();
  void OpenLink();
  std::shared_ptr<RedoLink> Link();
  void NoLink(const absl::Status& why);
  void StreamUp(std::shared_ptr<RedoLink> link);
  void StreamDown(const absl::Status& why);
  void AnnounceDown();
  void Reconnect(bool was_silent = false);

  const GrpcPeerOptions& options_;
  PeerChannels& channels_;
  PeerCalls& calls_;
  run::TimerQueue* const timers_;
  const AskRoute ask_route_;
  const std::shared_ptr<channel::Loop> loop_ = channel::Loop::Shared();
  Route route_;                        // as the last Connect() found it
  std::atomic<uint32_t> pg_count_{0};  // likewise

  std::mutex mutex_;  // of what follows
  bool is_needed_ = true;
  bool is_resting_ = false;           // no stream is being opened, because none was needed
  StoragePeer::StreamEvents events_;  // set once, before the first connection
  std::shared_ptr<AppendStream> stream_;
  std::shared_ptr<RedoLink> link_;  // the newest
  // on_up has returned, so on_down may come; and the end of a stream that waits for that.
  bool is_announced_ = false;
  std::optional<absl::Status> pending_end_;
  Prng prng_;
  Backoff backoff_;
  // They grow, because a proxy that knows only gRPC may be slow to refuse the channel.
  Backoff hello_timeouts_{absl::Seconds(3), absl::Minutes(2)};
  run::TimerQueue::Id reconnect_timer_ = 0;
  bool is_shut_down_ = false;
};

}  // namespace sextant::compute

// RedoLink: one redo channel to a storage node: batches go there, acknowledgements come back.
//
// Who sends a batch writes its shared bytes to the socket. One thread of the process reads the
// acknowledgements of all nodes, and runs the callbacks.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <span>
#include <string>

#include "absl/status/statusor.h"
#include "common/channel/loop.h"
#include "common/log/batch.h"
#include "common/protocol/storage_messages.h"

namespace sextant::compute {

class RedoLink {
 public:
  struct Options {
    std::string peer;     // for messages: "storage node az1-a (127.0.0.1:7001)"
    std::string node;     // that must answer: "az1-a"
    std::string host;     // "10.0.0.1:7001", by which its certificate is checked
    std::string address;  // as channel::ConnectTo takes it
    uint64_t max_queued_bytes = 64ull << 20;
  };
  struct Events {
    std::function<void(const protocol::AppendAck&)> on_ack;
    std::function<void(const absl::Status&)> on_end;  // last of all, once
  };
  // Called once: OK, and Start() must be called before it returns, unless nobody wants the link any
  // more and it is ended; or why there is no link.
  using Opened = std::function<void(const absl::Status&)>;

  // UNAVAILABLE: it could not even be tried; `opened` is not called then.
  static absl::StatusOr<std::shared_ptr<RedoLink>> Open(channel::Loop* loop, Options options,
                                                        Opened opened);

  void Start(Events events) { events_ = std::move(events); }
  void Send(std::span<const log::EncodedBatch> batches);  // dropped once it is ending
  void End(absl::Status why);                             // the first reason counts
  // DEADLINE_EXCEEDED for `opened`, unless the node has answered the hello.
  void GiveUpOpening();

 private:
  RedoLink(Options options, Opened opened);
  absl::Status Take(const channel::Frame& frame);
  void Over(const absl::Status& why);

  const Options options_;
  std::shared_ptr<channel::Connection> connection_;
  std::atomic<bool> is_opening_{true};
  // Of the loop's thread.
  Opened opened_;  // until it was called
  Events events_;
};

}  // namespace sextant::compute

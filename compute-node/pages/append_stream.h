// AppendStream: what goes to a storage node while a writer is connected to it, from start to end.
//
// Batches take a redo channel (redo_link.h) where the node has one. Probes take a gRPC stream
// beside it, where no sync of the node delays them, and which notices a node that is silent.
//
// Other nodes get the batches on the gRPC stream too, as a few bytes of protobuf framing and a
// slice that refers to the shared bytes. One write is under way at a time; what comes meanwhile
// waits in a bounded queue. A probe goes before the batches that wait: its answer is wanted now.
//
// Thread-safety: all methods from any thread. Acks come one at a time, and nothing after `on_end`.
#pragma once

#include <grpcpp/client_context.h>
#include <grpcpp/generic/generic_stub.h>

#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/log/batch.h"
#include "common/protocol/storage_messages.h"
#include "compute-node/pages/redo_link.h"

namespace sextant::compute {

class AppendStream final : public grpc::ClientBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer> {
 public:
  struct Options {
    std::string peer;  // for messages: "storage node az1-a (127.0.0.1:7001)"
    // Bytes that may wait. A peer that is further behind loses its stream: it then gets what it
    // lacks after reconnecting, counted from its SCL, and memory stays bounded.
    uint64_t max_queued_bytes = 64ull << 20;
  };
  struct Events {
    std::function<void(const protocol::AppendAck&)> on_ack;
    std::function<void(const protocol::EpochAnswer&)> on_answer;
    std::function<void(const absl::Status&)> on_end;  // last of all, once
  };

  // Starts it; it keeps itself alive until on_end has run. `link`, if any, has just opened.
  static std::shared_ptr<AppendStream> Start(const std::shared_ptr<grpc::Channel>& channel,
                                             std::shared_ptr<RedoLink> link, Options options,
                                             Events events);
  void Send(std::span<const log::EncodedBatch> batches);  // dropped once the stream is ending
  // The same; only the newest probe waits.
  void Send(const protocol::EpochProbe& probe);
  void End(absl::Status why);  // the first reason counts
  void Cancel();

  // gRPC's side.
  void OnReadDone(bool ok) override;
  void OnWriteDone(bool ok) override;
  void OnDone(const grpc::Status& status) override;

 private:
  AppendStream(std::shared_ptr<RedoLink> link, Options options, Events events);
  void WriteNextLocked();  // unless something is being written
  void PartOver();

  const std::shared_ptr<RedoLink> link_;  // null: batches go by gRPC
  const Options options_;
  Events events_;
  grpc::ClientContext context_;
  grpc::ByteBuffer incoming_;
  std::shared_ptr<AppendStream> self_;  // until all of it has ended

  std::mutex mutex_;
  std::deque<std::shared_ptr<const std::string>> queue_;
  uint64_t queued_bytes_ = 0;
  std::vector<protocol::EpochProbe> probes_;  // the newest with a question of room, and without
  grpc::ByteBuffer outgoing_;
  bool is_writing_ = false;
  bool is_ending_ = false;
  int open_parts_;    // the gRPC stream, and the link
  absl::Status why_;  // OK until it is known
};

}  // namespace sextant::compute

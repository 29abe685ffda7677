// See redo_channel.h.
#include "storage-node/server/redo_channel.h"

#include <unistd.h>

#include <utility>
#include <vector>

#include "common/base/text.h"
#include "common/channel/page_hello.h"
#include "common/channel/sockets.h"
#include "common/rpc/frame_message.h"
#include "common/rpc/logging.h"
#include "common/rpc/storage_wire.h"
#include "sextant/v1/storage.pb.h"
#include "spdlog/spdlog.h"
#include "storage-node/server/append_stream.h"

namespace sextant::storage {
namespace {

constexpr uint64_t kMaxUnreadAckBytes = 256 << 10;

// One writer's batches. All of the loop's thread, but for Send.
class RedoStream {
 public:
  explicit RedoStream(StorageNode* node) : node_(node) {}

  absl::Status Take(channel::Connection* connection, const channel::Frame& frame) {
    if (frame.kind == channel::FrameKind::kBatch) {
      stream_->Append(std::make_shared<const std::string>(frame.payload));
      return absl::OkStatus();
    }
    v1::RedoHello hello;
    if (frame.kind != channel::FrameKind::kHello || !rpc::Parse(frame, &hello)) {
      return absl::InvalidArgumentError("a writer sent a message that only storage nodes may send");
    }
    stream_ = node_->OpenStream(
        [connection](std::vector<protocol::AppendAck> acks) { Send(std::move(acks), connection); });
    hello.set_node(node_->StatusOf(PgId(0)).node);
    connection->Send(channel::FrameKind::kHello, rpc::Payload(hello));
    return absl::OkStatus();
  }

 private:
  static void Send(std::vector<protocol::AppendAck> acks, channel::Connection* connection) {
    std::vector<protocol::AppendAck> newest;
    MergeAcks(std::move(acks), &newest);
    v1::AppendResponse response;
    for (const protocol::AppendAck& ack : newest) rpc::ToProto(ack, response.add_acks());
    connection->Send(channel::FrameKind::kAcks, rpc::Payload(response));
  }

  StorageNode* const node_;
  std::unique_ptr<StorageNode::AppendStream> stream_;  // once the hello has come
};

}  // namespace

void RedoChannel::Take(int fd) {
  std::lock_guard lock(mutex_);
  if (loop_ == nullptr) {
    ::close(fd);
    return;
  }
  const std::string address = channel::RemoteAddress(fd);
  const auto stream = std::make_shared<RedoStream>(node_);
  loop_->Add(fd, {.peer = Text("the writer at ", address), .reads_below_bytes = kMaxUnreadAckBytes},
             {[this, stream](channel::Connection* connection, const channel::Frame& frame) {
                if (channel::IsPageHello(frame)) return pages_->Take(connection);
                return stream->Take(connection, frame);
              },
              [address](const absl::Status& why) {
                const bool is_usual = absl::IsUnavailable(why) || absl::IsCancelled(why);
                spdlog::log(is_usual ? spdlog::level::debug : spdlog::level::warn,
                            "a redo channel ended{}", rpc::Fields("peer", address, "error", why));
              }},
             tls_ != nullptr ? tls_->Accept(/*needs_certificate=*/true) : nullptr);
}

size_t RedoChannel::open_connections() {
  std::lock_guard lock(mutex_);
  return loop_ != nullptr ? loop_->open_connections() : 0;
}

void RedoChannel::EndAll() {
  std::unique_ptr<channel::Loop> loop;
  std::lock_guard lock(mutex_);
  loop.swap(loop_);  // The loop is destroyed after the lock is released.
}

}  // namespace sextant::storage

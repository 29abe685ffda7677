// See redo_link.h.
#include "compute-node/pages/redo_link.h"

#include <utility>

#include "absl/container/inlined_vector.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/dial.h"
#include "common/rpc/frame_message.h"
#include "common/rpc/storage_wire.h"
#include "sextant/v1/storage.pb.h"

namespace sextant::compute {

RedoLink::RedoLink(Options options, Opened opened)
    : options_(std::move(options)), opened_(std::move(opened)) {}

absl::StatusOr<std::shared_ptr<RedoLink>> RedoLink::Open(channel::Loop* loop, Options options,
                                                         Opened opened) {
  const std::shared_ptr<RedoLink> link(new RedoLink(std::move(options), std::move(opened)));
  const Options& to = link->options_;
  // The connection holds the link until it has ended.
  const auto take = [link](auto*, const channel::Frame& frame) { return link->Take(frame); };
  const auto ended = [link](const absl::Status& why) { link->Over(why); };
  const channel::ConnectionOptions limits{.peer = to.peer, .max_queued_bytes = to.max_queued_bytes};
  ASSIGN_OR_RETURN(link->connection_,
                   rpc::DialFrames(loop, to.address, to.host, limits, {take, ended}));
  // Nothing comes back before this has left.
  link->connection_->Send(channel::FrameKind::kHello, rpc::Payload(v1::RedoHello()));
  return link;
}

void RedoLink::Send(std::span<const log::EncodedBatch> batches) {
  absl::InlinedVector<std::shared_ptr<const std::string>, 4> payloads;
  for (const log::EncodedBatch& batch : batches) payloads.push_back(batch.bytes);
  connection_->SendAll(channel::FrameKind::kBatch, {payloads.data(), payloads.size()});
}

void RedoLink::End(absl::Status why) { connection_->End(std::move(why)); }

void RedoLink::GiveUpOpening() {
  if (is_opening_) End(absl::DeadlineExceededError(Text(options_.peer, " does not answer redo")));
}

absl::Status RedoLink::Take(const channel::Frame& frame) {
  if (frame.kind == channel::FrameKind::kHello) {
    v1::RedoHello hello;
    if (!rpc::Parse(frame, &hello) || hello.node() != options_.node) {
      return absl::FailedPreconditionError(
          Text(options_.peer, " has another name on its redo channel: ", hello.node()));
    }
    is_opening_ = false;
    std::exchange(opened_, nullptr)(absl::OkStatus());
    return absl::OkStatus();
  }
  v1::AppendResponse response;
  if (frame.kind != channel::FrameKind::kAcks || !rpc::Parse(frame, &response)) {
    return absl::DataLossError(Text(options_.peer, " sent an acknowledgement that is malformed"));
  }
  for (const v1::AppendAck& ack : response.acks()) events_.on_ack(rpc::FromProto(ack));
  return absl::OkStatus();
}

void RedoLink::Over(const absl::Status& why) {
  if (opened_) return std::exchange(opened_, nullptr)(why);
  if (events_.on_end) events_.on_end(why);
}

}  // namespace sextant::compute

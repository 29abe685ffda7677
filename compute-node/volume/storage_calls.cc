// See storage_calls.h.
#include "compute-node/volume/storage_calls.h"

#include <utility>
#include <variant>

#include "common/base/text.h"
#include "common/rpc/clock.h"
#include "common/rpc/logging.h"
#include "spdlog/spdlog.h"

namespace sextant::compute {
namespace {

using SegmentReply = absl::StatusOr<protocol::SegmentStatus>;

// For calls that create or drop a segment, which wait for a disk.
constexpr absl::Duration kDiskCallTimeout = absl::Seconds(15);

absl::Status UnknownNode(const std::string& node) {
  return absl::UnavailableError(
      Text("no storage node is known to hold this member", node.empty() ? "" : ": ", node));
}

}  // namespace

void StorageCalls::Start(const Opening::Duty& duty) {
  std::visit([this](const auto& call) { Call(call); }, duty);
}

void StorageCalls::Start(const WriterOutput& output) {
  for (const WriterOutput::RaiseEpoch& raise : output.raise_epochs) Call(raise);
  for (const WriterOutput::CreateSegment& create : output.creates) Call(create);
  for (const WriterOutput::DropSegment& drop : output.drops) Call(drop);
  for (const auto& [pg, reason] : output.undone) {
    spdlog::warn("the writer undoes a replacement{}", rpc::Fields("pg", pg, "reason", reason));
  }
}

StoragePeer* StorageCalls::PeerNamed(const std::string& name) const {
  const std::optional<NodeIndex> node = streams_.NodeNamed(name);
  return node ? &streams_.peer(*node) : nullptr;
}

// --- for Opening

template <typename Input>
void StorageCalls::AnswerOpening(const Input& input) {
  WriterState::Lock lock = state_.lock();
  if (state_.is_shut_down() || state_.has_writer()) return;
  input(state_.opening(), rpc::SteadyNow());
  state_.FinishStep(std::move(lock));
}

void StorageCalls::Call(const Opening::AskNode& ask) {
  const auto done = [this, node = ask.node](const absl::StatusOr<protocol::NodeStatus>& reply) {
    AnswerOpening([&](Opening& opening, Instant now) { opening.NodeAnswered(node, reply, now); });
  };
  PeerNamed(ask.node)->GetStatus(kStorageCallTimeout, done);
}

void StorageCalls::Call(const Opening::CreateSegment& create) {
  const auto done = [this, node = create.node](const SegmentReply& reply) {
    AnswerOpening([&](Opening& opening, Instant now) { opening.SegmentCreated(node, reply, now); });
  };
  PeerNamed(create.node)->CreateSegment(create.request, kDiskCallTimeout, done);
}

void StorageCalls::Call(const Opening::CreateCopy& copy) {
  const auto done = [this, duty = copy.duty](const SegmentReply& reply) {
    AnswerOpening(
        [&](Opening& opening, Instant now) { opening.CopyCreated(duty, reply.status(), now); });
  };
  PeerNamed(copy.node)->CreateSegment(copy.duty.request, kDiskCallTimeout, done);
}

void StorageCalls::Call(const Opening::RaiseEpoch& raise) {
  const auto done = [this, member = raise.duty.member,
                     round = raise.duty.round](const SegmentReply& reply) {
    AnswerOpening(
        [&](Opening& opening, Instant now) { opening.EpochRaised(member, reply, now, round); });
  };
  const std::optional<NodeIndex> node = streams_.NodeNamed(raise.node);
  if (!node) return done(UnknownNode(raise.node));
  streams_.Expect(*node);
  streams_.peer(*node).RaiseEpoch(raise.duty.request, kStorageCallTimeout, done);
}

void StorageCalls::Call(const Opening::ReadLog& read) {
  const auto done =
      [this, member = read.duty.member](const absl::StatusOr<protocol::ReadLogReply>& reply) {
        AnswerOpening([&](Opening& opening, Instant now) { opening.LogRead(member, reply, now); });
      };
  StoragePeer* const peer = PeerNamed(read.node);
  if (peer == nullptr) return done(UnknownNode(read.node));
  peer->ReadLog(read.duty.request, kStorageCallTimeout, done);
}

void StorageCalls::Call(const Opening::SendBatch& send) {
  // The answer comes as an acknowledgement on the stream.
  if (streams_.SendForOpening(send.node, send.duty.batch)) return;
  const protocol::AppendAck ack{
      .segment = {send.duty.batch.header.volume, send.duty.member.pg},
      .status = absl::UnavailableError(Text("storage node ", send.node, " is not connected"))};
  AnswerOpening(
      [&](Opening& opening, Instant now) { opening.BatchAcked(send.duty.member, ack, now); });
}

// --- for Writer

// An answer can outlast a replacement, and must not count for the next member in the slot.
bool StorageCalls::IsOfFormerMember(MemberAddress member, const std::string& node) const {
  const std::string& present = state_.writer().NodeAt(member);
  return !present.empty() && present != node;
}

void StorageCalls::Call(const WriterOutput::RaiseEpoch& raise) {
  StoragePeer* const peer = PeerNamed(raise.node);
  if (peer == nullptr) return;
  const auto done = [this, member = raise.member, node = raise.node](const SegmentReply& reply) {
    WriterState::Lock lock = state_.lock();
    if (state_.is_shut_down() || IsOfFormerMember(member, node)) return;
    state_.writer().EpochRaised(member, reply);
    state_.FinishStep(std::move(lock));
  };
  peer->RaiseEpoch(raise.request, kStorageCallTimeout, done);
}

void StorageCalls::Call(const WriterOutput::CreateSegment& create) {
  const std::optional<NodeIndex> node = streams_.NodeNamed(create.node);
  if (!node) return;
  const auto done = [this, index = *node, name = create.node,
                     member = create.member](const SegmentReply& reply) {
    WriterState::Lock lock = state_.lock();
    if (state_.is_shut_down() || IsOfFormerMember(member, name)) return;
    state_.writer().SegmentCreated(member, reply);
    // A node without a stream is asked when its stream comes up.
    if (!streams_.IsUp(index)) state_.writer().MemberDown(member);
    state_.FinishStep(std::move(lock));
    if (reply.ok()) return;
    spdlog::warn("a new member's segment is not created yet{}",
                 rpc::Fields("storage_node", name, "pg", member.pg, "error", reply.status()));
  };
  streams_.peer(*node).CreateSegment(create.request, kDiskCallTimeout, done);
}

void StorageCalls::Call(const WriterOutput::DropSegment& drop) {
  const std::optional<NodeIndex> index = streams_.NodeNamed(drop.node);
  {
    // A node that has left the cluster is given up. If it is listed again, its segments are found.
    const WriterState::Lock lock = state_.lock();
    if (!index || (!streams_.IsListed(*index) && !streams_.IsUp(*index))) {
      return state_.writer().SegmentDropped(
          drop.node, drop.request.segment, absl::FailedPreconditionError("the node is not listed"));
    }
  }
  const auto done = [this, node = drop.node, segment = drop.request.segment](
                        const absl::StatusOr<protocol::DropSegmentReply>& reply) {
    if (reply.ok()) {
      spdlog::info("a segment that was replaced is dropped{}",
                   rpc::Fields("storage_node", node, "pg", segment.pg));
    }
    const WriterState::Lock lock = state_.lock();
    if (!state_.is_shut_down()) state_.writer().SegmentDropped(node, segment, reply.status());
  };
  streams_.peer(*index).DropSegment(drop.request, kDiskCallTimeout, done);
}

}  // namespace sextant::compute

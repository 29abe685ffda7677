// See node_link.h.
#include "tests/simulation/compute/node_link.h"

#include <algorithm>
#include <utility>

namespace sextant::simulation {
namespace {

absl::Status ShutDownError() { return absl::UnavailableError("this side is shutting down"); }

}  // namespace

// --- the stream

void NodeLink::OpenStream(StreamEvents events) {
  stream_events_ = std::move(events);
  Connect();
}

void NodeLink::SetNeeded(bool is_needed) {
  if (Life::IsOver()) return;
  is_needed_ = is_needed;
  if (!is_needed) return world_.streams->Close(stream_);
  if (is_resting_) Connect();
}

void NodeLink::Reconnect(const absl::Status& why) {
  if (!is_up_ || Life::IsOver()) return;
  world_.sim->Tell("stream ", stream_, " to ", node(), " is ended: ", why.message());
  world_.streams->Close(stream_);
}

// Events of the loop are no threads of the process: each is begun for it.
void NodeLink::Connect() {
  if (is_shut_down_ || Life::IsOver()) return;
  is_resting_ = !is_needed_;
  if (is_resting_) return;
  stream_ = world_.streams->Open(self_, node_.process(),
                                 {.on_up =
                                      [this] {
                                        life_.Run([this] {
                                          if (is_shut_down_) return;
                                          is_up_ = true;
                                          stream_events_.on_up();
                                        });
                                      },
                                  .on_ack =
                                      [this](const protocol::AppendAck& ack) {
                                        life_.Run([this, ack] {
                                          if (is_up_) stream_events_.on_ack(ack);
                                        });
                                      },
                                  .on_answer =
                                      [this](const protocol::EpochAnswer& answer) {
                                        life_.Run([this, answer] {
                                          if (is_up_ && stream_events_.on_answer)
                                            stream_events_.on_answer(answer);
                                        });
                                      },
                                  .on_down = [this] { life_.Run([this] { StreamDown(); }); }});
}

void NodeLink::StreamDown() {
  if (is_shut_down_) return;
  if (std::exchange(is_up_, false)) {
    stream_events_.on_down(absl::UnavailableError("reset"));
  } else if (stream_events_.on_absent) {
    stream_events_.on_absent();
  }
  const absl::Duration pause =
      world_.sim->Between(world_.plan->reconnect_low, world_.plan->reconnect_high);
  world_.sim->loop.After(pause, self_, [this] { Connect(); });
}

void NodeLink::SendBatch(const log::EncodedBatch& batch) {
  if (!is_up_ || Life::IsOver()) return;
  if (events_.on_send) events_.on_send(batch);
  world_.streams->Send(stream_, batch.bytes);
}

void NodeLink::SendProbe(const protocol::EpochProbe& probe) {
  if (is_up_ && !Life::IsOver()) world_.streams->Send(stream_, probe);
}

// --- calls

template <typename Reply>
void NodeLink::Call(absl::Duration timeout, std::function<void(Network::Answer<Reply>)> serve,
                    compute::Done<Reply> done) {
  if (is_shut_down_ || Life::IsOver()) return done(ShutDownError());
  const uint64_t call = ++last_call_;
  calls_[call] = [done] { done(ShutDownError()); };
  world_.network->Call<Reply>(self_, node_.process(), std::min(timeout, world_.plan->call_timeout),
                              std::move(serve), [this, call, done](absl::StatusOr<Reply> reply) {
                                if (calls_.erase(call) == 0) return;
                                life_.Run([&] { done(std::move(reply)); });
                              });
}

void NodeLink::GetStatus(absl::Duration timeout, compute::Done<protocol::NodeStatus> done) {
  Call<protocol::NodeStatus>(
      timeout, [node = &node_](auto answer) { node->GetStatus(std::move(answer)); },
      std::move(done));
}

void NodeLink::CreateSegment(const protocol::CreateSegmentRequest& request, absl::Duration timeout,
                             compute::Done<protocol::SegmentStatus> done) {
  if (!world_.plan->creates_in_lists) return CreateOne(request, timeout, std::move(done));
  creations_.Call(request, timeout, std::move(done));
}

void NodeLink::CreateList(const std::vector<protocol::CreateSegmentRequest>& requests,
                          absl::Duration timeout, compute::Done<protocol::SegmentReplies> done) {
  Call<protocol::SegmentReplies>(
      timeout,
      [node = &node_, requests](auto answer) { node->CreateSegments(requests, std::move(answer)); },
      std::move(done));
}

void NodeLink::CreateOne(const protocol::CreateSegmentRequest& request, absl::Duration timeout,
                         compute::Done<protocol::SegmentStatus> done) {
  Call<protocol::SegmentStatus>(
      timeout,
      [node = &node_, request](auto answer) { node->CreateSegment(request, std::move(answer)); },
      std::move(done));
}

void NodeLink::DropSegment(const protocol::DropSegmentRequest& request, absl::Duration timeout,
                           compute::Done<protocol::DropSegmentReply> done) {
  Call<protocol::DropSegmentReply>(
      timeout,
      [node = &node_, request](auto answer) { node->DropSegment(request, std::move(answer)); },
      std::move(done));
}

void NodeLink::RaiseEpoch(const protocol::RaiseEpochRequest& request, absl::Duration timeout,
                          compute::Done<protocol::SegmentStatus> done) {
  Call<protocol::SegmentStatus>(
      timeout,
      [node = &node_, request](auto answer) { node->RaiseEpoch(request, std::move(answer)); },
      std::move(done));
}

void NodeLink::ReadLog(const protocol::ReadLogRequest& request, absl::Duration timeout,
                       compute::Done<protocol::ReadLogReply> done) {
  protocol::ReadLogRequest smaller = request;
  smaller.max_bytes = std::min(request.max_bytes, world_.plan->max_log_read_bytes);
  Call<protocol::ReadLogReply>(
      timeout, [node = &node_, smaller](auto answer) { node->ReadLog(smaller, std::move(answer)); },
      std::move(done));
}

void NodeLink::CopyPages(const protocol::CopyPagesRequest& request, absl::Duration timeout,
                         const compute::Done<protocol::CopyPagesReply>& done) {
  protocol::CopyPagesRequest smaller = request;
  smaller.max_bytes = std::min(request.max_bytes, world_.plan->max_log_read_bytes);
  Call<protocol::CopyPagesReply>(
      timeout,
      [node = &node_, smaller](auto answer) { node->CopyPages(smaller, std::move(answer)); }, done);
}

void NodeLink::ReadPages(const protocol::ReadPagesRequest& request, absl::Duration timeout,
                         compute::Done<protocol::ReadPagesReply> done) {
  Call<protocol::ReadPagesReply>(
      timeout,
      [node = &node_, request](auto answer) { node->ReadPages(request, std::move(answer)); },
      [this, request, done = std::move(done)](absl::StatusOr<protocol::ReadPagesReply> reply) {
        const bool is_refused = absl::IsOutOfRange(reply.status()) && !Life::IsOver();
        if (is_refused && events_.on_refused) events_.on_refused(request, reply.status());
        done(std::move(reply));
      });
}

void NodeLink::Shutdown() {
  is_shut_down_ = true;
  is_up_ = false;
  for (const auto& [call, give_up] : std::exchange(calls_, {})) give_up();
}

}  // namespace sextant::simulation

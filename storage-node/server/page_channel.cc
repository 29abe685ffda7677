// See page_channel.h.
#include "storage-node/server/page_channel.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "common/channel/page_hello.h"
#include "common/rpc/frame_message.h"
#include "common/rpc/logging.h"
#include "common/rpc/storage_wire.h"
#include "common/run/clock.h"
#include "spdlog/spdlog.h"

namespace sextant::storage {
namespace {

// A read of more pages would keep the others waiting for longer than a hand-off takes.
constexpr size_t kMaxSmallReadPages = 4;
// Reads that take longer on average wait for the disk, which can serve several at a time.
constexpr absl::Duration kFastRead = absl::Microseconds(250);
// One read whose thread was preempted must not decide the average.
constexpr absl::Duration kLongestSample = absl::Milliseconds(1);
constexpr int64_t kSamples = 16;
// These threads mostly sleep, so their number suits a disk and not the processors.
constexpr int kSmallReadsAtOnce = 32;

bool IsSmallRead(const protocol::ReadPagesRequest& request) {
  return request.pages.size() <= kMaxSmallReadPages;
}

void SendCallError(channel::Connection* connection, channel::CallId id, const absl::Status& error) {
  connection->SendSoon(channel::FrameKind::kCallError,
                       std::make_shared<const std::string>(channel::CallErrorPayload(id, error)));
}

void LogPageChannelEnd(const absl::Status& why) {
  const bool is_usual = absl::IsUnavailable(why) || absl::IsCancelled(why);
  spdlog::log(is_usual ? spdlog::level::debug : spdlog::level::warn, "a page channel ended{}",
              rpc::Fields("error", why));
}

}  // namespace

PageChannel::PageChannel(StorageNode* node, int worker_threads, size_t max_queued_reads)
    : node_(*node),
      small_reads_("page-workers", kSmallReadsAtOnce, max_queued_reads),
      bulk_reads_("bulk-workers", worker_threads, max_queued_reads),
      loop_(std::make_unique<channel::Loop>("page-channel", channel::Loop::kMostSilent)) {}

absl::Status PageChannel::Take(channel::Connection* connection) {
  const std::string hello = channel::PageHelloAnswer(node_.StatusOf(PgId(0)).node);
  connection->Send(channel::FrameKind::kHello, std::make_shared<const std::string>(hello));
  std::lock_guard lock(mutex_);
  connection->MoveTo(loop_.get(), {[this](channel::Connection* from, const channel::Frame& frame) {
                                     return TakeRequest(from, frame);
                                   },
                                   LogPageChannelEnd});
  return absl::OkStatus();
}

absl::Status PageChannel::TakeRequest(channel::Connection* connection,
                                      const channel::Frame& frame) {
  const std::optional<channel::CallFrame> call = channel::ParseCall(frame);
  v1::ReadPagesRequest wire;
  if (frame.kind != channel::FrameKind::kPageRequest || !call || !rpc::Parse(call->body, &wire)) {
    return absl::InvalidArgumentError("a compute node sent a frame that is not a page request");
  }
  absl::StatusOr<protocol::ReadPagesRequest> request = rpc::FromProto(wire);
  if (!request.ok()) {
    SendCallError(connection, call->id, request.status());
    return absl::OkStatus();
  }
  if (IsSmallRead(*request) && absl::Nanoseconds(mean_read_ns_.load()) < kFastRead) {
    Answer(connection, call->id, *request);
    return absl::OkStatus();
  }
  run::WorkerPool& workers = IsSmallRead(*request) ? small_reads_ : bulk_reads_;
  const bool is_taken =
      workers.TryPost([this, to = connection->shared_from_this(), id = call->id,
                       request = *std::move(request)] { Answer(to.get(), id, request); });
  if (!is_taken) {
    SendCallError(connection, call->id,
                  absl::ResourceExhaustedError("too many reads are waiting, try elsewhere"));
  }
  return absl::OkStatus();
}

void PageChannel::Answer(channel::Connection* connection, channel::CallId id,
                         const protocol::ReadPagesRequest& request) {
  const Instant begin = run::Now();
  absl::StatusOr<protocol::ReadPagesReply> reply = node_.ReadPages(request);
  if (IsSmallRead(request)) NoteDuration(run::Now() - begin);
  if (!reply.ok()) return SendCallError(connection, id, reply.status());
  v1::ReadPagesResponse response;
  rpc::ToProto(*std::move(reply), request, &response);
  connection->SendSoon(channel::FrameKind::kPageReply, rpc::Payload(id, response));
}

// Threads may overwrite each other's samples, which an average can bear.
void PageChannel::NoteDuration(absl::Duration took) {
  const int64_t sample = absl::ToInt64Nanoseconds(std::min(took, kLongestSample));
  const int64_t mean = mean_read_ns_.load(std::memory_order_relaxed);
  mean_read_ns_.store(mean + (sample - mean) / kSamples, std::memory_order_relaxed);
}

size_t PageChannel::open_connections() {
  std::lock_guard lock(mutex_);
  return loop_ != nullptr ? loop_->open_connections() : 0;
}

void PageChannel::EndAll() {
  std::unique_ptr<channel::Loop> loop;
  std::lock_guard lock(mutex_);
  loop.swap(loop_);  // destroyed after the lock is released
}

}  // namespace sextant::storage

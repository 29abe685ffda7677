// See grpc_storage_peer.h.
#include "compute-node/pages/grpc_storage_peer.h"

#include <grpcpp/grpcpp.h>

#include <atomic>
#include <functional>
#include <mutex>
#include <optional>
#include <random>
#include <utility>
#include <vector>

#include "common/base/backoff.h"
#include "common/base/prng.h"
#include "common/base/text.h"
#include "common/rpc/channel.h"
#include "common/rpc/logging.h"
#include "common/rpc/storage_wire.h"
#include "common/rpc/tls.h"
#include "compute-node/pages/append_stream.h"
#include "compute-node/pages/call_batcher.h"
#include "compute-node/pages/page_link.h"
#include "compute-node/pages/peer_calls.h"
#include "sextant/v1/storage.grpc.pb.h"
#include "spdlog/spdlog.h"

namespace sextant::compute {
namespace {

constexpr absl::Duration kConnectTimeout = absl::Seconds(3);

using Stub = v1::StorageService::Stub;

// The messages and methods for one request and for a list of them.
template <typename Request>
struct SegmentCalls;
template <>
struct SegmentCalls<protocol::CreateSegmentRequest> {
  using One = v1::CreateSegmentRequest;
  using List = v1::CreateSegmentsRequest;
  static void StartOne(Stub& stub, auto... call) {
    stub.async()->CreateSegment(std::move(call)...);
  }
  static void StartList(Stub& stub, auto... call) {
    stub.async()->CreateSegments(std::move(call)...);
  }
};
template <>
struct SegmentCalls<protocol::RaiseEpochRequest> {
  using One = v1::RaiseEpochRequest;
  using List = v1::RaiseEpochsRequest;
  static void StartOne(Stub& stub, auto... call) { stub.async()->RaiseEpoch(std::move(call)...); }
  static void StartList(Stub& stub, auto... call) { stub.async()->RaiseEpochs(std::move(call)...); }
};

class GrpcStoragePeer final : public StoragePeer {
 public:
  GrpcStoragePeer(GrpcPeerOptions options, run::TimerQueue* timers)
      : options_(std::move(options)),
        timers_(timers),
        calls_(NameAt(options_.address)),
        pages_({options_.node, options_.address},
               {std::bind_front(&GrpcStoragePeer::FindChannel, this),
                std::bind_front(&GrpcStoragePeer::ReadPagesByGrpc, this)},
               &calls_, timers),
        creations_(MakeBatcher<protocol::CreateSegmentRequest>()),
        claims_(MakeBatcher<protocol::RaiseEpochRequest>()),
        address_(options_.address),
        prng_(std::random_device()()),
        backoff_(options_.reconnect_min, options_.reconnect_max) {}

  ~GrpcStoragePeer() override { Shutdown(); }

  const std::string& node() const override { return options_.node; }

  void OpenStream(StreamEvents events) override {
    {
      std::lock_guard lock(mutex_);
      events_ = std::move(events);
    }
    Connect();
  }

  void SetNeeded(bool is_needed) override {
    std::unique_lock lock(mutex_);
    is_needed_ = is_needed;
    const bool resumes = is_needed && std::exchange(is_resting_, false);
    const std::shared_ptr<AppendStream> stream = stream_;
    lock.unlock();
    if (resumes) Connect();
    if (is_needed) return;
    if (stream) stream->Cancel();
    pages_.Disconnect();
    // A call under way would be the last to refer to its channel, on one of gRPC's threads.
    if (calls_.IsIdle()) TakeChannels();
  }

  void SendBatch(const log::EncodedBatch& batch) override {
    if (const auto stream = Stream()) stream->Send({&batch, 1});
  }

  void SendBatches(const std::vector<log::EncodedBatch>& batches) override {
    if (const auto stream = Stream()) stream->Send(batches);
  }

  void SendProbe(const protocol::EpochProbe& probe) override {
    if (const auto stream = Stream()) stream->Send(probe);
  }

  void GetStatus(absl::Duration timeout, Done<protocol::NodeStatus> done) override {
    AskStatus(std::nullopt, timeout + kTimePerSegment * pg_count_.load(), std::move(done),
              /*route=*/nullptr);
  }

  void GetGroupStatus(PgId pg, absl::Duration timeout, Done<protocol::NodeStatus> done) override {
    AskStatus(pg, timeout, std::move(done), /*route=*/nullptr);
  }

  // `route`, if any, is told how batches get to the node.
  struct Route {
    std::string host;     // that was called
    std::string address;  // that answered
    bool takes_redo_channel = false;
  };
  static Route RouteOf(const std::string& host, const grpc::ClientContext& context,
                       const v1::NodeStatus& status) {
    return {host, context.peer(),
            rpc::IsTlsOn() ? status.takes_redo_channel_by_tls() : status.takes_redo_channel()};
  }
  void AskStatus(std::optional<PgId> pg, absl::Duration timeout, Done<protocol::NodeStatus> done,
                 Route* route) {
    v1::GetStatusRequest wire;
    wire.set_takes_repeats(true);
    wire.set_volume(options_.volume.value());
    if (pg.has_value()) wire.set_pg(pg->value());
    calls_.Call<v1::GetStatusRequest, v1::NodeStatus, protocol::NodeStatus>(
        std::move(wire), timeout, std::move(done),
        [this, route](grpc::ClientContext* context, auto* request, auto* response, auto finish) {
          const std::shared_ptr<const Channels> node = ToNode();
          node->control->async()->GetStatus(context, request, response,
                                            [=, host = node->address, finish = std::move(finish)](
                                                const grpc::Status& status) mutable {
                                              if (route != nullptr)
                                                *route = RouteOf(host, *context, *response);
                                              finish(status);
                                            });
        },
        [volume = options_.volume](const v1::NodeStatus& response) {
          return rpc::FromProto(response, volume);
        });
  }

  void CreateSegment(const protocol::CreateSegmentRequest& request, absl::Duration timeout,
                     Done<protocol::SegmentStatus> done) override {
    creations_.Call(request, timeout, std::move(done));
  }

  void DropSegment(const protocol::DropSegmentRequest& request, absl::Duration timeout,
                   Done<protocol::DropSegmentReply> done) override {
    v1::DropSegmentRequest wire;
    rpc::ToProto(request, &wire);
    calls_.Call<v1::DropSegmentRequest, v1::DropSegmentResponse, protocol::DropSegmentReply>(
        std::move(wire), timeout, std::move(done),
        [this](auto* context, auto* request, auto* response, auto finish) {
          ToNode()->control->async()->DropSegment(context, request, response, std::move(finish));
        },
        [](const v1::DropSegmentResponse&) -> absl::StatusOr<protocol::DropSegmentReply> {
          return protocol::DropSegmentReply();
        });
  }

  void RaiseEpoch(const protocol::RaiseEpochRequest& request, absl::Duration timeout,
                  Done<protocol::SegmentStatus> done) override {
    // The claims of group 0 tell readers that a writer lives, so they wait behind no others.
    if (request.segment.pg == PgId(0)) return SendOne(request, timeout, std::move(done));
    claims_.Call(request, timeout, std::move(done));
  }

  void CopyPages(const protocol::CopyPagesRequest& request, absl::Duration timeout,
                 const Done<protocol::CopyPagesReply>& done) override {
    v1::CopyPagesRequest wire;
    rpc::ToProto(request, &wire);
    calls_.Call<v1::CopyPagesRequest, v1::CopyPagesResponse, protocol::CopyPagesReply>(
        std::move(wire), timeout, done,
        [this](auto* context, auto* request, auto* response, auto finish) {
          ToNode()->reads->async()->CopyPages(context, request, response, std::move(finish));
        },
        [](const v1::CopyPagesResponse& response) { return rpc::FromProto(response); });
  }

  void ReadLog(const protocol::ReadLogRequest& request, absl::Duration timeout,
               Done<protocol::ReadLogReply> done) override {
    v1::ReadLogRequest wire;
    rpc::ToProto(request, &wire);
    calls_.Call<v1::ReadLogRequest, v1::ReadLogResponse, protocol::ReadLogReply>(
        std::move(wire), timeout, std::move(done),
        [this](auto* context, auto* request, auto* response, auto finish) {
          ToNode()->reads->async()->ReadLog(context, request, response, std::move(finish));
        },
        [segment = request.segment](const v1::ReadLogResponse& response) {
          return rpc::FromProto(response, segment);
        });
  }

  void ReadPages(const protocol::ReadPagesRequest& request, absl::Duration timeout,
                 Done<protocol::ReadPagesReply> done) override {
    pages_.Read(request, timeout, std::move(done));
  }

  void FindChannel(Done<std::string> done) {
    const auto route = std::make_shared<Route>();
    const auto answered =
        [route, done = std::move(done)](const absl::StatusOr<protocol::NodeStatus>& status) {
          if (!status.ok()) return done(status.status());
          if (route->takes_redo_channel) return done(route->address);
          done(absl::UnimplementedError("the node takes no channels"));
        };
    AskStatus(PgId(0), kConnectTimeout, answered, route.get());
  }

  void ReadPagesByGrpc(const protocol::ReadPagesRequest& request, absl::Duration timeout,
                       Done<protocol::ReadPagesReply> done) {
    v1::ReadPagesRequest wire;
    rpc::ToProto(request, &wire);
    calls_.Call<v1::ReadPagesRequest, v1::ReadPagesResponse, protocol::ReadPagesReply>(
        std::move(wire), timeout, std::move(done),
        [this](auto* context, auto* request, auto* response, auto finish) {
          ToNode()->reads->async()->ReadPages(context, request, response, std::move(finish));
        },
        [request](v1::ReadPagesResponse& response) {
          return rpc::FromProto(std::move(response), request);
        });
  }

  void Shutdown() override {
    calls_.Close();
    pages_.Close();
    std::shared_ptr<AppendStream> stream;
    std::shared_ptr<RedoLink> link;
    run::TimerQueue::Id timer = 0;
    {
      std::lock_guard lock(mutex_);
      is_shut_down_ = true;
      stream = stream_;
      link = link_;
      timer = std::exchange(reconnect_timer_, 0);
    }
    if (stream) stream->Cancel();
    if (link) link->End(absl::CancelledError("closed by this side"));
    if (timer != 0 && timers_->Cancel(timer)) calls_.End();
    calls_.AwaitAll();
  }

 private:
  struct Channels {
    explicit Channels(const std::string& address)
        : address(address),
          channel(rpc::MakeChannel(address)),
          control(v1::StorageService::NewStub(channel)),
          reads(v1::StorageService::NewStub(rpc::MakeChannel(address))) {}
    const std::string address;
    const std::shared_ptr<grpc::Channel> channel;
    const std::unique_ptr<Stub> control, reads;
  };
  std::string NameAt(const std::string& address) const {
    return Text("storage node ", options_.node, " (", address, ")");
  }
  std::shared_ptr<const Channels> ToNode() {
    std::unique_lock lock(mutex_);
    std::string address = options_.locate != nullptr ? options_.locate() : "";
    if (address.empty()) address = address_;
    if (channels_ != nullptr && address == address_) return channels_;
    address_ = address;
    const auto moved = std::make_shared<const Channels>(address);
    const auto old = std::exchange(channels_, moved);  // destroyed without the mutex
    calls_.Rename(NameAt(address));
    lock.unlock();
    pages_.MoveTo(address);
    return moved;
  }

  // The caller destroys them, without the mutex. The next call makes new ones.
  std::shared_ptr<const Channels> TakeChannels() {
    std::lock_guard lock(mutex_);
    return std::exchange(channels_, nullptr);
  }

  std::shared_ptr<AppendStream> Stream() {
    std::lock_guard lock(mutex_);
    return stream_;
  }

  template <typename Request>
  CallBatcher<Request> MakeBatcher() {
    return {[this](const Request& request, absl::Duration timeout, auto done) {
              this->SendOne(request, timeout, std::move(done));
            },
            [this](const std::vector<Request>& requests, absl::Duration timeout, auto done) {
              this->SendList(requests, timeout, std::move(done));
            }};
  }

  template <typename Request>
  void SendOne(const Request& request, absl::Duration timeout, Done<protocol::SegmentStatus> done) {
    typename SegmentCalls<Request>::One wire;
    rpc::ToProto(request, &wire);
    calls_.Call<decltype(wire), v1::SegmentStatus, protocol::SegmentStatus>(
        std::move(wire), timeout, std::move(done),
        [this](auto... call) {
          SegmentCalls<Request>::StartOne(*ToNode()->control, std::move(call)...);
        },
        [](const v1::SegmentStatus& response) { return rpc::FromProto(response); });
  }

  template <typename Request>
  void SendList(const std::vector<Request>& requests, absl::Duration timeout,
                Done<protocol::SegmentReplies> done) {
    typename SegmentCalls<Request>::List wire;
    rpc::ToProto(requests, &wire);
    calls_.Call<decltype(wire), v1::SegmentReplies, protocol::SegmentReplies>(
        std::move(wire), timeout, std::move(done),
        [this](auto... call) {
          SegmentCalls<Request>::StartList(*ToNode()->control, std::move(call)...);
        },
        [count = requests.size()](const v1::SegmentReplies& response) {
          return rpc::FromProto(response, count);
        });
  }

  // A stream to a node that is away would be "up" until gRPC finds out: ask for its status first.
  void Connect() {
    const auto answered = [this](const absl::StatusOr<protocol::NodeStatus>& status) {
      if (!status.ok()) return Reconnect(/*was_silent=*/true);
      if (status->node != options_.node) {
        spdlog::error(
            "the storage node at this address does not have the configured name{}",
            rpc::Fields("address", route_.host, "expected", options_.node, "name", status->node));
        return Reconnect();
      }
      for (const protocol::SegmentStatus& segment : status->segments) {
        pg_count_ = segment.descriptor.geometry.pg_count;
      }
      if (!route_.takes_redo_channel) return StreamUp(nullptr);
      OpenLink();
    };
    AskStatus(PgId(0), kConnectTimeout, answered, &route_);
  }

  void OpenLink() {
    if (!calls_.Begin()) return;
    const auto opened = [this](const absl::Status& status) {
      if (status.ok()) {
        StreamUp(Link());
      } else if (absl::IsFailedPrecondition(status)) {
        Reconnect();  // another node is there by now
      } else {
        NoLink(status);
      }
      calls_.End();
    };
    std::unique_lock lock(mutex_);
    auto link = RedoLink::Open(
        loop_.get(),
        {calls_.peer(), options_.node, route_.host, route_.address, options_.max_queued_bytes},
        opened);
    if (link.ok()) {
      link_ = *std::move(link);
      if (is_shut_down_) link_->End(absl::CancelledError("closed by this side"));
      return;
    }
    lock.unlock();
    opened(link.status());
  }

  std::shared_ptr<RedoLink> Link() {
    std::lock_guard lock(mutex_);
    return link_;
  }

  // What lies between may know gRPC alone.
  void NoLink(const absl::Status& why) {
    if (!absl::IsCancelled(why)) {
      spdlog::warn("no redo channel to a storage node; sending batches by gRPC{}",
                   rpc::Fields("node", options_.node, "error", why));
    }
    StreamUp(nullptr);
  }

  void StreamUp(std::shared_ptr<RedoLink> link) {
    if (!calls_.Begin()) return;
    {
      std::lock_guard lock(mutex_);
      backoff_.Reset();
      if (channels_ == nullptr) channels_ = std::make_shared<const Channels>(address_);
      stream_ = AppendStream::Start(
          channels_->channel, std::move(link), {calls_.peer(), options_.max_queued_bytes},
          {[this](const protocol::AppendAck& ack) { events_.on_ack(ack); },
           [this](const protocol::EpochAnswer& answer) {
             if (events_.on_answer) events_.on_answer(answer);
           },
           [this](const absl::Status& why) { StreamDown(why); }});
    }
    events_.on_up();
    bool is_over = false;
    {
      std::lock_guard lock(mutex_);
      is_announced_ = true;
      is_over = pending_end_.has_value();
    }
    if (is_over) AnnounceDown();
  }

  void StreamDown(const absl::Status& why) {
    {
      std::lock_guard lock(mutex_);
      stream_ = nullptr;
      pending_end_ = why;
      if (!is_announced_) return;  // on_up is still under way: StreamUp goes on
    }
    AnnounceDown();
  }

  void AnnounceDown() {
    absl::Status why;
    bool is_wanted = false;
    {
      std::lock_guard lock(mutex_);
      if (!pending_end_) return;
      why = *std::exchange(pending_end_, std::nullopt);
      is_announced_ = false;
      is_wanted = !is_shut_down_;
    }
    if (is_wanted) events_.on_down(why);
    Reconnect();
    calls_.End();
  }

  void Reconnect(bool was_silent = false) {
    if (!calls_.Begin()) return;
    std::unique_lock lock(mutex_);
    if (!is_needed_) {
      is_resting_ = true;
      backoff_.Reset();
      lock.unlock();
      return calls_.End();
    }
    const absl::Duration delay = backoff_.Next() * (50 + static_cast<int>(prng_.Below(100))) / 100;
    reconnect_timer_ = timers_->After(delay, [this, was_silent] {
      {
        std::lock_guard lock(mutex_);
        reconnect_timer_ = 0;
      }
      if (was_silent) RenewChannels();
      Connect();
      calls_.End();
    });
    if (!is_shut_down_ || !timers_->Cancel(std::exchange(reconnect_timer_, 0))) return;
    lock.unlock();  // the peer may be destroyed as soon as the call has ended
    calls_.End();
  }

  // The wait was ours: what the channels put off by themselves would only keep a node that is back
  // waiting. A name that was gone they would look up again after two minutes, at worst.
  void RenewChannels() {
    auto renewed = std::make_shared<const Channels>(ToNode()->address);
    std::lock_guard lock(mutex_);
    if (address_ == renewed->address) channels_.swap(renewed);
  }

  const GrpcPeerOptions options_;
  run::TimerQueue* const timers_;
  PeerCalls calls_;
  PageLink pages_;
  const std::shared_ptr<channel::Loop> loop_ = channel::Loop::Shared();
  Route route_;                        // as the last Connect() found it
  std::atomic<uint32_t> pg_count_{0};  // likewise
  CallBatcher<protocol::CreateSegmentRequest> creations_;
  CallBatcher<protocol::RaiseEpochRequest> claims_;

  std::mutex mutex_;
  std::string address_;
  std::shared_ptr<const Channels> channels_;  // to address_; null until a call needs them
  bool is_needed_ = true;
  bool is_resting_ = false;  // no stream is being opened, because none was needed
  StreamEvents events_;      // set once, before the first connection
  std::shared_ptr<AppendStream> stream_;
  std::shared_ptr<RedoLink> link_;  // the newest
  // on_up has returned, so on_down may come; and the end of a stream that waits for that.
  bool is_announced_ = false;
  std::optional<absl::Status> pending_end_;
  Prng prng_;
  Backoff backoff_;
  run::TimerQueue::Id reconnect_timer_ = 0;
  bool is_shut_down_ = false;
};

}  // namespace

std::unique_ptr<StoragePeer> MakeGrpcStoragePeer(GrpcPeerOptions options, run::TimerQueue* timers) {
  return std::make_unique<GrpcStoragePeer>(std::move(options), timers);
}

}  // namespace sextant::compute

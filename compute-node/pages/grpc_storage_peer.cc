// See grpc_storage_peer.h. The calls are here, the connections in peer_channels.h, and the stream
// in stream_keeper.h.
#include "compute-node/pages/grpc_storage_peer.h"

#include <grpcpp/grpcpp.h>

#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "common/rpc/storage_wire.h"
#include "common/rpc/tls.h"
#include "compute-node/pages/call_batcher.h"
#include "compute-node/pages/page_link.h"
#include "compute-node/pages/stream_keeper.h"

namespace sextant::compute {
namespace {

constexpr absl::Duration kConnectTimeout = absl::Seconds(3);

using Stubs = PeerChannels::Stubs;
using Route = StreamKeeper::Route;
using Async = class v1::StorageService::Stub::async;
template <typename Wire, typename Response>
using Method = void (Async::*)(grpc::ClientContext*, const Wire*, Response*,
                               std::function<void(grpc::Status)>);

class GrpcStoragePeer final : public StoragePeer {
 public:
  GrpcStoragePeer(GrpcPeerOptions options, run::TimerQueue* timers)
      : options_(std::move(options)),
        calls_(NameAt(options_.address)),
        channels_(options_.address, options_.locate,
                  std::bind_front(&GrpcStoragePeer::NoteAddress, this)),
        pages_({options_.node, options_.address},
               {std::bind_front(&GrpcStoragePeer::FindChannel, this),
                std::bind_front(&GrpcStoragePeer::ReadPagesByGrpc, this)},
               &calls_, timers),
        creations_(MakeBatcher<protocol::CreateSegmentRequest>(&Async::CreateSegment,
                                                               &Async::CreateSegments)),
        claims_(MakeBatcher<protocol::RaiseEpochRequest>(&Async::RaiseEpoch, &Async::RaiseEpochs)),
        keeper_(&options_, &channels_, &calls_, timers,
                std::bind_front(&GrpcStoragePeer::AskStatus, this, PgId(0), kConnectTimeout)) {}

  ~GrpcStoragePeer() override { Shutdown(); }

  const std::string& node() const override { return options_.node; }

  void OpenStream(StreamEvents events) override { keeper_.Open(std::move(events)); }

  void SetNeeded(bool is_needed) override {
    keeper_.SetNeeded(is_needed);
    if (is_needed) return;
    pages_.Disconnect();
    // A call under way would be the last to refer to its channel, on one of gRPC's threads.
    if (calls_.IsIdle()) channels_.Take();
  }

  void Reconnect(const absl::Status& why) override {
    if (const auto stream = keeper_.stream()) stream->End(why);
  }

  void SendBatch(const log::EncodedBatch& batch) override {
    if (const auto stream = keeper_.stream()) stream->Send({&batch, 1});
  }

  void SendBatches(const std::vector<log::EncodedBatch>& batches) override {
    if (const auto stream = keeper_.stream()) stream->Send(batches);
  }

  void SendProbe(const protocol::EpochProbe& probe) override {
    if (const auto stream = keeper_.stream()) stream->Send(probe);
  }

  void GetStatus(absl::Duration timeout, Done<protocol::NodeStatus> done) override {
    AskStatus(std::nullopt, timeout + kTimePerSegment * keeper_.pg_count(), /*route=*/nullptr,
              std::move(done));
  }

  void GetGroupStatus(PgId pg, absl::Duration timeout, Done<protocol::NodeStatus> done) override {
    AskStatus(pg, timeout, /*route=*/nullptr, std::move(done));
  }

  void CreateSegment(const protocol::CreateSegmentRequest& request, absl::Duration timeout,
                     Done<protocol::SegmentStatus> done) override {
    creations_.Call(request, timeout, std::move(done));
  }

  void DropSegment(const protocol::DropSegmentRequest& request, absl::Duration timeout,
                   Done<protocol::DropSegmentReply> done) override {
    Call(&Stubs::control, &Async::DropSegment, request, timeout, std::move(done),
         [](const v1::DropSegmentResponse&) { return protocol::DropSegmentReply(); });
  }

  void RaiseEpoch(const protocol::RaiseEpochRequest& request, absl::Duration timeout,
                  Done<protocol::SegmentStatus> done) override {
    if (request.segment.pg != PgId(0)) return claims_.Call(request, timeout, std::move(done));
    // The claims of group 0 tell readers that a writer lives, so they wait behind no others.
    Call(&Stubs::control, &Async::RaiseEpoch, request, timeout, std::move(done), ReplyOfSegment);
  }

  void CopyPages(const protocol::CopyPagesRequest& request, absl::Duration timeout,
                 const Done<protocol::CopyPagesReply>& done) override {
    Call(&Stubs::reads, &Async::CopyPages, request, timeout, done,
         [](const v1::CopyPagesResponse& response) { return rpc::FromProto(response); });
  }

  void ReadLog(const protocol::ReadLogRequest& request, absl::Duration timeout,
               Done<protocol::ReadLogReply> done) override {
    Call(&Stubs::reads, &Async::ReadLog, request, timeout, std::move(done),
         [segment = request.segment](const v1::ReadLogResponse& response) {
           return rpc::FromProto(response, segment);
         });
  }

  void ReadPages(const protocol::ReadPagesRequest& request, absl::Duration timeout,
                 Done<protocol::ReadPagesReply> done) override {
    pages_.Read(request, timeout, std::move(done));
  }

  void Shutdown() override {
    calls_.Close();
    pages_.Close();
    keeper_.Close();
    calls_.AwaitAll();
  }

 private:
  static absl::StatusOr<protocol::SegmentStatus> ReplyOfSegment(const v1::SegmentStatus& response) {
    return rpc::FromProto(response);
  }

  std::string NameAt(const std::string& address) const {
    return Text("storage node ", options_.node, " (", address, ")");
  }

  void NoteAddress(const std::string& address) {
    calls_.Rename(NameAt(address));
    pages_.MoveTo(address);
  }

  // `convert` makes the reply of the response.
  template <typename Wire, typename Response, typename Request, typename Reply, typename Convert>
  void Call(v1::StorageService::Stub Stubs::*stub, Method<Wire, Response> method,
            const Request& request, absl::Duration timeout, Done<Reply> done, Convert convert) {
    Wire wire;
    rpc::ToProto(request, &wire);
    const auto start = [=, this](auto... call) {
      const std::shared_ptr<Stubs> node = channels_.Get();
      (((*node).*stub).async()->*method)(std::move(call)...);
    };
    calls_.Call<Wire, Response, Reply>(std::move(wire), timeout, std::move(done), start,
                                       std::move(convert));
  }

  template <typename Request, typename One, typename List>
  CallBatcher<Request> MakeBatcher(Method<One, v1::SegmentStatus> one,
                                   Method<List, v1::SegmentReplies> list) {
    return {[this, one](const Request& request, absl::Duration timeout, auto done) {
              this->Call(&Stubs::control, one, request, timeout, std::move(done), ReplyOfSegment);
            },
            [this, list](const std::vector<Request>& requests, absl::Duration timeout, auto done) {
              this->Call(&Stubs::control, list, requests, timeout, std::move(done),
                         [count = requests.size()](const v1::SegmentReplies& response) {
                           return rpc::FromProto(response, count);
                         });
            }};
  }

  // `route`, if any, is filled before `done` is called.
  void AskStatus(std::optional<PgId> pg, absl::Duration timeout, Route* route,
                 Done<protocol::NodeStatus> done) {
    v1::GetStatusRequest wire;
    wire.set_takes_repeats(true);
    wire.set_volume(options_.volume.value());
    if (pg.has_value()) wire.set_pg(pg->value());
    const auto start = [this, route](auto* context, auto* request, auto* response, auto finish) {
      const std::shared_ptr<Stubs> node = channels_.Get();
      auto answered = [=, host = node->address,
                       finish = std::move(finish)](const grpc::Status& status) mutable {
        const bool takes_channel =
            rpc::IsTlsOn() ? response->takes_redo_channel_by_tls() : response->takes_redo_channel();
        if (route != nullptr) *route = {host, context->peer(), takes_channel};
        finish(status);
      };
      node->control.async()->GetStatus(context, request, response, std::move(answered));
    };
    calls_.Call<v1::GetStatusRequest, v1::NodeStatus, protocol::NodeStatus>(
        std::move(wire), timeout, std::move(done), start, rpc::FromPeer);
  }

  void FindChannel(Done<std::string> done) {
    const auto route = std::make_shared<Route>();
    const auto answered =
        [route, done = std::move(done)](const absl::StatusOr<protocol::NodeStatus>& status) {
          if (!status.ok()) return done(status.status());
          if (route->takes_redo_channel) return done(route->address);
          done(absl::UnimplementedError("the node takes no channels"));
        };
    AskStatus(PgId(0), kConnectTimeout, route.get(), answered);
  }

  void ReadPagesByGrpc(const protocol::ReadPagesRequest& request, absl::Duration timeout,
                       Done<protocol::ReadPagesReply> done) {
    Call(&Stubs::reads, &Async::ReadPages, request, timeout, std::move(done),
         [request](v1::ReadPagesResponse& response) {
           return rpc::FromProto(std::move(response), request);
         });
  }

  const GrpcPeerOptions options_;
  PeerCalls calls_;
  PeerChannels channels_;
  PageLink pages_;
  CallBatcher<protocol::CreateSegmentRequest> creations_;
  CallBatcher<protocol::RaiseEpochRequest> claims_;
  StreamKeeper keeper_;
};

}  // namespace

std::unique_ptr<StoragePeer> MakeGrpcStoragePeer(GrpcPeerOptions options, run::TimerQueue* timers) {
  return std::make_unique<GrpcStoragePeer>(std::move(options), timers);
}

}  // namespace sextant::compute

// See other_regions.h.
#include "compute-node/region/other_regions.h"

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <grpcpp/support/sync_stream.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <mutex>
#include <set>
#include <tuple>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/node_connection.h"
#include "common/rpc/redo_wire.h"
#include "common/rpc/region_wire.h"
#include "common/rpc/status.h"
#include "common/rpc/status_wire.h"
#include "common/rpc/unlimited_channel.h"
#include "sextant/v1/redo.grpc.pb.h"
#include "sextant/v1/volume.grpc.pb.h"

namespace sextant::server {
namespace {

constexpr std::chrono::seconds kClaimTimeout(10);

}  // namespace

std::optional<Origin> NewestOf(const std::vector<ComputeNodeAddress>& nodes,
                               const std::vector<absl::StatusOr<v1::ComputeStatus>>& answers,
                               VolumeEpoch epoch, Lsn vdl) {
  const auto rank = [](const Origin& o) { return std::tuple(o.epoch, o.writes, o.vdl); };
  std::optional<Origin> newest;
  for (size_t i = 0; i < nodes.size(); ++i) {
    if (!answers[i].ok() || !rpc::IsOpen(*answers[i])) continue;
    const v1::ComputeStatus& status = *answers[i];
    const bool writes = rpc::RoleOf(status) == RoleKind::kWriter;
    if (!writes && rpc::RoleOf(status) != RoleKind::kMirror) continue;
    const Origin origin{.region = nodes[i].node,
                        .address = nodes[i].address,
                        .writes = writes,
                        .epoch = VolumeEpoch(status.epoch()),
                        .vdl = Lsn(status.vdl())};
    if (origin.epoch < epoch) continue;
    if (!writes && std::tuple(origin.epoch, origin.vdl) <= std::tuple(epoch, vdl)) continue;
    if (!newest || rank(origin) > rank(*newest)) newest = origin;
  }
  return newest;
}

void LearnClaims(const std::vector<absl::StatusOr<v1::ComputeStatus>>& answers,
                 volume::NewestClaims* claims) {
  for (const auto& answer : answers) {
    if (answer.ok()) claims->Learn(VolumeId(answer->volume()), rpc::ClaimOf(*answer));
  }
}

absl::Status CheckHandedOver(const std::vector<ComputeNodeAddress>& nodes,
                             const std::vector<absl::StatusOr<v1::ComputeStatus>>& answers, Lsn vdl,
                             VolumeEpoch epoch) {
  struct Region {
    bool writes = false, has_mirror = false, is_replaced = false;
    VolumeEpoch epoch;
    std::optional<Lsn> vdl;  // of an open volume: no other says how far the region goes
  };
  std::map<std::string, Region> regions;
  for (size_t i = 0; i < nodes.size(); ++i) {
    Region& region = regions[nodes[i].node];
    if (!answers[i].ok()) continue;
    const v1::ComputeStatus& status = *answers[i];
    region.writes |= rpc::RoleOf(status) == RoleKind::kWriter;
    region.is_replaced |= status.replaced_by() != 0;
    region.epoch = std::max(region.epoch, rpc::ClaimOf(status).epoch);
    if (rpc::RoleOf(status) != RoleKind::kMirror) continue;
    region.has_mirror = true;
    if (!rpc::IsOpen(status) && rpc::PhaseOf(status) != NodePhase::kCopying) continue;
    region.vdl = std::max(region.vdl.value_or(Lsn()), Lsn(status.vdl()));
  }
  for (const auto& [name, region] : regions) {
    // LSNs of different promotions cannot be compared.
    const bool differs = region.epoch != VolumeEpoch() && !volume::IsSameBlock(region.epoch, epoch);
    if (differs ? region.epoch < epoch : region.is_replaced && !region.writes) continue;
    std::string obstacle;
    if (region.writes) {
      obstacle = "writes";
    } else if (differs) {
      return absl::UnavailableError(Text("region ", name, " knows of a promotion with epoch ",
                                         region.epoch,
                                         ", which this region has not followed yet: retry later"));
    } else if (!region.vdl && region.has_mirror) {
      return absl::UnavailableError(
          Text("region ", name, " has not opened its volume yet: retry later"));
    } else if (!region.vdl) {
      return absl::UnavailableError(
          Text("region ", name,
               " does not answer: use `sextant region promote`, which makes it hand over first"));
    } else if (*region.vdl > vdl) {
      obstacle = Text("has everything through lsn ", *region.vdl, ", this one through ", vdl);
    } else {
      continue;
    }
    return absl::FailedPreconditionError(
        Text("region ", name, " ", obstacle,
             ": use `sextant region promote`, which makes it hand over first"));
  }
  return absl::OkStatus();
}

namespace {

// The life of its stream is the hold.
struct HoldCall {
  ~HoldCall() {
    context.TryCancel();
    if (stream != nullptr) stream->Finish();
  }
  grpc::ClientContext context;  // keeps the channel
  std::unique_ptr<grpc::ClientReader<v1::HoldResponse>> stream;
};

class GrpcOriginLog final : public OriginLog {
 public:
  explicit GrpcOriginLog(const std::string& address)
      : address_(address),
        channel_(rpc::ChannelToNode(address, rpc::DialUnlimited)),
        volume_(v1::VolumeService::NewStub(channel_)) {}

  absl::StatusOr<protocol::VolumeClaim> Claim() override {
    const std::shared_ptr<grpc::ClientContext> context = NewContext();
    context->set_deadline(std::chrono::system_clock::now() + kClaimTimeout);
    v1::VolumeClaim claim;
    RETURN_IF_ERROR(rpc::FromGrpc(
        v1::RedoService::NewStub(channel_)->GetClaim(context.get(), {}, &claim), address_));
    return rpc::FromProto(claim);
  }
  void Begin(Lsn after) override {
    v1::TailRequest request;
    request.set_after_lsn(after.value());
    request.set_with_times(true);
    request.set_physical(true);
    tail_ = nullptr;
    tail_ = volume_->Tail(NewContext().get(), request);
  }
  absl::StatusOr<v1::TailResponse> Next() override {
    v1::TailResponse next;
    if (tail_->Read(&next)) return next;
    const absl::Status ended = rpc::FromGrpc(tail_->Finish(), address_);
    return ended.ok() ? absl::UnavailableError("the other region's log has ended") : ended;
  }
  std::shared_ptr<void> Hold(std::optional<Lsn> commit, const std::string& work) override {
    v1::HoldRequest request;
    if (commit) request.set_read_point(commit->value());
    request.set_work(work);
    request.set_is_mirror(true);
    const auto call = std::make_shared<HoldCall>();
    std::unique_lock lock(mutex_);
    if (is_cancelled_) return nullptr;
    awaited_holds_.insert(&call->context);
    lock.unlock();
    call->stream = volume_->Hold(&call->context, request);
    v1::HoldResponse response;
    const bool is_held = call->stream->Read(&response);
    lock.lock();
    awaited_holds_.erase(&call->context);
    return is_held ? call : nullptr;
  }
  void Cancel() override {
    std::lock_guard lock(mutex_);
    is_cancelled_ = true;
    for (grpc::ClientContext* const context : awaited_holds_) context->TryCancel();
    if (context_ != nullptr) context_->TryCancel();
  }

 private:
  std::shared_ptr<grpc::ClientContext> NewContext() {
    std::lock_guard lock(mutex_);
    context_ = std::make_shared<grpc::ClientContext>();
    if (is_cancelled_) context_->TryCancel();
    return context_;
  }

  const std::string address_;
  const std::shared_ptr<grpc::Channel> channel_;
  std::unique_ptr<v1::VolumeService::Stub> volume_;
  std::unique_ptr<grpc::ClientReader<v1::TailResponse>> tail_;
  std::mutex mutex_;                              // of what follows
  std::shared_ptr<grpc::ClientContext> context_;  // of the newest call
  std::set<grpc::ClientContext*> awaited_holds_;
  bool is_cancelled_ = false;
};

}  // namespace

std::shared_ptr<OriginLog> ConnectToOrigin(const std::string& address) {
  return std::make_shared<GrpcOriginLog>(address);
}

}  // namespace sextant::server

// See compute_service.h.
#include "compute-node/server/compute_service.h"

#include "common/base/status.h"
#include "common/rpc/release_wire.h"
#include "common/rpc/status.h"
#include "common/rpc/status_wire.h"
#include "compute-node/server/announcement.h"
#include "compute-node/service/admission.h"
#include "compute-node/service/refused_call.h"

namespace sextant::server {
namespace {

constexpr char kCannotCheckLogins[] =
    "logins cannot be checked while the volume is closed: use the operator's certificate "
    "(--tls-cert)";

// The reason for the refusal, and what it takes to find the writer.
v1::ComputeStatus ForStrangers(const v1::ComputeStatus& status, const absl::Status& refusal) {
  v1::ComputeStatus shown;
  shown.mutable_refusal()->set_code(static_cast<uint32_t>(refusal.code()));
  shown.mutable_refusal()->set_message(
      std::string(absl::IsUnavailable(refusal) ? kCannotCheckLogins : refusal.message()));
  shown.set_node(status.node());
  shown.set_database(status.database());
  shown.set_role(status.role());
  shown.set_phase(status.phase());
  shown.set_epoch(status.epoch());
  shown.set_is_read_only(status.is_read_only());
  if (status.other_regions_size() > 0) {  // what orders the claims of regions
    shown.set_region(status.region());
    shown.set_volume(status.volume());
    shown.set_replaced_by(status.replaced_by());
  }
  *shown.mutable_writer() = status.writer();
  *shown.mutable_compute_nodes() = status.compute_nodes();
  return shown;
}

}  // namespace

absl::Status NodeControl::HandOver() {
  return absl::UnimplementedError("this node knows of no regions");
}

absl::Status NodeControl::StepDown(VolumeEpoch /*epoch*/) {
  return absl::UnimplementedError("this node cannot become a reader");
}

absl::Status NodeControl::RepairVolume(const v1::RepairVolumeRequest&, v1::RepairVolumeResponse*) {
  return absl::UnimplementedError("this node cannot repair a volume");
}

absl::Status ComputeService::AdmitCommand(grpc::CallbackServerContext* context) {
  RETURN_IF_ERROR(CheckAddressee(context, name_));
  return Admit(authenticator_, *context, auth::Permission::kControlCluster).status();
}

// The users are rows of the volume that cannot be opened. The node then admits the callers that the
// storage nodes would obey: with TLS, only those with a certificate.
absl::Status ComputeService::AdmitOpening(grpc::CallbackServerContext* context) {
  RETURN_IF_ERROR(CheckAddressee(context, name_));
  absl::Status admitted =
      Admit(authenticator_, *context, auth::Permission::kControlCluster).status();
  if (!absl::IsUnavailable(admitted)) return admitted;
  if (AdmitNode(authenticator_, *context, auth::Permission::kControlCluster).ok()) {
    return absl::OkStatus();
  }
  return absl::UnauthenticatedError(kCannotCheckLogins);
}

void ComputeService::TakeAnnouncement(grpc::CallbackServerContext* context) {
  const auto found = context->client_metadata().find(kAnnouncementKey);
  if (found == context->client_metadata().end()) return;
  if (!AdmitNode(authenticator_, *context, auth::Permission::kControlCluster).ok()) return;
  v1::ComputeStatus announcement;
  const grpc::string_ref bytes = found->second;
  if (!announcement.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return;
  if (node_.TakeAnnouncement(announcement))
    context->AddTrailingMetadata(kRepeatAnnouncementKey, "1");
}

grpc::ServerUnaryReactor* ComputeService::GetStatus(grpc::CallbackServerContext* context,
                                                    const v1::ComputeStatusRequest* request,
                                                    v1::ComputeStatus* response) {
  TakeAnnouncement(context);
  node_.FillStatus(response, request->has_max_pgs() ? request->max_pgs() : rpc::kAllPgs);
  rpc::TellRelease(response);
  const absl::Status admitted = AdmitNode(authenticator_, *context, auth::Permission::kSeeStatus);
  if (!admitted.ok()) *response = ForStrangers(*response, admitted);
  // Other nodes poll without a login, which must not count as a wrong one.
  const bool needs_login =
      request->has_activity_since_ms() || !ProofOf(*context).authorization.empty();
  const absl::StatusOr<auth::Login> login =
      needs_login ? Admit(authenticator_, *context, auth::Permission::kSeeStatus) : auth::Login();
  response->set_login_target(auth::TargetName(login.ok() ? login->target : auth::Target::kAny));
  // Statements are the users' own: a node has to say for whom it asks.
  if (request->has_activity_since_ms() && login.ok()) {
    node_.FillActivity(request->activity_since_ms(), response->mutable_activity());
  }
  return FinishNow(context, absl::OkStatus());
}

grpc::ServerUnaryReactor* ComputeService::ReplaceSegment(grpc::CallbackServerContext* context,
                                                         const v1::ReplaceSegmentRequest* request,
                                                         v1::ReplaceSegmentResponse*) {
  const absl::Status admitted = AdmitCommand(context);
  if (!admitted.ok()) return FinishNow(context, admitted);
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  node_.ReplaceSegment(
      *request, [reactor](const absl::Status& status) { reactor->Finish(rpc::ToGrpc(status)); });
  return reactor;
}

grpc::ServerUnaryReactor* ComputeService::UndoReplace(grpc::CallbackServerContext* context,
                                                      const v1::UndoReplaceRequest* request,
                                                      v1::UndoReplaceResponse*) {
  const absl::Status admitted = AdmitCommand(context);
  return FinishNow(context, admitted.ok() ? node_.UndoReplace(*request) : admitted);
}

grpc::ServerUnaryReactor* ComputeService::Promote(grpc::CallbackServerContext* context,
                                                  const v1::PromoteRequest* request,
                                                  v1::PromoteResponse* response) {
  const absl::Status admitted = node_.has_agent() ? AdmitOpening(context) : AdmitCommand(context);
  if (!admitted.ok()) return FinishNow(context, admitted);
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  // Request and response live until the reactor is finished.
  promotions_.Post([this, request, response, reactor] {
    std::lock_guard lock(promoting_);
    reactor->Finish(rpc::ToGrpc(node_.Promote(*request, response)));
  });
  return reactor;
}

grpc::ServerUnaryReactor* ComputeService::RepairVolume(grpc::CallbackServerContext* context,
                                                       const v1::RepairVolumeRequest* request,
                                                       v1::RepairVolumeResponse* response) {
  const absl::Status admitted = AdmitOpening(context);
  if (!admitted.ok()) return FinishNow(context, admitted);
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  promotions_.Post([this, request, response, reactor] {
    std::lock_guard lock(promoting_);
    reactor->Finish(rpc::ToGrpc(node_.RepairVolume(*request, response)));
  });
  return reactor;
}

grpc::ServerUnaryReactor* ComputeService::HandOver(grpc::CallbackServerContext* context,
                                                   const v1::HandOverRequest*,
                                                   v1::HandOverResponse*) {
  const absl::Status admitted = AdmitCommand(context);
  return FinishNow(context, admitted.ok() ? node_.HandOver() : admitted);
}

grpc::ServerUnaryReactor* ComputeService::StepDown(grpc::CallbackServerContext* context,
                                                   const v1::StepDownRequest* request,
                                                   v1::StepDownResponse*) {
  const absl::Status admitted = AdmitCommand(context);
  return FinishNow(context,
                   admitted.ok() ? node_.StepDown(VolumeEpoch(request->epoch())) : admitted);
}

}  // namespace sextant::server

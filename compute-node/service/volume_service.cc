// See volume_service.h. The streams are in append_mtr_stream.cc, tail_stream.cc, scan_stream.cc,
// written_stream.cc and hold_stream.cc.
#include "compute-node/service/volume_service.h"

#include <memory>
#include <optional>
#include <utility>

#include "common/base/status.h"
#include "common/channel/append_frames.h"
#include "common/rpc/nothing_done.h"
#include "common/rpc/tls.h"
#include "compute-node/service/admission.h"
#include "compute-node/service/append_mtr_stream.h"
#include "compute-node/service/branch_stream.h"
#include "compute-node/service/consumer_keeper.h"
#include "compute-node/service/hold_stream.h"
#include "compute-node/service/refused_call.h"
#include "compute-node/service/scan_stream.h"
#include "compute-node/service/tail_stream.h"
#include "compute-node/service/unary_call.h"
#include "compute-node/service/volume_wire.h"
#include "compute-node/service/written_stream.h"

namespace sextant::server {
namespace {

using auth::Permission;

// The pages as they are stored include those of the users.
template <typename Request>
Permission NeededFor(const Request& request, Permission for_engine = Permission::kReadRows) {
  return request.physical() ? Permission::kUseLog : for_engine;
}

// How long the client waits, if it has set a deadline.
absl::Duration PatienceOf(const grpc::ServerContextBase& context) {
  const absl::Duration left = absl::FromChrono(context.deadline()) - absl::Now();
  return left < absl::Hours(24) ? left : absl::Seconds(10);
}

// The view goes before its volume may.
void SendPage(grpc::ServerUnaryReactor* reactor, SharedUse use,
              std::shared_ptr<compute::ReadView> view, PageNo number, bool is_latest,
              v1::ReadPageResponse* response) {
  const SharedUse held = use;  // as in FinishWhenCurrent
  const compute::ReadView& at = *view;
  (*held)->volume.ReadPageAsync(at, number,
                                [use = std::move(use), view = std::move(view), reactor, response,
                                 is_latest](absl::StatusOr<compute::PageRef> page) mutable {
                                  const Lsn read_point = view->read_point();
                                  view.reset();
                                  if (!page.ok()) return Finish(reactor, &use, page.status());
                                  response->set_image((*page)->bytes);
                                  response->set_page_lsn(compute::LsnForClients(**page).value());
                                  response->set_read_point(read_point.value());
                                  // A page as of an LSN never changes; which one is the latest may.
                                  if (is_latest) return FinishWhenCurrent(reactor, std::move(use));
                                  Finish(reactor, &use, absl::OkStatus());
                                });
}

absl::StatusOr<VolumeUse> OnlyOfWriter(absl::StatusOr<VolumeUse> use) {
  if (use.ok() && (*use)->writer == nullptr) return (*use)->volume.CheckAppend(0, {});
  return use;
}

}  // namespace

VolumeService::VolumeService(auth::Authenticator* authenticator, std::string node)
    : authenticator_(authenticator),
      node_(std::move(node)),
      backend_(absl::UnavailableError("this node has not opened the volume yet: retry")) {}

void VolumeService::Attach(VolumeBackend* backend) {
  backend->calls.SetAuthenticator(authenticator_);
  backend->await_users = await_users_;
  backend_.Attach(backend);
}

void VolumeService::EndRevoked() {
  const absl::StatusOr<VolumeUse> use = backend_.Take();
  if (use.ok()) (*use)->calls.EndRevoked();
}

void VolumeService::Detach(VolumeBackend* backend, const absl::Status& why) {
  backend_.Detach(why);
  backend->calls.EndAll(why);
}

absl::StatusOr<VolumeUse> VolumeService::TakeAsExpected(const Expectation& expected,
                                                        const auth::Login& login) {
  RETURN_IF_ERROR(expected.CheckNode(node_));
  ASSIGN_OR_RETURN(VolumeUse use, backend_.Take());
  const bool is_writer = use->writer != nullptr && !use->options.is_mirror;
  RETURN_IF_ERROR(expected.CheckRole(login, is_writer ? auth::Target::kPrimary : reader_target_));
  return use;
}

// The users were read from the volume, so its first page is written and nearly always cached.
absl::Status VolumeService::CheckUsable(const auth::Login& login) {
  const absl::Status may = auth::CheckMay(login.role, Permission::kUseLog);
  if (may.ok()) return may;
  ASSIGN_OR_RETURN(VolumeUse taken, backend_.Take());
  const auto use = std::make_shared<VolumeUse>(std::move(taken));
  EnginePages& pages = (*use)->engine_pages;
  pages.Find(/*is_physical=*/false, (*use)->options.commit_timeout, [use](const auto&) {});
  const std::optional<bool> is_raw = pages.is_raw();
  if (!is_raw.has_value()) return absl::UnavailableError("this node is opening the volume: retry");
  return *is_raw ? absl::OkStatus() : may;
}

absl::StatusOr<VolumeUse> VolumeService::Take(const grpc::ServerContextBase& context,
                                              Permission in_raw, auth::Login* login) {
  ASSIGN_OR_RETURN(*login, AdmitToVolume(authenticator_, ProofOf(context)));
  RETURN_IF_ERROR(CheckUsable(*login));
  RETURN_IF_ERROR(auth::CheckMay(login->role, in_raw));
  return TakeAsExpected(ExpectationOf(context), *login);
}

absl::StatusOr<VolumeUse> VolumeService::AdmitAppends(const Proof& proof,
                                                      const Expectation& expected,
                                                      auth::Login* login) {
  ASSIGN_OR_RETURN(*login, AdmitToVolume(authenticator_, proof));
  RETURN_IF_ERROR(CheckUsable(*login));
  RETURN_IF_ERROR(auth::CheckMay(login->role, Permission::kWriteRows));
  return OnlyOfWriter(TakeAsExpected(expected, *login));
}

absl::StatusOr<VolumeUse> VolumeService::TakeOfWriter(const grpc::ServerContextBase& context,
                                                      Permission in_raw, auth::Login* login) {
  return OnlyOfWriter(Take(context, in_raw, login));
}

// Without TLS a node cannot show who it is (AdmitNode).
absl::StatusOr<VolumeUse> VolumeService::TakeForNode(const grpc::ServerContextBase& context,
                                                     auth::Login* login) {
  if (rpc::IsTlsOn()) return TakeOfWriter(context, Permission::kUseLog, login);
  login->is_by_certificate = true;
  return OnlyOfWriter(TakeAsExpected(ExpectationOf(context), *login));
}

void VolumeService::AwaitUnused(VolumeBackend* backend, absl::Duration patience) {
  if (backend_.AwaitUnused(patience)) return;
  backend->calls.CancelAll();
  backend_.AwaitUnused();
}

grpc::ServerUnaryReactor* VolumeService::GetVolume(grpc::CallbackServerContext* context,
                                                   const v1::GetVolumeRequest* request,
                                                   v1::GetVolumeResponse* response) {
  auth::Login login;
  absl::StatusOr<VolumeUse> use = Take(*context, NeededFor(*request), &login);
  if (!use.ok()) return FinishNow(context, use.status());
  compute::ServedVolume& volume = (*use)->volume;
  if (const absl::Status open = volume.CheckOpen(); !open.ok()) return FinishNow(context, open);
  if (request->with_shards() && list_shards_ != nullptr) list_shards_(response);
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  auto shared = std::make_shared<VolumeUse>(*std::move(use));
  const SharedUse held = shared;  // as in FinishWhenCurrent
  (*held)->engine_pages.Find(
      /*is_physical=*/false, PatienceOf(*context),
      [use = std::move(shared), &volume, reactor, request,
       response](const absl::StatusOr<raw::PageMap>& map) mutable {
        if (!map.ok()) return Finish(reactor, &use, map.status());
        const volume::Geometry geometry = volume.geometry();
        const uint64_t pages = geometry.PageCount();
        response->set_volume(volume.volume().value());
        response->set_page_bytes(geometry.page_bytes);
        response->set_page_count(request->physical() ? pages : map->CountAmong(pages));
        response->set_epoch(volume.epoch().value());
        response->set_vdl(volume.vdl().value());
        response->set_is_raw(!map->is_identity());
        FinishWhenCurrent(reactor, std::move(use));
      });
  return reactor;
}

grpc::ServerUnaryReactor* VolumeService::Append(grpc::CallbackServerContext* context,
                                                const v1::AppendMtrRequest* request,
                                                v1::AppendMtrResponse* response) {
  auth::Login login;
  absl::StatusOr<VolumeUse> taken =
      TakeOfWriter(*context, NeededFor(*request, Permission::kWriteRows), &login);
  if (!taken.ok()) {
    rpc::SayNothingWasDone(context);
    return FinishNow(context, taken.status());
  }
  auto use = std::make_shared<VolumeUse>(*std::move(taken));
  const SharedUse held = use;  // as in FinishWhenCurrent
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  response->set_id(request->id());
  VolumeBackend& backend = **use;
  // `context`, `request` and `response` live until the reactor has finished.
  auto batch = std::make_shared<page::EditBatch>();
  AddTo(batch.get(), *request);
  const absl::Duration timeout =
      compute::TimeoutOf(batch->mtrs()[0], backend.options.commit_timeout);
  backend.appender->AppendAll(
      std::move(batch), timeout,
      [use = std::move(use), context, reactor, response, timeout](auto results) mutable {
        const absl::StatusOr<Lsn>& lsn = results.front();
        if (lsn.ok()) response->set_commit_lsn(lsn->value());
        FinishWhenDurable(context, reactor, std::move(use), lsn, timeout);
      });
  return reactor;
}

grpc::ServerBidiReactor<v1::AppendMtrBatch, v1::AppendMtrAnswers>* VolumeService::AppendStream(
    grpc::CallbackServerContext* context) {
  auth::Login login;
  absl::StatusOr<VolumeUse> use = TakeOfWriter(*context, Permission::kWriteRows, &login);
  if (use.ok() && has_append_channel_) {
    context->AddInitialMetadata(channel::kAppendChannelKey,
                                channel::AppendChannelValue(rpc::IsTlsOn()));
  }
  if (use.ok()) return AppendMtrStream::Start(context, *std::move(use), std::move(login));
  rpc::SayNothingWasDone(context);
  return new RefusedCall<grpc::ServerBidiReactor<v1::AppendMtrBatch, v1::AppendMtrAnswers>>(
      use.status());
}

grpc::ServerUnaryReactor* VolumeService::ReadPage(grpc::CallbackServerContext* context,
                                                  const v1::ReadPageRequest* request,
                                                  v1::ReadPageResponse* response) {
  auth::Login login;
  absl::StatusOr<VolumeUse> taken = Take(*context, NeededFor(*request), &login);
  if (!taken.ok()) return FinishNow(context, taken.status());
  auto use = std::make_shared<VolumeUse>(*std::move(taken));
  const SharedUse held = use;  // as in FinishWhenCurrent
  compute::ServedVolume& volume = (*use)->volume;
  const bool is_latest = !request->has_read_point();
  // Whoever takes the volume for a whole database begins with this request. Clients would take
  // FAILED_PRECONDITION for the answer of a reader, and ask again.
  if (is_latest && request->page() == 0 && is_shard()) {
    return FinishNow(context, absl::InvalidArgumentError(
                                  "the SQLite extension and `volume import` do not work with "
                                  "shards: this volume has only a part of the rows"));
  }
  absl::StatusOr<std::unique_ptr<compute::ReadView>> opened =
      is_latest ? volume.OpenView(volume.vdl())
                : (*use)->read_points.Open(Lsn(request->read_point()));
  if (!opened.ok()) return FinishNow(context, opened.status());
  std::shared_ptr<compute::ReadView> view = *std::move(opened);
  view->SetPatience(PatienceOf(*context));
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  const absl::Duration patience = view->patience();
  (*held)->engine_pages.Find(
      request->physical(), patience,
      [use = std::move(use), view = std::move(view), reactor, request, response,
       is_latest](const absl::StatusOr<raw::PageMap>& map) mutable {
        const absl::StatusOr<PageNo> page =
            map.ok() ? PageWithin((*use)->volume.geometry(), *map, request->page()) : map.status();
        if (page.ok()) {
          return SendPage(reactor, std::move(use), std::move(view), *page, is_latest, response);
        }
        view.reset();
        Finish(reactor, &use, page.status());
      });
  return reactor;
}

grpc::ServerWriteReactor<v1::TailResponse>* VolumeService::Tail(
    grpc::CallbackServerContext* context, const v1::TailRequest* request) {
  // Without TLS a mirror cannot show who it is, and is let in as readers are (AdmitNode).
  const bool is_node = request->with_times() && request->consumer().empty() && !rpc::IsTlsOn();
  auth::Login login;
  absl::StatusOr<VolumeUse> use =
      is_node ? TakeForNode(*context, &login) : TakeOfWriter(*context, NeededFor(*request), &login);
  if (use.ok()) {
    return TailStream::Start(context, *std::move(use), *request, std::move(login), &consumers_);
  }
  return new RefusedCall<grpc::ServerWriteReactor<v1::TailResponse>>(use.status());
}

grpc::ServerWriteReactor<v1::ScanResponse>* VolumeService::Scan(
    grpc::CallbackServerContext* context, const v1::ScanRequest* request) {
  auth::Login login;
  absl::StatusOr<VolumeUse> use = Take(*context, NeededFor(*request), &login);
  if (use.ok()) return StartPaced<ScanStream>(context, *std::move(use), *request, std::move(login));
  return new RefusedCall<grpc::ServerWriteReactor<v1::ScanResponse>>(use.status());
}

grpc::ServerWriteReactor<v1::ScanWrittenResponse>* VolumeService::ScanWritten(
    grpc::CallbackServerContext* context, const v1::ScanWrittenRequest* request) {
  auth::Login login;
  absl::StatusOr<VolumeUse> use = Take(*context, NeededFor(*request), &login);
  if (use.ok())
    return StartPaced<WrittenStream>(context, *std::move(use), *request, std::move(login));
  return new RefusedCall<grpc::ServerWriteReactor<v1::ScanWrittenResponse>>(use.status());
}

grpc::ServerWriteReactor<v1::HoldResponse>* VolumeService::Hold(
    grpc::CallbackServerContext* context, const v1::HoldRequest* request) {
  auth::Login login;
  absl::StatusOr<VolumeUse> use = request->is_mirror()
                                      ? TakeForNode(*context, &login)
                                      : Take(*context, Permission::kReadRows, &login);
  if (use.ok()) return HoldStream::Start(context, *std::move(use), *request, std::move(login));
  return new RefusedCall<grpc::ServerWriteReactor<v1::HoldResponse>>(use.status());
}

grpc::ServerUnaryReactor* VolumeService::ReportConsumer(grpc::CallbackServerContext* context,
                                                        const v1::ReportConsumerRequest* request,
                                                        v1::ReportConsumerResponse* /*response*/) {
  auth::Login login;
  const absl::StatusOr<VolumeUse> use = TakeForNode(*context, &login);
  if (!use.ok() || (*use)->keeper == nullptr) return FinishNow(context, use.status());
  if (request->is_released()) return FinishNow(context, (*use)->keeper->Release(request->name()));
  (*use)->keeper->Report(*request);
  return FinishNow(context, absl::OkStatus());
}

grpc::ServerWriteReactor<v1::ReadForBranchResponse>* VolumeService::ReadForBranch(
    grpc::CallbackServerContext* context, const v1::ReadForBranchRequest* request) {
  auth::Login login;
  absl::StatusOr<VolumeUse> use = TakeForNode(*context, &login);
  if (use.ok())
    return StartPaced<BranchStream>(context, *std::move(use), *request, std::move(login));
  return new RefusedCall<grpc::ServerWriteReactor<v1::ReadForBranchResponse>>(use.status());
}

}  // namespace sextant::server

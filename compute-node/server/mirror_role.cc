// See mirror_role.h.
#include "compute-node/server/mirror_role.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "client/admin/discovery.h"
#include "client/admin/status_client.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/region_wire.h"
#include "common/rpc/status_wire.h"
#include "compute-node/server/mirror_report.h"
#include "compute-node/server/served_copy.h"
#include "compute-node/server/writer_report.h"

namespace sextant::server {
namespace {

absl::Status NotOpened(const RegionMirror::View& view) {
  return absl::UnavailableError(Text("the mirror has not opened its volume yet: ask again",
                                     view.trouble.empty() ? "" : Text(" (", view.trouble, ")")));
}

// A volume that is fenced or has failed is opened again, here or on another node.
absl::Status AskAgainUnlessOpen(const RegionCopy& copy, absl::Status status) {
  if (status.ok() || copy.volume().phase() == compute::VolumePhase::kOpen) return status;
  return absl::UnavailableError(status.message());
}

}  // namespace

MirrorRole::MirrorRole(const RoleContext& context)
    : context_(context),
      mirror_(
          {.others = [this] { return context_.nodes.Get()->other_regions; },
           .region = context.nodes.Get()->region},
          {.ask =
               [this](const std::vector<ComputeNodeAddress>& others) {
                 return admin::AskLeaderRoles(AddressesOf(others), &poller_);
               },
           .connect =
               [this](const std::string& address) {
                 return ConnectToOrigin(
                     admin::AskLeaders({address}, rpc::BriefComputeQuery(), &poller_)[0].address);
               },
           .open =
               [this](compute::Adoption adoption) -> absl::StatusOr<std::shared_ptr<RegionCopy>> {
             return ServedCopy::Make(context_, std::move(adoption), [this] { return Writer(); });
           },
           .write =
               [this] {
                 context_.host.ChangeRole(RoleKind::kWriter,
                                          absl::UnavailableError("this region has the newest log"));
               },
           .step_down = [this](const absl::Status& why) { return StepDown(why); }}) {}

bool MirrorRole::HasOtherMirror() const {
  const auto nodes = admin::AskRoles(AddressesOf(context_.nodes.OtherComputeNodes()));
  return std::ranges::any_of(nodes, [](const absl::StatusOr<v1::ComputeStatus>& node) {
    if (!node.ok() || rpc::RoleOf(*node) != RoleKind::kMirror) return false;
    const std::optional<NodePhase> phase = rpc::PhaseOf(*node);
    return rpc::IsOpen(*node) || phase == NodePhase::kCopying || phase == NodePhase::kRecovering;
  });
}

bool MirrorRole::HasWriterInRegion() const {
  const auto writes = [](const v1::ComputeStatus& node) {
    const std::optional<NodePhase> phase = rpc::PhaseOf(node);
    return rpc::RoleOf(node) == RoleKind::kWriter && phase != NodePhase::kFenced &&
           phase != NodePhase::kFailed;
  };
  return std::ranges::any_of(
      admin::AskEachWhileLate(AddressesOf(context_.nodes.OtherComputeNodes()), writes),
      [&](const auto& node) { return node.status.ok() && writes(*node.status); });
}

bool MirrorRole::StepDown(const absl::Status& why) {
  if (!HasOtherMirror() && !HasWriterInRegion()) return false;
  context_.host.ChangeRole(RoleKind::kReader, why);
  return true;
}

void MirrorRole::ReplaceSegment(const v1::ReplaceSegmentRequest& request,
                                std::function<void(absl::Status)> done) {
  const RegionMirror::View view = mirror_.view();
  if (view.copy == nullptr) return done(NotOpened(view));
  // The callback runs before the volume's shutdown returns, so the copy outlives it.
  view.copy->volume().members().ReplaceSegment(
      PgId(request.pg()), request.from(), request.to(), request.hold(),
      [copy = view.copy.get(), done = std::move(done)](absl::Status status) {
        done(AskAgainUnlessOpen(*copy, std::move(status)));
      },
      ExpectedMembership(request));
}

absl::Status MirrorRole::UndoReplace(const v1::UndoReplaceRequest& request) {
  const RegionMirror::View view = mirror_.view();
  if (view.copy == nullptr) return NotOpened(view);
  return AskAgainUnlessOpen(
      *view.copy, view.copy->volume().members().UndoReplacement(PgId(request.pg()), request.from(),
                                                                ExpectedMembership(request)));
}

absl::Status MirrorRole::Start() {
  if (std::exchange(context_.handover.was_promoted, false) && HasOtherMirror()) mirror_.WantTerm();
  mirror_.Start(std::exchange(context_.handover.claim, std::nullopt),
                std::exchange(context_.handover.heard, {}));
  return absl::OkStatus();
}

void MirrorRole::Stop(const absl::Status& why) {
  const std::shared_ptr<RegionCopy> copy = mirror_.view().copy;
  mirror_.Stop(why);
  if (copy != nullptr) context_.handover.cache = copy->volume().HandOverCache();
  context_.handover.takes_region = is_promoted_;
  context_.handover.above_epoch = std::max(context_.handover.above_epoch, overruled_.load());
}

absl::StatusOr<PromotionAnswer> MirrorRole::Promotion(bool is_forced) {
  RETURN_IF_ERROR(mirror_.CheckPromotion(is_forced));
  v1::ComputeStatus status;
  FillStatus(&status, /*max_pgs=*/0);
  if (!is_forced && status.mirror().stands_still()) {
    return absl::UnavailableError(
        Text("this region cannot write now: ", status.mirror().trouble()));
  }
  if (is_forced) overruled_ = mirror_.EpochToOverrule();
  is_promoted_ = true;
  return PromotionAnswer{RoleKind::kWriter};
}

std::optional<ComputeNodeAddress> MirrorRole::Writer() const {
  const std::optional<Origin> origin = mirror_.view().origin;
  if (!origin || !origin->writes) return std::nullopt;
  return ComputeNodeAddress{Text("region ", origin->region), origin->address};
}

void MirrorRole::FillStatus(v1::ComputeStatus* status, uint32_t max_pgs) const {
  const RegionMirror::View view = mirror_.view();
  v1::MirrorProgress* const progress = status->mutable_mirror();
  progress->set_trouble(view.trouble);
  progress->set_vdl(view.origin_vdl.value());
  if (view.origin) {
    progress->set_region(view.origin->region);
    progress->set_address(view.origin->address);
  }
  if (view.replaced_by != VolumeEpoch()) {
    return rpc::FillReplaced(view.volume, view.replaced_by, view.trouble, status);
  }
  if (view.copy == nullptr) {
    status->set_phase(NameOf(NodePhase::kWaiting));
    status->set_detail(view.trouble);
    return;
  }
  const compute::VolumeStatus volume = view.copy->volume().status(max_pgs);
  FillWriterStatus(volume, status);
  const bool is_copying = rpc::IsOpen(*status) && !view.copy->is_serving();
  FillMirrorProgress(volume,
                     {view.trouble, view.copy->lag(), view.copy->waited(),
                      is_copying ? mirror_.SinceProgress() : std::nullopt},
                     progress);
  static_cast<const ServedCopy&>(*view.copy).attached().AddReadHolds(status);
  if (is_copying) {
    status->set_phase(NameOf(NodePhase::kCopying));
    status->set_detail("its storage nodes copy the volume from the other region");
  }
}

std::vector<prometheus::MetricFamily> MirrorRole::Metrics() const {
  const std::shared_ptr<RegionCopy> copy = mirror_.view().copy;
  v1::ComputeStatus status;
  FillStatus(&status, /*max_pgs=*/0);
  std::vector<prometheus::MetricFamily> families = MirrorMetrics(status);
  if (copy == nullptr) return families;
  std::ranges::move(WriterMetrics(copy->volume()), std::back_inserter(families));
  static_cast<const ServedCopy&>(*copy).attached().AddSqlMetrics(&families);
  return families;
}

}  // namespace sextant::server

// See compute_client.h.
#include "client/admin/compute_client.h"

#include <grpcpp/grpcpp.h>

#include "client/admin/status_client.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/node_connection.h"
#include "common/rpc/status_wire.h"
#include "common/run/poll.h"
#include "sextant/v1/compute.grpc.pb.h"

namespace sextant::admin {
namespace {

using ComputeStub = v1::ComputeService::Stub;

constexpr absl::Duration kPromotePoll = absl::Milliseconds(10);

// Until an endpoint answers with something else than that it cannot be reached.
template <typename Request, typename Response>
absl::StatusOr<Response> AtOneOf(const std::vector<std::string>& endpoints, absl::Duration timeout,
                                 grpc::Status (ComputeStub::*method)(grpc::ClientContext*,
                                                                     const Request&, Response*),
                                 const Request& request, const std::string& authorization = "") {
  absl::Status status = absl::UnavailableError("no compute node is known");
  for (const std::string& endpoint : endpoints) {
    Response response;
    status = rpc::CallNode(endpoint, timeout, [&](const auto& channel, auto* context) {
      if (!authorization.empty()) context->AddMetadata("authorization", authorization);
      return (ComputeStub(channel).*method)(context, request, &response);
    });
    if (status.ok()) return response;
    if (!absl::IsUnavailable(status)) return status;
  }
  return status;
}

}  // namespace

absl::Status ReplaceSegment(const std::vector<std::string>& endpoints,
                            const SegmentReplacement& replacement, absl::Duration timeout) {
  v1::ReplaceSegmentRequest request;
  request.set_pg(replacement.pg);
  request.set_from(replacement.from);
  request.set_to(replacement.to);
  request.set_hold(replacement.hold);
  if (replacement.expected) request.set_expected_membership(replacement.expected->value());
  return AtOneOf(endpoints, timeout, &ComputeStub::ReplaceSegment, request).status();
}

absl::Status UndoReplace(const std::vector<std::string>& endpoints, uint32_t pg,
                         const std::string& from, absl::Duration timeout,
                         std::optional<MembershipEpoch> expected) {
  v1::UndoReplaceRequest request;
  request.set_pg(pg);
  request.set_from(from);
  if (expected) request.set_expected_membership(expected->value());
  return AtOneOf(endpoints, timeout, &ComputeStub::UndoReplace, request).status();
}

absl::StatusOr<v1::RepairVolumeResponse> RepairVolume(const std::string& endpoint,
                                                      const std::vector<std::string>& lost,
                                                      absl::Duration timeout,
                                                      std::optional<Lsn> accept_loss_after) {
  v1::RepairVolumeRequest request;
  if (accept_loss_after) request.set_accept_loss_after(accept_loss_after->value());
  for (const std::string& node : lost) request.add_lost(node);
  return AtOneOf({endpoint}, timeout, &ComputeStub::RepairVolume, request);
}

absl::StatusOr<v1::PromoteResponse> Promote(const std::string& endpoint, bool is_forced,
                                            absl::Duration timeout,
                                            const std::string& authorization,
                                            uint64_t above_epoch) {
  v1::PromoteRequest request;
  request.set_above_epoch(above_epoch);
  request.set_force(is_forced);
  return AtOneOf({endpoint}, timeout, &ComputeStub::Promote, request, authorization);
}

absl::Status WaitUntilLeads(const std::string& address, const std::string& role,
                            run::Deadline deadline) {
  return WaitUntilOpenAs(address, {role}, deadline).status();
}

absl::StatusOr<std::string> WaitUntilOpenAs(const std::string& address,
                                            const std::set<std::string>& roles,
                                            run::Deadline deadline) {
  std::string seen = "it does not answer";
  // A balancer sends no new connections to a node while it changes its role.
  rpc::StatusPoller poller({.reconnect_max_ms = 100});
  for (run::Poll poll(deadline, kPromotePoll); poll.Next();) {
    const absl::StatusOr<v1::ComputeStatus> status =
        AskRoles({address}, rpc::kStatusTimeout, &poller)[0];
    if (IsLoginRejected(status.status())) return status.status();
    if (IsRefusal(status.status())) seen = std::string(status.status().message());
    if (status.ok()) {
      if (roles.contains(status->role()) && rpc::IsOpen(*status)) return status->role();
      seen = Text(status->role(), ", ", status->phase());
      if (!status->detail().empty() && status->detail() != status->phase()) {
        seen += ": " + status->detail();
      }
    }
  }
  return absl::UnavailableError(
      Text("the promotion is still in progress (", seen, "): `sextant cluster status` shows it"));
}

absl::Status StepDown(const std::string& endpoint, VolumeEpoch epoch, absl::Duration timeout) {
  v1::StepDownRequest request;
  request.set_epoch(epoch.value());
  RETURN_IF_ERROR(AtOneOf({endpoint}, timeout, &ComputeStub::StepDown, request).status());
  rpc::StatusPoller poller;
  for (run::Poll poll(timeout, kPromotePoll); poll.Next();) {
    const auto status = AskRoles({endpoint}, rpc::kStatusTimeout, &poller).front();
    if (!status.ok() || rpc::RoleOf(*status) != RoleKind::kWriter) return absl::OkStatus();
  }
  return absl::DeadlineExceededError(Text(endpoint, " is still finishing its commits"));
}

absl::Status HandOver(const std::string& endpoint, absl::Duration timeout) {
  return AtOneOf({endpoint}, timeout, &ComputeStub::HandOver, v1::HandOverRequest()).status();
}

bool IsPromotable(const v1::ComputeStatus& status) {
  return IsFollowerRole(rpc::RoleOf(status)) && !status.is_read_only();
}

std::optional<size_t> MostAdvanced(const std::vector<absl::StatusOr<v1::ComputeStatus>>& answers) {
  std::optional<size_t> best;
  const auto holds = [&](size_t i) {
    const v1::ComputeStatus& status = *answers[i];
    // Transactions of a later tenure outweigh any number of an earlier one.
    return rpc::RoleOf(status) == RoleKind::kBinlogReplica
               ? std::make_pair(status.epoch(), status.vcl())
               : std::make_pair(uint64_t{0}, status.reader().published());
  };
  for (size_t i = 0; i < answers.size(); ++i) {
    if (!answers[i].ok() || !IsPromotable(*answers[i])) continue;
    if (!best.has_value() || holds(i) > holds(*best)) best = i;
  }
  return best;
}

}  // namespace sextant::admin

// See status_client.h.
#include "client/admin/status_client.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "absl/strings/cord.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/region_wire.h"
#include "common/rpc/release_wire.h"
#include "common/rpc/status_wire.h"

namespace sextant::admin {
namespace {

// Payloads of errors.
constexpr char kLateMark[] = "sextant/status-late";
constexpr char kRefusalMark[] = "sextant/status-refused";

absl::Status MarkedError(const std::string& address, const absl::Status& error, const char* mark) {
  absl::Status marked(error.code(), Text(address, ": ", error.message()));
  marked.SetPayload(mark, absl::Cord());
  return marked;
}

// A command reports DEADLINE_EXCEEDED as an unknown outcome, which a late status is not.
template <typename Response>
void MarkLateness(rpc::Answer<Response>* answer) {
  if (absl::IsDeadlineExceeded(answer->status.status()))
    answer->status = LateError(answer->address);
}

// Callers must not mistake the empty fields of a withheld status for observations.
void MarkRefusal(ComputeNodeAnswer* answer) {
  if (!answer->status.ok()) return;
  const absl::Status refusal = rpc::RefusalIn(*answer->status);
  if (!refusal.ok()) answer->status = MarkedError(answer->address, refusal, kRefusalMark);
}

template <typename Query>
auto PollNodes(const std::vector<std::string>& addresses, const Query& query,
               rpc::StatusPoller* poller) {
  auto answers = poller != nullptr ? poller->PollAll(addresses, query)
                                   : rpc::StatusPoller().PollAll(addresses, query);
  for (auto& answer : answers) MarkLateness(&answer);
  return answers;
}

}  // namespace

std::vector<ComputeNodeAnswer> AskEach(const std::vector<std::string>& addresses,
                                       const rpc::ComputeQuery& query, rpc::StatusPoller* poller) {
  std::vector<ComputeNodeAnswer> answers = PollNodes(addresses, query, poller);
  for (ComputeNodeAnswer& answer : answers) MarkRefusal(&answer);
  return answers;
}

void AskUntil(const std::vector<std::string>& addresses,
              const std::function<bool(ComputeNodeAnswer)>& is_enough, rpc::StatusPoller* poller) {
  poller->PollEach(addresses, rpc::ComputeQuery{rpc::kComputeStatusMethod},
                   [&](ComputeNodeAnswer answer) {
                     MarkLateness(&answer);
                     MarkRefusal(&answer);
                     return is_enough(std::move(answer));
                   });
}

std::vector<absl::StatusOr<v1::ComputeStatus>> AskComputeNodes(
    const std::vector<std::string>& addresses, absl::Duration timeout, rpc::StatusPoller* poller) {
  return StatusesOf(AskEach(addresses, {rpc::kComputeStatusMethod, {}, timeout}, poller));
}

std::vector<absl::StatusOr<v1::ComputeStatus>> AskRoles(const std::vector<std::string>& addresses,
                                                        absl::Duration timeout,
                                                        rpc::StatusPoller* poller) {
  return StatusesOf(AskEach(addresses, rpc::BriefComputeQuery(timeout), poller));
}

std::vector<absl::StatusOr<v1::NodeStatus>> AskStorageNodes(
    const std::vector<std::string>& addresses, absl::Duration timeout, rpc::StatusPoller* poller) {
  return AskStorageNodesOf(VolumeId(), addresses, timeout, poller);
}

std::vector<absl::StatusOr<v1::NodeStatus>> AskStorageNodesOf(
    VolumeId volume, const std::vector<std::string>& addresses, absl::Duration timeout,
    rpc::StatusPoller* poller) {
  rpc::StorageQuery query{rpc::kStorageStatusMethod, {}, timeout};
  query.request.set_volume(volume.value());
  auto nodes = StatusesOf(PollNodes(addresses, query, poller));
  for (absl::StatusOr<v1::NodeStatus>& node : nodes) {
    if (!node.ok()) continue;
    if (absl::Status fit = rpc::CheckPeer(*node); !fit.ok()) node = std::move(fit);
  }
  return nodes;
}

absl::Status LateError(const std::string& address) {
  return MarkedError(address, absl::UnavailableError("does not answer"), kLateMark);
}

bool IsLate(const absl::Status& error) { return error.GetPayload(kLateMark).has_value(); }
bool IsRefusal(const absl::Status& error) { return error.GetPayload(kRefusalMark).has_value(); }

bool IsLoginRejected(const absl::Status& error) {
  return absl::IsUnauthenticated(error) || absl::IsPermissionDenied(error) ||
         (IsRefusal(error) && !absl::IsUnavailable(error));
}

absl::Status FirstRefusal(const std::vector<ComputeNodeAnswer>& answers) {
  for (const ComputeNodeAnswer& answer : answers) {
    if (IsRefusal(answer.status.status())) return answer.status.status();
  }
  return absl::OkStatus();
}

size_t FindWriter(const std::vector<ComputeNodeAnswer>& answers) {
  volume::NewestClaims claims;
  for (const ComputeNodeAnswer& answer : answers) {
    if (!answer.status.ok() || answer.status->region().empty()) continue;
    claims.Learn(VolumeId(answer.status->volume()), rpc::ClaimOf(*answer.status));
  }
  // Every reason outweighs those after it.
  const auto rank = [&claims](const ComputeNodeAnswer& answer) {
    if (!answer.status.ok()) return std::tuple(false, false, uint64_t{0}, false);
    const v1::ComputeStatus& status = *answer.status;
    const bool is_writer = !IsFollowerRole(rpc::RoleOf(status));
    const volume::RegionClaim claim = rpc::ClaimOf(status);
    const bool is_current = claims.MayRead(VolumeId(status.volume()), claim);
    return std::tuple(is_writer && rpc::IsOpen(status) && is_current,
                      is_writer && rpc::PhaseOf(status) != NodePhase::kFenced,
                      is_writer ? claim.epoch.value() : 0, true);
  };
  return std::ranges::max_element(answers, {}, rank) - answers.begin();
}

absl::StatusOr<bool> IsServing(const std::string& address, absl::Duration timeout,
                               rpc::StatusPoller* poller) {
  constexpr int kServing = 1;
  const auto answers = PollNodes({address}, HealthQuery{kHealthMethod, {}, timeout}, poller);
  RETURN_IF_ERROR(answers[0].status.status());
  return answers[0].status->value() == kServing;
}

}  // namespace sextant::admin

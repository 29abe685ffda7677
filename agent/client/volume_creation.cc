// See volume_creation.h.
#include "agent/client/volume_creation.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "agent/core/creation.h"
#include "client/admin/status_client.h"
#include "common/base/status.h"
#include "common/rpc/storage_wire.h"

namespace sextant::fleet {
namespace {

using CreateQuery = rpc::StatusQuery<v1::CreateSegmentsRequest, v1::SegmentReplies>;
constexpr absl::Duration kListingTimeout = absl::Seconds(3), kCreateTimeout = absl::Seconds(60);

absl::Status OutcomeOf(const absl::StatusOr<v1::SegmentReplies>& replies) {
  RETURN_IF_ERROR(replies.status());
  for (const v1::SegmentReplies::Reply& reply : replies->replies()) {
    if (reply.code() != 0) return {static_cast<absl::StatusCode>(reply.code()), reply.message()};
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status CreateVolume(const DatabaseRecord& database, const FleetState& state) {
  std::vector<PlacedServer> founders = StorageNodesOf(state.catalog(), state.machines());
  std::erase_if(founders, [&database](const PlacedServer& node) {
    return std::ranges::count(database.founders(), node.server->name(), &v1::Founder::node) == 0;
  });
  // Waiting for a silent one would hold up the controller's other work.
  std::erase_if(founders, [](const PlacedServer& node) { return !node.is_serving(); });
  const VolumeId volume(database.volume());
  rpc::StatusPoller poller;
  const auto listings =
      admin::AskStorageNodesOf(volume, AddressesOf(founders), kListingTimeout, &poller);
  compute::NodeAnswers answers;
  for (size_t i = 0; i < founders.size(); ++i) {
    if (!listings[i].ok()) continue;
    ASSIGN_OR_RETURN(answers[founders[i].server->name()], rpc::FromProto(*listings[i]));
  }
  ASSIGN_OR_RETURN(const auto missing, SegmentsToCreate(database, answers));
  std::map<std::string, std::vector<protocol::CreateSegmentRequest>> by_node;
  for (const compute::NodeCreateRequest& each : missing) by_node[each.node].push_back(each.request);
  std::vector<run::Outcome<absl::Status>> outcomes;
  for (const PlacedServer& node : founders) {
    if (!by_node.contains(node.server->name())) continue;
    CreateQuery query{.method = "/sextant.v1.StorageService/CreateSegments",
                      .timeout = kCreateTimeout};
    rpc::ToProto(by_node[node.server->name()], &query.request);
    poller.Start(
        node.server->listen(), query,
        [outcome = outcomes.emplace_back()](const rpc::Answer<v1::SegmentReplies>& answer) {
          outcome.Set(OutcomeOf(answer.status));
        });
  }
  absl::Status first;
  for (const run::Outcome<absl::Status>& outcome : outcomes) first.Update(outcome.Take());
  return first;
}

}  // namespace sextant::fleet

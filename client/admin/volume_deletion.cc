// See volume_deletion.h.
#include "client/admin/volume_deletion.h"

#include "client/admin/status_client.h"
#include "common/base/database.h"
#include "common/base/status.h"
#include "common/rpc/storage_wire.h"
#include "common/volume/deletion.h"

namespace sextant::admin {
namespace {

using DropQuery = rpc::StatusQuery<v1::DropSegmentRequest, v1::DropSegmentResponse>;
constexpr char kDropMethod[] = "/sextant.v1.StorageService/DropSegment";
constexpr absl::Duration kListTimeout = absl::Seconds(5), kDropTimeout = absl::Seconds(30);

// Group 0 goes first. From then on the node creates no segment of the volume, so a second listing
// is complete even if a writer was adding groups.
absl::Status DropListed(VolumeId id, const std::string& address, rpc::StatusPoller* poller) {
  const auto listing = AskStorageNodesOf(id, {address}, kListTimeout, poller);
  RETURN_IF_ERROR(listing[0].status());
  ASSIGN_OR_RETURN(const protocol::NodeStatus node, rpc::FromProto(*listing[0]));
  for (const protocol::SegmentStatus& segment : node.segments) {
    if (segment.segment.volume != id) continue;
    DropQuery query{.method = kDropMethod, .timeout = kDropTimeout};
    rpc::ToProto(protocol::DropSegmentRequest{.segment = segment.segment,
                                              .epoch = volume::kDeletionClaim,
                                              .writer = WriterId(),
                                              .membership = volume::DeletionOf(segment.membership)},
                 &query.request);
    RETURN_IF_ERROR(poller->PollAll({address}, query)[0].status.status());
  }
  return absl::OkStatus();
}

}  // namespace

std::vector<absl::Status> DeleteVolume(VolumeId volume, const std::vector<std::string>& addresses) {
  if (!IsNamedVolume(volume)) {
    return {addresses.size(), absl::InvalidArgumentError("the volume of main cannot be deleted")};
  }
  rpc::StatusPoller poller;
  std::vector<absl::Status> outcomes;
  for (const std::string& address : addresses) {
    absl::Status& outcome = outcomes.emplace_back(DropListed(volume, address, &poller));
    if (outcome.ok()) outcome = DropListed(volume, address, &poller);
  }
  return outcomes;
}

}  // namespace sextant::admin

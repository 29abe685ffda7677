// See branches.h.
#include "client/admin/branches.h"

#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "absl/strings/ascii.h"
#include "client/admin/status_client.h"
#include "common/base/format.h"
#include "common/base/text.h"
#include "common/rpc/node_connection.h"
#include "common/rpc/status.h"
#include "common/run/poll.h"
#include "common/volume/branch_origin.h"
#include "sextant/v1/volume.grpc.pb.h"

namespace sextant::admin {
namespace {

std::string BranchStateName(const v1::BranchProgress& branch) {
  return absl::AsciiStrToLower(v1::BranchProgress::State_Name(branch.state()));
}

}  // namespace

std::string BranchProgressText(const v1::BranchProgress& branch) {
  std::string text = BranchStateName(branch);
  if (branch.state() == v1::BranchProgress::COPYING) {
    text += Text(", ", SizeText(branch.copied_bytes()),
                 branch.total_bytes() > 0 ? " of " + SizeText(branch.total_bytes()) : "");
  }
  return branch.trouble().empty() ? text : Text(text, ": ", branch.trouble());
}

nlohmann::ordered_json BranchJson(const v1::BranchProgress& branch) {
  using Json = nlohmann::ordered_json;
  const bool is_copying = branch.state() == v1::BranchProgress::COPYING;
  return {
      {"parent", branch.parent()},
      {"lsn", branch.lsn()},
      {"state", BranchStateName(branch)},
      {"copied_bytes", is_copying ? Json(branch.copied_bytes()) : Json()},
      {"total_bytes", is_copying && branch.total_bytes() > 0 ? Json(branch.total_bytes()) : Json()},
      {"trouble", branch.trouble()}};
}

bool IsBranchCopied(const std::vector<std::string>& nodes) {
  return std::ranges::any_of(AskRoles(nodes), [](const absl::StatusOr<v1::ComputeStatus>& node) {
    return node.ok() && node->branch().state() == v1::BranchProgress::COPIED;
  });
}

std::vector<std::string> UnusedHolds(const v1::NamedConsumers& consumers,
                                     const std::set<std::string>& used) {
  std::vector<std::string> unused;
  for (const v1::NamedConsumers::Consumer& consumer : consumers.consumers()) {
    const std::string& name = consumer.name();
    // An operator's consumer may have the prefix too, but it does not have the form
    // branch/NAME/LSN.
    const bool is_hold = name.starts_with(volume::kBranchHoldPrefix) &&
                         std::ranges::count(name, '/') == 2 &&
                         name.find_last_not_of("0123456789") == name.rfind('/');
    if (is_hold && !used.contains(name)) unused.push_back(name);
  }
  return unused;
}

absl::Status ReleaseParent(const std::vector<std::string>& parent_nodes, const std::string& hold,
                           absl::Duration timeout) {
  v1::ReportConsumerRequest request;
  request.set_name(hold);
  request.set_is_released(true);
  absl::Status status = absl::UnavailableError("it has no compute node");
  for (run::Poll poll(timeout, absl::Milliseconds(100)); poll.Next();) {
    for (const std::string& node : parent_nodes) {
      grpc::ClientContext context;
      context.set_deadline(absl::ToChronoTime(absl::Now() + absl::Seconds(1)));
      v1::ReportConsumerResponse response;
      const auto stub = v1::VolumeService::NewStub(rpc::ChannelToNode(node));
      status = rpc::FromGrpc(stub->ReportConsumer(&context, request, &response), node);
      if (status.ok()) return status;
    }
  }
  return status;
}

}  // namespace sextant::admin

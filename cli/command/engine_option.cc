// See engine_option.h.
#include "cli/command/engine_option.h"

#include <algorithm>
#include <set>
#include <vector>

#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "agent/client/remote_cluster.h"
#include "agent/core/reports.h"
#include "backup/files/raw_volume.h"
#include "cli/command/compute_nodes.h"
#include "cli/command/locked_cluster.h"
#include "client/admin/status_client.h"
#include "client/volume.h"
#include "common/base/database.h"
#include "common/base/features.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/poll.h"

namespace sextant::cli {
namespace {

constexpr absl::Duration kEngineTimeout = absl::Seconds(10);

std::vector<std::string> StorageAddressesOf(const GlobalOptions& options,
                                            const std::vector<ComputeNodeAnswer>& answers) {
  if (options.remote != nullptr) {
    return fleet::AddressesOf(
        fleet::StorageNodesOf(options.remote->catalog(), options.remote->machines()));
  }
  std::set<std::string> addresses;
  for (const ComputeNodeAnswer& answer : answers) {
    if (!answer.status.ok()) continue;
    for (const v1::StorageEndpoint& node : answer.status->storage_endpoints()) {
      addresses.insert(node.address());
    }
  }
  return {addresses.begin(), addresses.end()};
}

// Readers and mirrors get the mark a moment after the writer. One that is late catches up alone.
void AwaitMarkEverywhere(const std::vector<std::string>& endpoints, run::Deadline deadline) {
  for (const ComputeNodeAnswer& answer : admin::AskEach(endpoints)) {
    if (!answer.status.ok()) continue;
    client::Volume volume({answer.address},
                          {.preference = client::Preference::kOnly, .patience = absl::Seconds(1)});
    run::PollUntil(deadline, absl::Milliseconds(20),
                   [&volume] { return volume.Facts().value_or(client::VolumeFacts()).is_raw; });
  }
}

}  // namespace

args::Option* AddEngineOption(args::Command* verb, std::string* engine) {
  return verb
      ->add_option("--engine", *engine,
                   "Makes a new database a SQL database, or a raw volume for record logs and "
                   "other engines [sql].")
      ->transform(args::IsMemberInAnyCase({kSqlEngine, kRawEngine}));
}

absl::Status RefuseWithRaw(const std::string& engine, const char* flag, bool is_given) {
  if (engine != kRawEngine || !is_given) return absl::OkStatus();
  return absl::InvalidArgumentError(Text("--engine raw does not work with ", flag));
}

absl::Status PrepareNodesForRaw(const GlobalOptions& options) {
  ASSIGN_OR_RETURN(const std::vector<ComputeNodeAnswer> answers, AskAllComputeNodes(options));
  std::set<std::string> older;
  for (const ComputeNodeAnswer& answer : answers) {
    if (!answer.status.ok() || answer.status->knows_raw_volumes()) continue;
    older.insert(answer.status->node());
  }
  // No volume has this id, so the answers list no segments.
  for (const absl::StatusOr<v1::NodeStatus>& node :
       admin::AskStorageNodesOf(NamedVolume(0), StorageAddressesOf(options, answers))) {
    if (node.ok() && !node->knows_raw_volumes()) older.insert(node->node());
  }
  if (older.empty()) return RecordFeatureUse(options, feature::kRawVolumes);
  return absl::FailedPreconditionError(
      Text("these nodes run a release without raw volumes: ", absl::StrJoin(older, ", "),
           ". Run `sextant cluster upgrade` first"));
}

absl::Status ApplyEngine(const GlobalOptions& options, const std::string& engine,
                         run::Deadline deadline) {
  if (engine.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<std::string> endpoints, ComputeEndpoints(options));
  ASSIGN_OR_RETURN(const client::VolumeFacts facts, client::Volume(endpoints).Facts());
  if (facts.is_raw == (engine == kRawEngine)) return absl::OkStatus();
  if (facts.is_raw) {
    return absl::FailedPreconditionError(
        "this database is a raw volume, and stays one: leave --engine out");
  }
  RETURN_IF_ERROR(PrepareNodesForRaw(options));
  RETURN_IF_ERROR(backup::MakeRawVolume(endpoints));
  AwaitMarkEverywhere(endpoints, std::min<absl::Time>(deadline, absl::Now() + kEngineTimeout));
  return absl::OkStatus();
}

absl::Status CheckMayHaveShards(const GlobalOptions& options) {
  ASSIGN_OR_RETURN(const std::vector<std::string> endpoints, ComputeEndpoints(options));
  ASSIGN_OR_RETURN(const client::VolumeFacts facts, client::Volume(endpoints).Facts());
  if (!facts.is_raw) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "this database is a raw volume, which cannot have shards: spread its logs over several "
      "databases instead");
}

}  // namespace sextant::cli

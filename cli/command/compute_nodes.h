// Which compute node a command talks to: the writer, wherever it is by now, or one by its name.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/command/context.h"
#include "client/admin/discovery.h"
#include "client/admin/status_client.h"

namespace sextant::cli {

using admin::ComputeNodeAnswer;

// Every compute node that `options` leads to, with what it says: the endpoints that were given, or
// the folder's, and those that they name. If all that answer withhold their status, the error is
// their refusal. Late nodes are asked again until a status `suffices`.
absl::StatusOr<std::vector<ComputeNodeAnswer>> AskAllComputeNodes(
    const GlobalOptions& options, const admin::Suffices& suffices = admin::NoneSuffices);

// The writer, by what nodes say; where none says so, the first that answers. UNAVAILABLE: none
// does. If no node is open, a node that withheld its status may be the writer: that is an error.
// So may a node that is late, which is asked a few more times.
struct WriterAnswer {
  std::string address;
  v1::ComputeStatus status;
};
absl::StatusOr<WriterAnswer> AskWriter(const GlobalOptions& options);
// Likewise, of a volume. FAILED_PRECONDITION: the cluster has none, for it replicates by binlog.
absl::StatusOr<WriterAnswer> AskWriterOfVolume(const GlobalOptions& options);
// The steps of these two after the nodes have answered.
absl::StatusOr<WriterAnswer> WriterAmong(const std::vector<ComputeNodeAnswer>& answers);
absl::Status CheckHasVolume(const WriterAnswer& node);
// For who relies on the answer's LSN, epoch or volume, which only an open node knows. It waits out
// a failover.
absl::StatusOr<WriterAnswer> AwaitOpenWriter(const GlobalOptions& options);

// An address that names this compute node. INVALID_ARGUMENT: there is none of that name.
absl::StatusOr<std::string> AddressOfNode(const GlobalOptions& options, const std::string& name);

}  // namespace sextant::cli

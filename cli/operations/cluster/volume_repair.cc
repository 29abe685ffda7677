// See volume_repair.h.
#include "cli/operations/cluster/volume_repair.h"

#include <iostream>

#include "absl/time/clock.h"
#include "cli/command/compute_nodes.h"
#include "client/admin/compute_client.h"
#include "client/admin/status_client.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/status_wire.h"
#include "common/run/deadline.h"
#include "common/run/poll.h"

namespace sextant::cli {
namespace {

constexpr absl::Duration kRepairPoll = absl::Milliseconds(200);
constexpr absl::Duration kRepairCallTimeout = absl::Seconds(30);
constexpr absl::Duration kRepairProgressInterval = absl::Seconds(1);
// Once a repair is under way, it outlasts a failover or a storage node that restarts.
constexpr absl::Duration kRepairErrorTimeout = absl::Seconds(15);

// The compute node that repairs. The command stays with it until it fails or another one has opened
// the volume: a busy node may miss a status request, and two repairs would fence each other.
class Repairer {
 public:
  explicit Repairer(const GlobalOptions& options) : options_(options) {}

  absl::StatusOr<RepairReport> Call(const std::vector<std::string>& lost,
                                    std::optional<Lsn> accepted = std::nullopt) {
    const absl::StatusOr<WriterAnswer> node = AskWriterOfVolume(options_);
    // Logins cannot be checked before the repair is done, so a retry would not help.
    if (address_.empty() && admin::IsRefusal(node.status()) && absl::IsUnavailable(node.status())) {
      return absl::UnauthenticatedError(node.status().message());
    }
    if (address_.empty()) RETURN_IF_ERROR(node.status());
    if (node.ok() && (address_.empty() || rpc::IsOpen(node->status))) address_ = node->address;
    absl::StatusOr<RepairReport> report =
        admin::RepairVolume(address_, lost, kRepairCallTimeout, accepted);
    if (!report.ok()) address_.clear();
    if (absl::IsDeadlineExceeded(report.status())) {
      return absl::UnavailableError(report.status().message());
    }
    return report;
  }

 private:
  const GlobalOptions& options_;
  std::string address_;
};

}  // namespace

absl::StatusOr<RepairReport> ReportOnRepair(const GlobalOptions& options) {
  return Repairer(options).Call({});
}

absl::StatusOr<RepairReport> AwaitRepair(const GlobalOptions& options,
                                         const std::vector<std::string>& lost,
                                         std::optional<Lsn> accepted, absl::Duration timeout) {
  run::Deadline errors_end_it_at = absl::InfinitePast();
  run::Deadline next_line_at = absl::InfinitePast();
  std::string progress, shown;
  Repairer repairer(options);
  for (run::Poll poll(timeout, kRepairPoll); poll.Next();) {
    absl::StatusOr<RepairReport> report = repairer.Call(lost, accepted);
    const absl::Time now = absl::Now();
    if (report.ok() ? report->state() == RepairReport::WHOLE : now >= errors_end_it_at) {
      return report;
    }
    // The consent covers one opening. Commits that follow it must not be given up unasked.
    if (report.ok() && report->is_open() && report->state() == RepairReport::DEGRADED)
      accepted.reset();
    if (report.ok()) errors_end_it_at = now + kRepairErrorTimeout;
    progress = report.ok() ? report->progress() : std::string(report.status().message());
    if (progress == shown || now < next_line_at) continue;
    std::cerr << progress << "\n";
    shown = progress;
    next_line_at = now + kRepairProgressInterval;
  }
  return absl::UnavailableError(Text("the repair is not finished (", progress,
                                     "): repeat `sextant volume repair` to continue it"));
}

}  // namespace sextant::cli

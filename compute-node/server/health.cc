// See health.h.
#include "compute-node/server/health.h"

#include "common/base/text.h"
#include "common/protocol/lag_limit.h"
#include "common/rpc/status_wire.h"

namespace sextant::server {
namespace {

absl::Status UnfitFor(const char* wanted, const v1::ComputeStatus& status) {
  return absl::UnavailableError(Text("this node is not ", wanted, ": its role is ", status.role(),
                                     ", and its state is ", status.phase()));
}

}  // namespace

absl::Status CheckIsWriter(const v1::ComputeStatus& status) {
  const bool leads =
      rpc::IsOpenAs(status, RoleKind::kWriter) || rpc::IsOpenAs(status, RoleKind::kBinlogSource);
  if (!leads || status.replaced_by() != 0) return UnfitFor("the open writer", status);
  const absl::Status verdict = rpc::CanCommit(status);
  if (verdict.ok() && absl::Seconds(status.wait_seconds()) > protocol::kMaxLag) {
    return absl::UnavailableError(Text("this node is the writer, but commits have waited for ",
                                       static_cast<int>(status.wait_seconds()), " s"));
  }
  if (verdict.ok()) return absl::OkStatus();
  // The text of a halt names storage nodes.
  return absl::UnavailableError(
      Text("this node is the writer, but cannot commit: ",
           absl::IsDataLoss(verdict) ? "copies are ahead of the volume" : View(verdict.message())));
}

absl::Status CheckIsReader(const v1::ComputeStatus& status) {
  if (status.is_read_only()) return absl::UnavailableError("this node is a read-only reader");
  if (rpc::IsOpenAs(status, RoleKind::kMirror)) {
    if (status.mirror().trouble().empty()) return absl::OkStatus();
    return absl::UnavailableError("this node is a mirror that does not receive the log");
  }
  if (status.reader().is_lagging()) {
    return absl::UnavailableError("this node is a reader that lags by more than " +
                                  absl::FormatDuration(protocol::kMaxLag));
  }
  const bool follows = rpc::PhaseOf(status) == NodePhase::kFollowing;
  return follows ? absl::OkStatus() : UnfitFor("a reader that receives the log", status);
}

}  // namespace sextant::server

// See node_report.h.
#include "client/node_report.h"

#include "common/base/text.h"
#include "common/rpc/region_wire.h"
#include "common/rpc/status_wire.h"
#include "common/rpc/tls.h"

namespace sextant::client {
namespace {

// The traditional path's nodes do what a writer and its readers do.
std::string RoleOf(const v1::ComputeStatus& answer) {
  if (answer.role() == "binlog-source") return "writer";
  if (answer.role() == "mirror") return "reader";  // of another region's log
  return answer.role() == "binlog-replica" ? "reader" : answer.role();
}

NodeReport Read(const std::string& address, const absl::Status& status,
                const v1::ComputeStatus& answer) {
  NodeReport report{.address = address, .answers = status.ok()};
  if (absl::IsUnimplemented(status)) {
    // A server of SqlService alone: it is all there is.
    report.answers = true;
    report.role = "writer";
    report.phase = "open";
  }
  report.is_slow = absl::IsDeadlineExceeded(status);
  if (!status.ok()) return report;
  report.node = answer.node();
  report.role = RoleOf(answer);
  report.phase = answer.phase();
  report.epoch = answer.epoch();
  report.reached = answer.vdl();
  report.takes_edges = answer.takes_edges();
  report.refusal = std::string(rpc::RefusalIn(answer).message());
  if (!answer.region().empty() || answer.other_regions_size() > 0) {
    report.in_region = {.volume = VolumeId(answer.volume()),
                        .claim = rpc::ClaimOf(answer),
                        .is_replaced = answer.replaced_by() != 0};
  }
  for (const v1::ComputeNodeAddress& node : answer.compute_nodes()) {
    report.compute_nodes.push_back({node.node(), node.address()});
  }
  // Whom it follows, where it was told of no others.
  report.compute_nodes.push_back({answer.writer().node(), answer.writer().address()});
  return report;
}

std::string Said(const NodeReport& report, const absl::Status& status) {
  if (report.answers) return Text(report.role, ", ", report.phase);
  if (report.is_slow) return "does not answer";
  const bool is_cut = View(status.message()).find("TLS") != std::string_view::npos;
  return is_cut ? "unreachable: is it TLS that one of you does not speak?" : "unreachable";
}

}  // namespace

NodeReport ReportOf(const std::string& address, const std::string& peer, const absl::Status& status,
                    const v1::ComputeStatus& answer) {
  NodeReport report = Read(address, status, answer);
  report.said = Said(report, status);
  const bool is_opening = report.phase == "waiting" || report.phase == "recovering";
  if (is_opening && report.role == "writer" && !answer.detail().empty()) {
    report.said += ": " + answer.detail();
  }
  const bool has_channel =
      rpc::IsTlsOn() ? answer.takes_sql_channel_by_tls() : answer.takes_sql_channel();
  if (has_channel) report.channel = peer;
  return report;
}

}  // namespace sextant::client

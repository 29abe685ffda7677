// See cluster_edge.h.
#include "cli/operations/cluster/cluster_edge.h"

#include <nlohmann/json.hpp>

#include "cli/operations/cluster/edge_routes.h"
#include "common/base/text.h"
#include "common/run/poll.h"

namespace sextant::cli {

EdgeView ObserveEdge(const NodeState& edge) {
  EdgeView view{.mysql = edge.mysql,
                .http = edge.http,
                .metrics = edge.metrics,
                .process = StateOf(edge.process)};
  if (view.process != ProcessState::kStopped) view.pid = edge.process.pid;
  if (view.process != ProcessState::kRunning) return view;
  const absl::StatusOr<nlohmann::ordered_json> status = StatusOfEdge(edge.metrics);
  if (!status.ok()) {
    view.trouble = "it does not answer";
  } else if (const auto health = status->find("health"); health != status->end()) {
    const std::string reader = health->value("reader", ""), writer = health->value("writer", "");
    view.is_login_refused = status->value("login_refused", false);
    view.reads = reader == "ok";
    view.writes = writer == "ok";
    if (!view.writes) view.trouble = view.reads ? writer : reader;
  }
  return view;
}

nlohmann::ordered_json EdgeJson(const EdgeView& edge) {
  return {{"mysql", edge.mysql},     {"http", edge.http},
          {"metrics", edge.metrics}, {"process", ToString(edge.process)},
          {"pid", edge.pid},         {"reads", edge.reads},
          {"writes", edge.writes},   {"trouble", edge.trouble}};
}

absl::Status WaitForEdge(const LocalCluster& cluster, run::Deadline deadline) {
  if (!cluster.state().edge.has_value()) return absl::OkStatus();
  EdgeView edge;
  for (run::Poll poll(deadline, absl::Milliseconds(50)); poll.Next();) {
    edge = ObserveEdge(*cluster.state().edge);
    if (edge.reads) return absl::OkStatus();
    if (edge.is_login_refused) return absl::PermissionDeniedError(HowToLogEdgeIn(cluster.dir()));
    if (edge.process != ProcessState::kRunning) break;
  }
  const std::string what = edge.process == ProcessState::kRunning
                               ? Text("does not serve yet (", edge.trouble, ")")
                               : Text("is ", ToString(edge.process));
  return absl::UnavailableError(Text("the edge ", what, ". ", EndOfLog(cluster.dir(), kEdgeName)));
}

std::string HowToLogEdgeIn(const std::string& dir) {
  return Text("the database has users, so the edge needs an admin's login: run `sextant cluster ",
              "kill edge --dir ", dir, "`, then `SEXTANT_LOGIN=USER:PASSWORD sextant cluster ",
              "start edge --dir ", dir, "`");
}

}  // namespace sextant::cli

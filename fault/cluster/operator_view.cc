// See operator_view.h.
#include "fault/cluster/operator_view.h"

#include <httplib.h>

#include <algorithm>
#include <future>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "client/admin/cluster_poll.h"
#include "common/base/text.h"
#include "common/json/json_text.h"
#include "common/run/poll.h"
#include "status/draw.h"

namespace sextant::fault {
namespace {

// A busy node must not count as silent, and a silent one must leave time for several polls.
constexpr absl::Duration kViewTimeout = absl::Milliseconds(2500);

std::optional<std::string> GetPage(const std::string& address, const char* path) {
  httplib::Client client("http://" + address);
  client.set_connection_timeout(absl::ToChronoMilliseconds(kViewTimeout));
  client.set_read_timeout(absl::ToChronoMilliseconds(kViewTimeout));
  const httplib::Result answer = client.Get(path);
  return answer && answer->status == 200 ? std::optional(answer->body) : std::nullopt;
}

admin::ClusterStatus StatusOfCluster(const cli::ClusterState& state) {
  admin::KnownNodes known{.is_binlog = state.settings.is_binlog()};
  for (const cli::NodeState& node : state.nodes) {
    const admin::NodeView view{.name = node.name, .address = node.listen};
    if (node.is_compute()) {
      known.compute.push_back(view);
    } else {
      known.storage.push_back({view, node.zone, {}});
    }
  }
  const auto ask_storage = [&state](const std::vector<std::string>& addresses) {
    return admin::AskStorageNodesOf(state.volume(), addresses, kViewTimeout);
  };
  const auto ask_compute = [&state] {
    return admin::AskEach(state.ComputeAddresses(),
                          {.method = rpc::kComputeStatusMethod, .timeout = kViewTimeout});
  };
  return admin::PollCluster(std::move(known), /*holders=*/{}, {ask_storage, ask_compute});
}

// A node that does not answer is shown as that.
bool IsShownAsStuck(const admin::ClusterStatus& cluster, const std::string& name) {
  const auto storage = std::ranges::find(cluster.nodes, name, &admin::NodeView::name);
  if (storage != cluster.nodes.end()) {
    return !storage->answers || !storage->stuck.empty() ||
           std::ranges::count(storage->segments, NameOf(MemberState::kStalled),
                              &admin::SegmentView::state) > 0;
  }
  const auto reader = std::ranges::find(cluster.readers, name, &admin::NodeView::name);
  const admin::ComputeNodeView& node = reader != cluster.readers.end() ? *reader : cluster.writer;
  return node.name == name && (!node.answers || !node.stuck.empty());
}

bool IsShownWithWrongClock(const admin::ClusterStatus& cluster, const std::string& name) {
  return cluster.clocks.has_value() && absl::StrContains(cluster.clocks->warning, name);
}

}  // namespace

OperatorView ViewOfCluster(const cli::ClusterState& state) {
  std::vector<std::future<std::optional<std::string>>> scrapes;
  for (const cli::NodeState& node : state.nodes) {
    scrapes.push_back(std::async(std::launch::async, GetPage, node.metrics, "/metrics"));
  }
  OperatorView view{.job = Text(state.region, state.region.empty() ? "" : "/",
                                state.database.has_value() ? state.database->name : kMainDatabase),
                    .status = cli::DrawCluster(StatusOfCluster(state), {})};
  for (size_t i = 0; i < scrapes.size(); ++i) {
    (state.nodes[i].is_compute() ? view.compute_metrics : view.other_metrics)
        .push_back(scrapes[i].get());
  }
  return view;
}

OperatorView ViewOfEdge(const std::string& metrics_address) {
  const nlohmann::json status = TryParseJson(GetPage(metrics_address, "/status").value_or(""));
  const auto is_ok = [&status](const char* path) {
    return status.is_object() && status.value(nlohmann::json::json_pointer(path), "") == "ok";
  };
  const cli::EdgeView edge{.process = cli::ProcessState::kRunning,
                           .reads = is_ok("/health/reader"),
                           .writes = is_ok("/health/writer")};
  return {.job = cli::kEdgeName,
          .status = cli::DrawEdge(edge, {}),
          .other_metrics = {GetPage(metrics_address, "/metrics")}};
}

absl::Status AwaitShownInStatus(const cli::ClusterState& state, const Step& step,
                                absl::Duration timeout) {
  if (!MakesStuck(step.fault) && step.fault != Fault::kStepClock) return absl::OkStatus();
  const auto is_shown = MakesStuck(step.fault) ? IsShownAsStuck : IsShownWithWrongClock;
  std::set<std::string> left(step.targets.begin(), step.targets.end());
  admin::ClusterStatus cluster;
  for (run::Poll poll(timeout, absl::Milliseconds(250)); poll.Next();) {
    cluster = StatusOfCluster(state);
    std::erase_if(left, [&](const std::string& node) { return is_shown(cluster, node); });
    if (left.empty()) return absl::OkStatus();
  }
  return absl::DeadlineExceededError(Text("the status shows no fault of ",
                                          absl::StrJoin(left, ", "), ":\n",
                                          cli::DrawCluster(cluster, {})));
}

}  // namespace sextant::fault

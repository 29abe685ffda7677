// See zones.h.
#include "fault/cluster/zones.h"

#include <map>

#include "client/admin/status_client.h"
#include "common/base/text.h"
#include "common/rpc/status_wire.h"

namespace sextant::fault {
namespace {

// The worst that the writer says of any segment of each node.
std::map<std::string, char> MarksOf(const v1::ComputeStatus& status) {
  std::map<std::string, char> marks;
  for (const v1::PgProgress& pg : status.pgs()) {
    for (const v1::MemberProgress& member : pg.members()) {
      char& mark = marks.emplace(member.node(), '+').first->second;
      if (rpc::StateOf(member) == MemberState::kDown ||
          rpc::StateOf(member) == MemberState::kLost) {
        mark = 'x';
      } else if (rpc::StateOf(member) != MemberState::kStreaming && mark == '+') {
        mark = '~';
      }
    }
  }
  return marks;
}

std::string LineOf(const cli::ClusterState& state) {
  std::vector<std::string> endpoints, names;
  for (const cli::NodeState& node : state.nodes) {
    if (!node.is_compute()) continue;
    endpoints.push_back(node.listen);
    names.push_back(node.name);
  }
  const auto answers = admin::AskComputeNodes(endpoints, absl::Milliseconds(500));
  std::map<std::string, char> marks;
  std::string roles;
  uint64_t epoch = 0;
  for (size_t i = 0; i < answers.size(); ++i) {
    const char* const silence = admin::IsLate(answers[i].status()) ? "unknown" : "away";
    roles += Text(" ", names[i], " ", answers[i].ok() ? answers[i]->phase() : silence);
    if (!answers[i].ok() || !rpc::IsOpen(*answers[i]) || answers[i]->epoch() < epoch) continue;
    epoch = answers[i]->epoch();
    marks = MarksOf(*answers[i]);
  }
  std::string line, zone;
  for (const cli::NodeState& node : state.nodes) {
    if (node.is_compute()) continue;
    if (node.zone != zone) line += Text(line.empty() ? "" : " ", node.zone, " ");
    zone = node.zone;
    const auto mark = marks.find(node.name);
    line += mark == marks.end() ? '?' : mark->second;
  }
  return line + " " + roles;
}

}  // namespace

std::string ZonesLine(const std::vector<cli::ClusterState>& states) {
  std::string all;
  for (const cli::ClusterState& state : states) {
    if (!state.region.empty()) all += Text(all.empty() ? "" : "  ", state.region, ": ");
    all += LineOf(state);
  }
  return all;
}

}  // namespace sextant::fault

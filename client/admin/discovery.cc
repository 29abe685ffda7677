// See discovery.h.
#include "client/admin/discovery.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "common/base/node_address.h"
#include "common/rpc/status_wire.h"

namespace sextant::admin {
namespace {

using Answers = std::vector<ComputeNodeAnswer>;

// Until its health check notices, a balancer still leads to a node that has failed.
constexpr int kFirstConnections = 3;
constexpr int kRoundsForLateNodes = 5;

std::vector<std::string> NodesBehind(const ComputeNodeAnswer& answer) {
  if (!answer.status.ok()) return {};
  return rpc::NodesBehind(answer.address, *answer.status);
}

void NameNodes(Answers* answers) {
  for (ComputeNodeAnswer& answer : *answers) {
    if (!NodesBehind(answer).empty())
      answer.address = AtNode(answer.status->node(), answer.address);
  }
}

bool IsFrom(const ComputeNodeAnswer& answer, const std::string& region, const std::string& node) {
  return answer.status.ok() && answer.status->node() == node && answer.status->region() == region;
}

bool IsUnreachable(const ComputeNodeAnswer& answer) {
  const absl::Status& error = answer.status.status();
  return absl::IsUnavailable(error) && !IsLate(error) && !IsRefusal(error);
}

// As AskEach, with a few new connections for each address.
Answers AskAnew(const std::vector<std::string>& addresses, const rpc::ComputeQuery& query) {
  Answers answers = AskEach(addresses, query);
  for (int connection = 1; connection < kFirstConnections; ++connection) {
    std::vector<std::string> failed;
    for (const ComputeNodeAnswer& answer : answers) {
      if (IsUnreachable(answer)) failed.push_back(answer.address);
    }
    Answers again = AskEach(failed, query);
    auto next = again.begin();
    for (ComputeNodeAnswer& answer : answers) {
      if (IsUnreachable(answer)) answer = std::move(*next++);
    }
  }
  return answers;
}

// One answer for each node, although several endpoints may have led to it.
Answers AskEndpoints(const std::vector<std::string>& endpoints) {
  Answers answers = AskAnew(endpoints, {rpc::kComputeStatusMethod});
  NameNodes(&answers);
  Answers distinct;
  for (ComputeNodeAnswer& answer : answers) {
    const auto is_same = [&answer](const ComputeNodeAnswer& other) {
      return answer.status.ok() && NamesNode(answer.address) &&
             IsFrom(other, answer.status->region(), answer.status->node());
    };
    if (std::ranges::none_of(distinct, is_same)) distinct.push_back(std::move(answer));
  }
  return distinct;
}

// A node that others name, and that has not answered itself.
struct MissingNode {
  std::string name;
  std::string own_address;
  std::set<std::string> addresses;  // to ask
  std::optional<ComputeNodeAnswer> answer;

  bool is_found() const { return answer.has_value() && answer->status.ok(); }
  // Of errors, that of its own address tells most.
  void Take(const ComputeNodeAnswer& heard) {
    if (is_found() || !addresses.contains(heard.address)) return;
    if (!answer.has_value() || heard.status.ok() || heard.address == own_address) answer = heard;
  }
};

std::vector<MissingNode> MissingNodes(const Answers& answers) {
  std::set<std::string> found, asked;
  for (const ComputeNodeAnswer& answer : answers) {
    asked.insert(WithoutNode(answer.address));
    if (answer.status.ok()) found.insert(answer.status->node());
  }
  std::vector<MissingNode> missing;
  for (const ComputeNodeAnswer& answer : answers) {
    if (!answer.status.ok()) continue;
    const bool may_be_shared = !NodesBehind(answer).empty();
    for (const v1::ComputeNodeAddress& named : answer.status->compute_nodes()) {
      if (found.contains(named.node())) continue;
      auto node = std::ranges::find_if(missing, [&named](const MissingNode& known) {
        return known.name == named.node() && known.own_address == named.address();
      });
      if (node == missing.end()) node = missing.insert(node, {named.node(), named.address()});
      if (!asked.contains(named.address())) node->addresses.insert(named.address());
      if (may_be_shared) node->addresses.insert(AtNode(named.node(), answer.address));
    }
  }
  std::erase_if(missing, [](const MissingNode& node) { return node.addresses.empty(); });
  return missing;
}

// The other nodes that `answer`'s address may lead to, unless an unblocked leader of its region has
// answered.
std::vector<std::string> PossibleLeaders(const ComputeNodeAnswer& answer, const Answers& all) {
  std::vector<std::string> nodes = NodesBehind(answer);
  if (nodes.empty()) return {};
  const std::string& region = answer.status->region();
  for (const ComputeNodeAnswer& other : all) {
    if (!other.status.ok() || other.status->region() != region) continue;
    const bool is_blocked = rpc::PhaseOf(*other.status) == NodePhase::kBlocked;
    if (rpc::HasOpenVolume(*other.status) && !is_blocked) return {};
    std::erase(nodes, other.status->node());
  }
  for (std::string& node : nodes) node = AtNode(node, answer.address);
  return nodes;
}

}  // namespace

Answers AskWhileLate(const std::function<Answers()>& ask, const Suffices& suffices) {
  const auto is_late = [](const auto& answer) { return IsLate(answer.status.status()); };
  const auto is_enough = [&](const auto& answer) {
    return answer.status.ok() && suffices(*answer.status);
  };
  for (int round = 1; round < kRoundsForLateNodes; ++round) {
    Answers answers = ask();
    if (std::ranges::none_of(answers, is_late) || std::ranges::any_of(answers, is_enough)) {
      return answers;
    }
  }
  return ask();
}

Answers AskEachWhileLate(const std::vector<std::string>& addresses, const Suffices& suffices) {
  return AskWhileLate([&] { return AskEach(addresses); }, suffices);
}

Answers AskWholeCluster(const std::vector<std::string>& endpoints) {
  Answers answers = AskEndpoints(endpoints);
  std::vector<MissingNode> missing = MissingNodes(answers);
  std::set<std::string> addresses;
  for (const MissingNode& node : missing) {
    addresses.insert(node.addresses.begin(), node.addresses.end());
  }
  rpc::StatusPoller poller;
  AskUntil(
      {addresses.begin(), addresses.end()},
      [&missing](const ComputeNodeAnswer& answer) {
        for (MissingNode& node : missing) node.Take(answer);
        return std::ranges::all_of(missing, &MissingNode::is_found);
      },
      &poller);
  for (MissingNode& node : missing) {
    const bool is_listed =
        std::ranges::count(answers, node.own_address, &ComputeNodeAnswer::address) > 0;
    if (node.answer.has_value() && (node.is_found() || !is_listed)) {
      answers.push_back(*std::move(node.answer));
    }
  }
  return answers;
}

Answers AskLeaders(const std::vector<std::string>& addresses, const rpc::ComputeQuery& query,
                   rpc::StatusPoller* poller) {
  Answers answers =
      poller != nullptr ? AskEach(addresses, query, poller) : AskAnew(addresses, query);
  for (const ComputeNodeAnswer& answer : answers) {
    if (poller != nullptr && IsUnreachable(answer)) poller->Forget(answer.address);
  }
  NameNodes(&answers);
  std::vector<std::string> candidates;
  std::vector<size_t> behind;  // for each of them, an index into `answers`
  for (size_t i = 0; i < answers.size(); ++i) {
    for (std::string& address : PossibleLeaders(answers[i], answers)) {
      candidates.push_back(std::move(address));
      behind.push_back(i);
    }
  }
  Answers more = AskEach(candidates, query, poller);
  for (size_t i = 0; i < more.size(); ++i) {
    ComputeNodeAnswer& answer = answers[behind[i]];
    if (FindWriter({answer, more[i]}) == 1) answer = std::move(more[i]);
  }
  return answers;
}

std::vector<absl::StatusOr<v1::ComputeStatus>> AskLeaderRoles(
    const std::vector<std::string>& addresses, rpc::StatusPoller* poller) {
  return StatusesOf(AskLeaders(addresses, rpc::BriefComputeQuery(), poller));
}

}  // namespace sextant::admin

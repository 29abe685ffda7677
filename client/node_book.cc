// See node_book.h.
#include "client/node_book.h"

#include <algorithm>
#include <functional>

namespace sextant::client {
namespace {

constexpr int kLateIsSilent = 2;  // answers in a row that did not come in time

// An endpoint that may lead to any node.
bool IsShared(const NodeReport& report) { return report.NodeAddress() != report.address; }

}  // namespace

NodeBook::NodeBook(const std::vector<std::string>& endpoints) {
  for (const std::string& endpoint : endpoints) Add(endpoint, {});
}

void NodeBook::Add(const std::string& address, const Name& expected) {
  if (nodes_.try_emplace(address, Node{.expected = expected}).second) addresses_.push_back(address);
}

void NodeBook::Learn(const std::string& node, const std::string& address, const Name& expected) {
  if (address.empty() || nodes_.count(address) > 0) return;
  // Known by its name already, at an address that answers.
  for (const auto& [known, entry] : nodes_) {
    if (!node.empty() && entry.last.node == node && entry.last.answers) return;
  }
  Add(address, expected);
}

void NodeBook::Heard(const NodeReport& report) {
  login_target_ = report.login_target.value_or(login_target_);
  const auto found = nodes_.find(report.address);
  if (found == nodes_.end()) return;
  Node& node = found->second;
  node.late = report.is_slow ? node.late + 1 : 0;
  node.was_asked |= !report.is_slow || node.late >= kLateIsSilent;
  if (!report.answers) {
    node.last.answers = false;
    return;
  }
  if (report.in_region.has_value()) LearnClaim(*report.in_region);
  uint64_t& highest = highest_epochs_[{report.volume, report.region}];
  highest = std::max(highest, report.epoch);
  node.last = report;
  node.was_asked = true;
  node.is_suspect = false;
  for (const NodeReport::Named& named : report.compute_nodes) {
    if (named.node != report.node) Learn(named.node, named.address, {report.region, named.node});
  }
  if (!report.nodes_behind.empty()) LearnNodesBehind(report);
}

void NodeBook::LearnNodesBehind(const NodeReport& report) {
  seen_behind_[WithoutNode(report.address)].insert(report.node);
  for (const std::string& node : report.nodes_behind) {
    Add(AtNode(node, report.address), {report.region, node});
  }
  if (!IsShared(report)) return;
  NodeReport named = report;
  named.address = report.NodeAddress();
  Heard(named);
}

bool NodeBook::IsWorthAsking(const std::string& address) const {
  const Node& node = nodes_.at(address);
  if (node.last.answers) return true;
  // An endpoint that has only ever led to one other node is most likely a forwarded port.
  const auto seen = seen_behind_.find(WithoutNode(address));
  const bool is_unlikely = NamesNode(address) && seen != seen_behind_.end() &&
                           seen->second.size() == 1 && !seen->second.contains(node.expected.node);
  return std::ranges::none_of(nodes_, [&](const auto& entry) {
    const Node& other = entry.second;
    if (&other == &node || IsShared(other.last) || !node.expected.Matches(other.last)) return false;
    return is_unlikely || (other.last.answers && !other.is_suspect);
  });
}

std::vector<std::string> NodeBook::addresses() const {
  std::vector<std::string> addresses = addresses_;
  std::erase_if(addresses, [this](const std::string& address) { return !IsWorthAsking(address); });
  return addresses;
}

// Nodes that a promotion leaves behind are asked once more: most of them follow it at once.
void NodeBook::LearnClaim(const NodeReport::InRegion& heard) {
  const VolumeEpoch before = claims_.Of(heard.volume).epoch;
  claims_.Learn(heard.volume, heard.claim);
  if (volume::IsSameBlock(before, claims_.Of(heard.volume).epoch)) return;
  for (auto& [address, node] : nodes_) node.was_asked &= !node.last.answers || !IsOutdated(node);
}

bool NodeBook::IsOutdated(const Node& node) const {
  const std::optional<NodeReport::InRegion>& shown = node.last.in_region;
  return shown.has_value() && (shown->is_replaced || !claims_.MayRead(shown->volume, shown->claim));
}

bool NodeBook::IsOutdated(const std::string& address) const {
  const auto node = nodes_.find(address);
  return node != nodes_.end() && IsOutdated(node->second);
}

bool NodeBook::has_unasked_region() const {
  const std::optional<std::string> writer = Writer();
  if (!writer.has_value()) return false;
  const NodeReport& report = nodes_.at(*writer).last;
  return report.in_region.has_value() && std::ranges::any_of(nodes_, [&](const auto& entry) {
           return !entry.second.was_asked && !NamesNode(entry.first) &&
                  IsWorthAsking(entry.first) &&
                  std::ranges::count(report.compute_nodes, entry.first,
                                     &NodeReport::Named::address) == 0;
         });
}

void NodeBook::Suspect(const std::string& address) {
  if (const auto node = nodes_.find(address); node != nodes_.end()) node->second.is_suspect = true;
}

void NodeBook::Hint(const std::string& node, const std::string& address) {
  Learn(node, address, {});
}

bool NodeBook::has_unasked() const {
  return std::ranges::any_of(nodes_, [this](const auto& entry) {
    return !entry.second.was_asked && IsWorthAsking(entry.first);
  });
}

bool NodeBook::IsUsable(const Node& node, RoleKind role) const {
  if (!node.last.answers || node.is_suspect || node.last.role != role) return false;
  if (IsShared(node.last)) return false;
  if (role != RoleKind::kWriter) return !IsOutdated(node);
  const std::optional<NodeReport::InRegion>& shown = node.last.in_region;
  return (node.last.phase == NodePhase::kOpen || node.last.phase == NodePhase::kBlocked) &&
         (!shown.has_value() || claims_.MayWrite(shown->volume, shown->claim));
}

std::optional<std::string> NodeBook::Writer() const {
  std::optional<std::string> best;
  uint64_t best_epoch = 0;
  for (const std::string& address : addresses_) {
    const Node& node = nodes_.at(address);
    if (!IsUsable(node, RoleKind::kWriter) || (best.has_value() && node.last.epoch <= best_epoch))
      continue;
    best = address;
    best_epoch = node.last.epoch;
  }
  return best;
}

bool NodeBook::IsFit(const std::string& address) const {
  if (!nodes_.contains(address)) return false;
  const NodeReport& last = nodes_.at(address).last;
  return last.answers && last.phase != NodePhase::kBlocked && !last.IsStale() &&
         (last.role != RoleKind::kWriter ||
          last.epoch == highest_epochs_.at({last.volume, last.region}));
}

bool NodeBook::ShouldLeave(const std::string& address, Preference preference,
                           bool holds_state) const {
  if (!nodes_.contains(address)) return false;
  const NodeReport& own = nodes_.at(address).last;
  const bool writes = own.role == RoleKind::kWriter;
  // A fit writer serves those who prefer a reader only until there is one.
  if (IsFit(address) && !(writes && preference == Preference::kReader)) return false;
  return std::ranges::any_of(Choices(preference, login_target_), [&](const std::string& choice) {
    const NodeReport& other = nodes_.at(choice).last;
    if (other.node == own.node && other.region == own.region) return false;
    if (writes && other.role == RoleKind::kWriter) return other.epoch > own.epoch;
    return !holds_state && IsFit(choice);
  });
}

std::vector<std::string> NodeBook::CutOffReaders() const {
  std::vector<std::string> readers;
  for (const auto& [address, node] : nodes_) {
    if (node.last.answers && node.last.IsStale()) readers.push_back(address);
  }
  return readers;
}

std::vector<std::string> NodeBook::Choices(Preference preference, auth::Target target) const {
  if (preference == Preference::kOnly) return {addresses_.front()};
  const std::optional<std::string> writer = Writer();
  std::vector<std::string> choices;
  if (target == auth::Target::kPrimary) preference = Preference::kWriter;
  if (preference != Preference::kWriter || auth::OnlyReads(target)) {
    for (const std::string& address : addresses_) {
      const Node& node = nodes_.at(address);
      const auto is_same = [&](const std::string& chosen) {
        return node.expected.Matches(nodes_.at(chosen).last);
      };
      const bool suits = node.last.is_read_only == (target == auth::Target::kReadOnly);
      if (suits && IsUsable(node, RoleKind::kReader) && std::ranges::none_of(choices, is_same)) {
        choices.push_back(address);
      }
    }
  }
  const auto is_fit = [this](const std::string& address) { return IsFit(address); };
  if (writer.has_value() && !auth::OnlyReads(target) &&
      (preference != Preference::kReader || choices.empty() ||
       (is_fit(*writer) && std::ranges::none_of(choices, is_fit)))) {
    choices.push_back(*writer);
  }
  if (std::ranges::any_of(choices, is_fit)) std::erase_if(choices, std::not_fn(is_fit));
  return choices;
}

}  // namespace sextant::client

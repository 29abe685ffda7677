// See shared_links.h.
#include "client/links/shared_links.h"

#include <algorithm>
#include <utility>

#include "absl/time/clock.h"
#include "client/silence.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"

namespace sextant::client {
namespace {

// One thread connects to all nodes in the background, so a silent node must not hold it for long.
constexpr absl::Duration kWarmingTimeout = absl::Seconds(3);
// A node that nobody has wanted for this long may have left the cluster, so its links close.
constexpr absl::Duration kUnwantedLimit = absl::Minutes(10);
// A node that shares no connection is tried again after this long, because it may get an upgrade.
constexpr absl::Duration kUnsharedRemembered = absl::Seconds(30);

size_t SessionsOf(const std::shared_ptr<SharedLink>& link) { return link->facts().sessions; }
bool IsLinkOver(const std::shared_ptr<SharedLink>& link) { return link->facts().is_over; }

}  // namespace

SharedLinks::SharedLinks() {
  ticks_.Start("sql-link-ticks", [this] {
    Tick();
    return kSilenceTick;
  });
}

SharedLinks& SharedLinks::OfProcess() {
  static auto* const links = new SharedLinks();
  return *links;
}

absl::StatusOr<std::unique_ptr<SqlStream>> SharedLinks::Open(
    const SessionTarget& target, run::Deadline deadline,
    const std::function<void()>& on_no_channel) {
  const Instant limit = run::Now() + (deadline - absl::Now());
  const absl::StatusOr<std::shared_ptr<SharedLink>> link =
      target.channel.empty() ? nullptr : Choose(target, limit);
  if (link.ok() && *link != nullptr) {
    KeepWarm(target);
    return (*link)->Open(target.needs_writer, limit);
  }
  // The channel's address may be outdated, and gRPC looks the node's name up again.
  if (!link.ok() && !absl::IsUnavailable(link.status())) return link.status();
  return OpenSession(target, deadline, on_no_channel);
}

SharedLinks::Node& SharedLinks::Want(const std::string& address) {
  Node& node = nodes_[address];
  node.wanted_at = run::Now();
  std::erase_if(node.links, IsLinkOver);
  return node;
}

// If several threads find no link, one connects and the others wait for that link.
absl::StatusOr<std::shared_ptr<SharedLink>> SharedLinks::Choose(const SessionTarget& target,
                                                                Instant deadline) {
  for (std::unique_lock lock(mutex_);;) {
    Node& node = Want(target.address);
    if (!node.links.empty()) return *std::ranges::min_element(node.links, {}, SessionsOf);
    if (run::Now() < node.unshared_until) return nullptr;
    if (run::Now() >= deadline)
      return absl::UnavailableError(Text(target.address, ": the node does not answer"));
    if (std::exchange(node.is_connecting, true)) {
      connected_.wait_until(lock, deadline, [&node] { return !node.is_connecting; });
      continue;
    }
    lock.unlock();
    RETURN_IF_ERROR(AddLink(target, deadline));
    lock.lock();
  }
}

absl::Status SharedLinks::AddLink(const SessionTarget& target, Instant deadline) {
  const absl::StatusOr<std::shared_ptr<SharedLink>> link =
      SharedLink::Connect(target, &loop_, deadline);
  std::lock_guard lock(mutex_);
  Node& node = nodes_.at(target.address);
  SEXTANT_CHECK(node.is_connecting && node.links.size() < kLinksOfNode)
      << "two threads have added links to one node";
  node.is_connecting = false;
  connected_.notify_all();
  if (!link.ok()) return link.status();
  if (*link == nullptr) {
    node.unshared_until = run::Now() + kUnsharedRemembered;
  } else {
    node.links.push_back(*link);
    all_.push_back(*link);
  }
  return absl::OkStatus();
}

void SharedLinks::KeepWarm(const SessionTarget& target) {
  if (target.channel.empty()) return;
  std::lock_guard lock(mutex_);
  Node& node = Want(target.address);
  const bool lacks_link = node.links.size() < kLinksOfNode && run::Now() >= node.unshared_until;
  if (!lacks_link || std::exchange(node.is_connecting, true)) return;
  connectors_.Post([this, target] {
    if (AddLink(target, run::Now() + kWarmingTimeout).ok()) KeepWarm(target);
  });
}

void SharedLinks::Retire(const std::string& address) {
  std::lock_guard lock(mutex_);
  if (const auto found = nodes_.find(address); found != nodes_.end()) found->second.links.clear();
}

size_t SharedLinks::size(const std::string& address) {
  std::lock_guard lock(mutex_);
  const auto found = nodes_.find(address);
  if (found == nodes_.end()) return 0;
  return static_cast<size_t>(std::ranges::count_if(
      found->second.links, [](const auto& link) { return !link->facts().is_over; }));
}

void SharedLinks::Tick() {
  std::lock_guard lock(mutex_);
  // A link that has ended keeps its socket, and nobody asks for the node of a dropped database.
  for (auto& [address, node] : nodes_) std::erase_if(node.links, IsLinkOver);
  std::erase_if(nodes_, [](const auto& entry) {
    const Node& node = entry.second;
    return !node.is_connecting && run::Now() - node.wanted_at > kUnwantedLimit &&
           std::ranges::none_of(node.links, SessionsOf);
  });
  std::erase_if(all_, [](const std::weak_ptr<SharedLink>& known) { return known.expired(); });
  for (const std::weak_ptr<SharedLink>& known : all_) {
    const std::shared_ptr<SharedLink> link = known.lock();
    if (link == nullptr || !link->Tick()) continue;
    // The node's other links take the same route, and each would cost a session the same wait. The
    // loss of a retired link says nothing about the newer links that have replaced it.
    const auto node = nodes_.find(link->address());
    if (node != nodes_.end() && std::ranges::count(node->second.links, link) > 0) {
      node->second.links.clear();
    }
  }
}

Transport& SharedNetwork() {
  static Transport* const transport =
      NewNetwork([](const SessionTarget& target, run::Deadline deadline,
                    const std::function<void()>& on_no_channel) {
        return SharedLinks::OfProcess().Open(target, deadline, on_no_channel);
      }).release();
  return *transport;
}

}  // namespace sextant::client

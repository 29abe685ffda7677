// See region.h.
#include "edge-node/regions/region.h"

#include <utility>

#include "client/node_report.h"
#include "common/base/host_port.h"

namespace sextant::edge {
namespace {

constexpr absl::Duration kInterval = absl::Seconds(1);
constexpr int kMisses = 2;
// While many wait for a node that is gone.
constexpr absl::Duration kLeastInterval = absl::Milliseconds(20);
constexpr int kFirstRounds = 3;       // at once, so that it is known how far it is
constexpr int kMaxReconnectMs = 200;  // a node that is back is to be found soon
constexpr absl::Duration kLookupInterval = absl::Seconds(5);

}  // namespace

Region::Region(const std::vector<std::string>& addresses, Events events)
    : addresses_(addresses),
      events_(std::move(events)),
      poller_({.reconnect_max_ms = kMaxReconnectMs}),
      book_(addresses),
      prng_(run::Random64()) {
  task_.Start("edge-region", [this] { return PollRound(); });
}

// A container or pod that returns may have another address, and gRPC would look up a name that was
// gone only after up to two minutes.
void Region::RenewLookup(const std::string& address, bool answers) {
  const std::string host = HostOf(address);
  const bool is_name = host.find(':') == std::string::npos &&
                       host.find_first_not_of("0123456789.") != std::string::npos;
  const Instant now = run::Now();
  if (answers || !is_name) {
    renew_at_.erase(address);
  } else if (now >= renew_at_.try_emplace(address, now + kLookupInterval).first->second) {
    poller_.Forget(address);
    renew_at_.erase(address);
  }
}

// A writer that works gets a moment, because it can say which requests it has not begun.
void Region::ReportIfReplaced(const std::string& address) {
  if (!IsReplaced(address)) return void(replaced_at_.erase(address));
  const Instant now = run::Now();
  if (now - replaced_at_.try_emplace(address, now).first->second >= kInterval / 2)
    events_.replaced(address);
}

absl::Duration Region::PollRound() {
  const Instant begin = run::Now();
  const auto take = [this](const rpc::Answer<v1::ComputeStatus>& answer) {
    client::NodeReport report = client::ReportOf(answer);
    RenewLookup(answer.address, report.answers);
    int& misses = misses_[answer.address];
    misses = report.answers ? 0 : misses + 1;
    if (misses == kMisses) events_.lost(answer.address);
    if (report.is_slow && misses < kMisses) return false;  // it may be busy
    std::lock_guard lock(mutex_);
    book_.Heard(std::move(report), answer.round_trip);
    http_addresses_[answer.address] = answer.status.ok() ? answer.status->http() : "";
    return false;
  };
  std::unique_lock lock(mutex_);
  const std::vector<std::string> addresses = book_.addresses();
  lock.unlock();
  poller_.PollEach(addresses, rpc::BriefComputeQuery(), take);
  lock.lock();
  const std::optional<Measurement> measured = book_.EndRound();
  lock.unlock();
  events_.heard(measured);
  for (const std::string& address : addresses) ReportIfReplaced(address);
  lock.lock();
  const bool is_starting = ++rounds_ < kFirstRounds;
  round_ended_.notify_all();
  lock.unlock();
  task_.Sleep(begin + kLeastInterval - run::Now());
  return is_starting ? absl::ZeroDuration() : begin + kInterval - run::Now();
}

std::optional<client::NodeReport> Region::Pick(const Query& query) {
  std::lock_guard lock(mutex_);
  return book_.Pick(query.needs_writer, &prng_, query.target);
}

std::vector<client::NodeReport> Region::Answering() const {
  std::lock_guard lock(mutex_);
  std::vector<client::NodeReport> nodes;
  for (const auto& [address, report] : book_.reports()) {
    if (report.answers && address == report.NodeAddress()) nodes.push_back(report);
  }
  return nodes;
}

void Region::Suspect(const std::string& address) {
  std::lock_guard lock(mutex_);
  book_.Suspect(address);
  if (book_.reports().contains(address)) task_.WakeNow();
}

bool Region::IsReplaced(const std::string& writer) {
  std::lock_guard lock(mutex_);
  return book_.IsReplaced(writer);
}

void Region::AskSoon() { task_.WakeNow(); }

void Region::AwaitFirst(Instant deadline) {
  std::unique_lock lock(mutex_);
  round_ended_.wait_until(lock, deadline, [this] { return rounds_ > 0; });
}

std::vector<Region::NodeView> Region::Nodes() const {
  std::lock_guard lock(mutex_);
  std::vector<NodeView> views;
  for (const std::string& endpoint : addresses_) {
    const std::vector<std::string> nodes = book_.NodesAt(endpoint);
    for (const std::string& address : nodes) {
      const auto report = book_.reports().find(address);
      views.push_back({nodes.size() == 1 ? endpoint : address, address,
                       report == book_.reports().end() ? "not asked yet" : report->second.said});
    }
  }
  return views;
}

std::vector<std::string> Region::HttpAddresses() const {
  std::lock_guard lock(mutex_);
  std::vector<std::string> found;
  for (const std::string& polled : book_.addresses()) {
    const auto http = http_addresses_.find(polled);
    if (http == http_addresses_.end() || http->second.empty()) continue;
    const bool is_writer = book_.reports().at(polled).role == RoleKind::kWriter;
    found.insert(is_writer ? found.begin() : found.end(), http->second);
  }
  return found;
}

}  // namespace sextant::edge

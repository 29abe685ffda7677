// See regions.h.
#include "edge-node/regions/regions.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_join.h"
#include "client/links/shared_links.h"
#include "client/retry.h"
#include "common/auth/refusal.h"
#include "common/base/node_address.h"
#include "common/base/text.h"
#include "common/run/clock.h"

namespace sextant::edge {
namespace {

constexpr absl::Duration kFirstAnswer = absl::Seconds(2);
// To connect to a node that is there; one that is not refuses at once, or is silent.
constexpr absl::Duration kConnectTimeout = absl::Seconds(2);

}  // namespace

void Regions::SetRegion(const std::string& name, const std::vector<std::string>& addresses) {
  const std::shared_ptr<Region> old = Find(name);  // its thread ends without the lock
  if (old != nullptr && old->addresses() == addresses) return;
  {
    std::lock_guard lock(mutex_);
    router_.AddRegion(name);
  }
  const auto region = std::make_shared<Region>(
      addresses,
      Region::Events{.heard = [this, name](const auto& measurement) { Heard(name, measurement); },
                     .lost =
                         [this](const std::string& address) {
                           client::SharedLinks::OfProcess().Retire(address);
                           sessions_.Cut(address, /*only_reads=*/true);
                         },
                     .replaced =
                         [this](const std::string& address) {
                           sessions_.Cut(address, /*only_reads=*/false);
                         }});
  // Queries use the old list until the nodes of the new one are known.
  if (old != nullptr) region->AwaitFirst(run::Now() + kFirstAnswer);
  {
    std::lock_guard lock(mutex_);
    regions_[name] = region;
  }
  if (old == nullptr) region->AwaitFirst(run::Now() + kFirstAnswer);
}

void Regions::RemoveRegion(const std::string& name) {
  std::shared_ptr<Region> removed;  // its thread ends without the lock
  std::lock_guard lock(mutex_);
  const auto found = regions_.find(name);
  if (found == regions_.end()) return;
  removed = std::move(found->second);
  regions_.erase(found);
  router_.RemoveRegion(name);
}

std::shared_ptr<Region> Regions::Find(const std::string& name) {
  std::lock_guard lock(mutex_);
  const auto found = regions_.find(name);
  return found == regions_.end() ? nullptr : found->second;
}

void Regions::Heard(const std::string& name, const std::optional<Measurement>& measurement) {
  std::lock_guard lock(mutex_);
  router_.Heard(name, measurement);
  ++rounds_;
  heard_.notify_all();
}

std::vector<std::shared_ptr<Region>> Regions::All() {
  std::vector<std::shared_ptr<Region>> regions;
  std::lock_guard lock(mutex_);
  for (const auto& [name, region] : regions_) regions.push_back(region);
  return regions;
}

void Regions::EverySecond() {
  sessions_.EndIdle(run::Now());
  for (const std::shared_ptr<Region>& region : All()) {
    for (const client::NodeReport& node : region->Answering()) {
      client::SharedLinks::OfProcess().KeepWarm({node.address, node.channel});
    }
  }
}

void Regions::Suspect(const std::string& address) {
  sessions_.Forget(address);
  for (const std::shared_ptr<Region>& region : All()) region->Suspect(address);
}

bool Regions::IsReplaced(const std::string& writer) {
  return std::ranges::any_of(All(), [&](const auto& region) { return region->IsReplaced(writer); });
}

bool Regions::IsOutdated(const std::string& address) {
  const std::string endpoint = WithoutNode(address);
  std::lock_guard lock(mutex_);
  return std::ranges::any_of(regions_, [&](const auto& region) {
    return router_.IsOutdated(region.first) &&
           std::ranges::count(region.second->addresses(), endpoint, WithoutNode) > 0;
  });
}

absl::Status Regions::Explain(const absl::Status& why) {
  if (!absl::IsUnavailable(why)) return why;
  if (All().empty()) {
    return absl::UnavailableError(Text(why.message(), " (no compute node is listed yet)"));
  }
  std::vector<std::string> silent;
  for (const auto& [name, region] : use()) {
    const auto answers = [&name = name](const Router& router) { return router.Answers(name); };
    if (WithRouter(answers)) continue;
    std::set<std::string> reasons;
    for (const auto& [address, node] : region.nodes) reasons.insert(node.said);
    silent.push_back(Text(name, ": ", absl::StrJoin(reasons, ", ")));
  }
  if (silent.empty()) return why;
  return absl::UnavailableError(Text(why.message(), " (", absl::StrJoin(silent, "; "), ")"));
}

void Regions::AwaitNews(Instant deadline) {
  std::unique_lock lock(mutex_);
  const uint64_t seen = rounds_;
  lock.unlock();
  for (const std::shared_ptr<Region>& region : All()) region->AskSoon();
  lock.lock();
  heard_.wait_until(lock, deadline, [&] { return rounds_ != seen; });
}

Decision Regions::Choose(const Query& query) {
  return WithRouter([&](const Router& router) { return router.Choose(query, run::Now()); });
}

absl::StatusOr<Regions::Stream> Regions::Open(const Query& query, Instant deadline,
                                              const std::function<bool()>& is_cancelled) {
  client::RetryDelays backoff(query.token);
  absl::Status why;
  for (;;) {
    const Decision decision = Choose(query);
    if (decision.kind == Decision::kRefuse) return Explain(decision.why);
    if (decision.kind == Decision::kGo) {
      absl::StatusOr<Stream> stream = TryRegion(decision, query, deadline);
      if (!stream.ok() || *stream != nullptr) return stream;
    } else {
      why = decision.why;
      AwaitNews(deadline);
    }
    const absl::Duration pause = backoff.Next();
    if (is_cancelled() || run::Now() + pause >= deadline) {
      return why.ok() ? absl::UnavailableError("no region can serve this query") : why;
    }
    run::Pause(pause);
  }
}

absl::StatusOr<Regions::Stream> Regions::TryRegion(const Decision& decision, const Query& query,
                                                   Instant deadline) {
  const std::shared_ptr<Region> region = Find(decision.region);
  if (region == nullptr) return nullptr;  // it was removed just now
  while (const std::optional<client::NodeReport> node = region->Pick(query)) {
    absl::StatusOr<Stream> stream = sessions_.Take(
        *node, !query.needs_writer, std::min(kConnectTimeout, deadline - run::Now()));
    if (stream.ok()) {
      const bool must_catch_up =
          decision.has_choice && query.token > sessions_.reached(node->address);
      if (!must_catch_up || CatchesUp(**stream, query.token)) {
        if (!query.is_for_edge) region->CountQuery();
        return stream;
      }
      WithRouter([&](Router& router) { router.Behind(decision.region, query.token); });
      return nullptr;
    }
    const absl::Status& why = stream.status();
    if (auth::RefusesLogin(why)) return why;
    if (absl::IsResourceExhausted(why) && !decision.has_choice) return why;
    Suspect(node->address);
    // Without time every attempt fails, and nodes that answer their polls would be picked for ever.
    if (run::Now() >= deadline) return nullptr;
  }
  WithRouter([&](Router& router) { router.Refused(decision.region, query.target); });
  return nullptr;
}

Regions::Stream Regions::OpenNow(const Query& query) {
  const Decision decision = Choose(query);
  if (decision.kind != Decision::kGo) return nullptr;
  const std::shared_ptr<Region> region = Find(decision.region);
  const auto node = region != nullptr ? region->Pick(query) : std::nullopt;
  if (!node.has_value() || query.token > sessions_.reached(node->address)) return nullptr;
  Stream stream = sessions_.TakeIdle(node->address, !query.needs_writer);
  if (stream != nullptr) region->CountQuery();
  return stream;
}

// Asks for nothing but that.
bool Regions::CatchesUp(client::SqlStream& stream, uint64_t token) const {
  v1::SqlRequest request;
  request.add_statements()->set_sql("SELECT 1");
  request.set_min_lsn(token);
  request.set_timeout_ms(static_cast<uint32_t>(absl::ToInt64Milliseconds(options_.catch_up)));
  v1::SqlResponse response;
  return stream.Send(request) && stream.Receive(&response) && !response.has_error();
}

std::vector<std::string> Regions::HttpAddresses() {
  const std::shared_ptr<Region> primary = Find(Choose({.is_for_edge = true}).region);
  std::vector<std::string> all;
  for (const std::shared_ptr<Region>& region : All()) {
    const std::vector<std::string> found = region->HttpAddresses();
    all.insert(region == primary ? all.begin() : all.end(), found.begin(), found.end());
  }
  return all;
}

std::map<std::string, Regions::Use> Regions::use() {
  std::map<std::string, std::shared_ptr<Region>> regions;
  {
    std::lock_guard lock(mutex_);
    regions = regions_;
  }
  std::map<std::string, Use> uses;
  for (const auto& [name, region] : regions) {
    Use& use = uses[name];
    use.queries = region->queries();
    for (const Region::NodeView& node : region->Nodes()) {
      use.nodes[node.shown] = {node.said, sessions_.size(node.address),
                               client::SharedLinks::OfProcess().size(node.address)};
    }
  }
  return uses;
}

}  // namespace sextant::edge

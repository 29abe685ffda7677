// See router.h.
#include "edge-node/router/router.h"

#include <algorithm>
#include <utility>

#include "common/base/text.h"

namespace sextant::edge {
namespace {

// One that was busy for a moment is not farther away.
constexpr size_t kLatenciesKept = 8;
// What has fewer stands where its route has it: the first may be anything.
constexpr size_t kLeastLatencies = 3;

}  // namespace

// --- Regions

void Router::AddRegion(const std::string& region) { regions_.try_emplace(region); }

void Router::RemoveRegion(const std::string& region) { regions_.erase(region); }

void Router::Measured(const std::string& region, const Measurement& measurement) {
  const auto found = regions_.find(region);
  if (found == regions_.end()) return;
  Region& known = found->second;
  if (!std::exchange(known.answers, true)) known.latencies.clear();  // it may have moved
  known.misses = 0;
  known.latencies.push_back(measurement.latency);
  if (known.latencies.size() > kLatenciesKept) known.latencies.erase(known.latencies.begin());
  known.serves = measurement.serves;
  known.has_reader = measurement.has_reader;
  known.has_read_only_reader = measurement.has_read_only_reader;
  known.cut_off = measurement.cut_off;
  known.epoch = measurement.epoch;
  known.volume = measurement.volume;
  known.claim = measurement.claim;
  if (known.volume) claims_.Learn(*known.volume, known.claim);
  known.reached = measurement.reached;
  if (known.reached >= known.missed_token) {
    known.missed_token = known.reached < known.highest_missed ? known.reached + 1 : UINT64_MAX;
  }
  for (auto& [user, route] : routes_) Sort(&route);
}

void Router::Missed(const std::string& region) {
  const auto found = regions_.find(region);
  if (found == regions_.end() || ++found->second.misses < options_.misses) return;
  found->second.answers = false;
  Refused(region);
}

void Router::Refused(const std::string& region, auth::Target target) {
  const auto found = regions_.find(region);
  if (found == regions_.end()) return;
  if (target == auth::Target::kReplica) found->second.has_reader = false;
  if (target == auth::Target::kReadOnly) found->second.has_read_only_reader = false;
  if (auth::OnlyReads(target)) return;
  found->second.serves = false;
  found->second.epoch.reset();
}

void Router::Behind(const std::string& region, uint64_t token) {
  const auto found = regions_.find(region);
  if (found == regions_.end()) return;
  found->second.missed_token = std::min(found->second.missed_token, token);
  found->second.highest_missed = std::max(found->second.highest_missed, token);
}

bool Router::IsOutdated(const std::string& region) const {
  const auto found = regions_.find(region);
  if (found == regions_.end() || !found->second.volume) return false;
  return !claims_.MayRead(*found->second.volume, found->second.claim);
}

const Router::Region* Router::Answering(const std::string& region) const {
  const auto found = regions_.find(region);
  return found != regions_.end() && found->second.answers ? &found->second : nullptr;
}

bool Router::Answers(const std::string& region) const { return Answering(region) != nullptr; }

bool Router::IsMeasured(const std::string& region) const {
  const Region* const known = Answering(region);
  return known != nullptr && known->latencies.size() >= kLeastLatencies;
}

absl::Duration Router::LatencyOf(const Region& region) {
  return *std::min_element(region.latencies.begin(), region.latencies.end());
}

// --- Routes

bool Router::IsClearlyNearer(absl::Duration one, absl::Duration other) const {
  return one + options_.margin < other && one * 5 < other * 4;
}

// "Clearly nearer" is no order. So each place is taken by the first region that none of those left
// is clearly nearer than. One that is gone, or hardly measured, keeps its place: it may be back
// soon.
void Router::Sort(Route* route) const {
  std::vector<std::pair<std::string, absl::Duration>> left;
  for (const std::string& name : route->regions) {
    if (IsMeasured(name)) left.emplace_back(name, LatencyOf(regions_.at(name)));
  }
  for (std::string& place : route->regions) {
    if (!IsMeasured(place)) continue;
    const auto nearest = std::min_element(
        left.begin(), left.end(), [](const auto& a, const auto& b) { return a.second < b.second; });
    const auto next = std::find_if(left.begin(), left.end(), [&](const auto& region) {
      return !IsClearlyNearer(nearest->second, region.second);
    });
    place = next->first;
    left.erase(next);
  }
}

void Router::SetRoute(const std::string& user, const Route& route) {
  routes_[user] = route;
  Sort(&routes_[user]);
}

const Route* Router::Find(std::string_view user, Instant now) const {
  for (const std::string& name : {std::string(user), std::string(kEverybody)}) {
    const auto found = routes_.find(name);
    if (found != routes_.end()) return found->second.expires > now ? &found->second : nullptr;
  }
  return nullptr;
}

absl::Status Router::CheckRoute(std::string_view user, Instant now) const {
  if (Find(user, now) != nullptr) return absl::OkStatus();
  const bool is_over = routes_.count(std::string(user)) > 0;
  return absl::NotFoundError(Text(user.empty() ? "a client without a login" : Text("user ", user),
                                  is_over ? " has a route that has expired" : " has no route",
                                  ": run `sextant route set` to create one"));
}

// --- Queries

const std::string* Router::Writer() const {
  const std::string* writer = nullptr;
  uint64_t epoch = 0;
  for (const auto& [name, region] : regions_) {
    if (region.volume && !claims_.MayWrite(*region.volume, region.claim)) continue;
    if (!region.epoch.has_value() || (writer != nullptr && *region.epoch <= epoch)) continue;
    writer = &name;
    epoch = *region.epoch;
  }
  return writer;
}

bool Router::IsStale(const Region& region, auth::Target target) const {
  return region.cut_off.contains(target) && Writer() != nullptr;
}

Decision Router::TellWhy(std::string_view what, const std::vector<std::string>& regions,
                         auth::Target target) const {
  if (regions.empty()) {
    return {.kind = Decision::kRefuse, .why = absl::UnavailableError("the route has no region")};
  }
  std::string names;
  bool is_any_there = false;
  for (const std::string& name : regions) {
    names += Text(names.empty() ? "" : ", ", name);
    is_any_there |= Answers(name);
    if (!Answers(name)) continue;
    const Region& region = regions_.at(name);
    if (IsStale(region, target)) names += " (its readers are cut off from the writer)";
    if (!IsOutdated(name) || region.claim.epoch == VolumeEpoch()) continue;
    names += Text(" (at epoch ", region.claim.epoch, ", but a promotion has reached epoch ",
                  claims_.Of(*region.volume).epoch, ": see docs/guides/regions.md)");
  }
  if (is_any_there) {
    return {.kind = Decision::kWait, .why = absl::UnavailableError(Text(what, ": ", names))};
  }
  return {.kind = Decision::kRefuse,
          .why = absl::UnavailableError(Text("no region answers: ", names))};
}

Decision Router::ChooseWriter() const {
  if (const std::string* writer = Writer()) return {.region = *writer};
  std::vector<std::string> names;
  for (const auto& [name, region] : regions_) names.push_back(name);
  return TellWhy("no region has an open writer", names);
}

Decision Router::Choose(const Query& query, Instant now) const {
  Route all;
  if (query.is_for_edge) {
    if (const std::string* writer = Writer()) return {.region = *writer};
    for (const auto& [name, region] : regions_) all.regions.push_back(name);
  }
  const Route* const route = query.is_for_edge ? &all : Find(query.user, now);
  if (route == nullptr) {
    return {.kind = Decision::kRefuse, .why = CheckRoute(query.user, now)};
  }
  const bool only_reads = auth::OnlyReads(query.target);
  if (query.target == auth::Target::kPrimary || (query.needs_writer && !only_reads))
    return ChooseWriter();
  const std::string* const writer = Writer();
  std::vector<const std::string*> serving;
  for (const std::string& name : route->regions) {
    const Region* const region = Answering(name);
    if (region == nullptr || !region->Serves(query.target)) continue;
    if (!IsOutdated(name) && !IsStale(*region, query.target)) serving.push_back(&name);
  }
  for (const std::string* const name : serving) {
    // What was committed was committed there.
    const bool writes = writer != nullptr && *name == *writer;
    if (writes || query.token < regions_.at(*name).missed_token) {
      return {.region = *name, .has_choice = !writes && serving.size() > 1};
    }
  }
  // All are behind: the nearest is waited for.
  if (!serving.empty()) return {.region = *serving[0]};
  return TellWhy(only_reads
                     ? Text("the login has the target ", auth::TargetName(query.target),
                            ", and no region of its route has ", auth::NodeOfTarget(query.target))
                     : "no region of the route is serving",
                 route->regions, query.target);
}

std::map<std::string, Router::RegionView> Router::regions() const {
  const std::string* const writer = Writer();
  std::map<std::string, RegionView> views;
  for (const auto& [name, region] : regions_) {
    RegionView& view = views[name];
    if (region.answers) view.latency = LatencyOf(region);
    view.is_outdated = IsOutdated(name);
    view.serves = region.serves && !view.is_outdated && !IsStale(region, auth::Target::kAny);
    view.writes = writer != nullptr && name == *writer;
    view.reached = region.reached;
  }
  return views;
}

}  // namespace sextant::edge

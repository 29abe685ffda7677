// See route_watch.h.
#include "edge-node/routes/route_watch.h"

#include <spdlog/spdlog.h>

#include <utility>

#include "client/routes/route_record.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/logging.h"
#include "common/run/clock.h"

namespace sextant::edge {
namespace {

constexpr absl::Duration kPause = absl::Milliseconds(500);
constexpr absl::Duration kClaimCheck = absl::Milliseconds(50);

Instant ToInstant(const std::optional<absl::Time>& time) {
  return time.has_value() ? run::Now() + (*time - run::WallTime()) : Instant::Max();
}

}  // namespace

RouteWatch::RouteWatch(EtcdOptions etcd, std::set<std::string> fixed, Regions* regions)
    : fixed_(std::move(fixed)),
      regions_(*regions),
      etcd_(std::move(etcd)),
      lost_at_(run::Now()),
      why_lost_(absl::UnavailableError("etcd was not asked yet")) {
  watching_.Start("route-watch", [this] { return Watch(); });
  storing_.Start(
      "route-claims", [this] { return StoreClaims(); }, kClaimCheck);
}

RouteWatch::~RouteWatch() {
  watching_.RequestStop();
  etcd_.CancelWatch();
}

absl::Duration RouteWatch::Watch() {
  const absl::Status end = Follow();
  if (watching_.is_stopping()) return kPause;
  if (absl::IsOutOfRange(end)) return absl::ZeroDuration();
  std::lock_guard lock(mutex_);
  if (!lost_at_.has_value()) {
    lost_at_ = run::Now();
    spdlog::warn("cannot watch etcd; keeping the current routes{}", rpc::Fields("error", end));
  }
  why_lost_ = end;
  return kPause;
}

// Reads all, then waits for changes. After a break the etcd may have been compacted or replaced.
absl::Status RouteWatch::Follow() {
  ASSIGN_OR_RETURN(const EtcdClient::Snapshot snapshot, etcd_.Read(kRecords));
  ReadAll(snapshot);
  return etcd_.Watch(kRecords, snapshot.revision,
                     [this](const std::vector<EtcdClient::Change>& changes, int64_t reached) {
                       for (const EtcdClient::Change& change : changes) Take(change);
                       NoteReached(reached);
                     });
}

void RouteWatch::NoteReached(int64_t revision) {
  std::lock_guard lock(mutex_);
  revision_ = revision;
  if (!lost_at_.has_value()) return;
  lost_at_.reset();
  spdlog::info("watching routes in etcd{}", rpc::Fields("revision", revision));
}

void RouteWatch::ReadAll(const EtcdClient::Snapshot& snapshot) {
  std::set<std::string> there;
  for (const auto& [key, value] : snapshot.entries) there.insert(key);
  {
    std::lock_guard lock(mutex_);
    stored_ = {};  // it may be a new etcd
    unreadable_.clear();
  }
  // What is gone meanwhile.
  for (const std::string& user : std::set<std::string>(users_)) {
    if (there.count(Text(kRoutes, user)) == 0) TakeRoute(user, std::nullopt);
  }
  for (const auto& [key, value] : snapshot.entries) Take({key, value});
  for (const std::string& region : std::set<std::string>(own_regions_)) {
    if (there.count(Text(kRegions, region)) == 0) TakeRegion(region, std::nullopt);
  }
  std::lock_guard lock(mutex_);
  is_known_ = true;
  revision_ = snapshot.revision;
}

void RouteWatch::Take(const EtcdClient::Change& change) {
  if (change.key.starts_with(kRoutes)) {
    TakeRoute(change.key.substr(kRoutes.size()), change.value);
  } else if (change.key.starts_with(kRegions)) {
    TakeRegion(change.key.substr(kRegions.size()), change.value);
  } else if (change.key.starts_with(kClaims)) {
    TakeClaim(change.key, change.value);
  }
}

// The router does not forget a claim whose key is removed.
void RouteWatch::TakeClaim(const std::string& key, const std::optional<std::string>& value) {
  const absl::StatusOr<ClaimRecord> record = value.has_value() ? ParseClaim(*value) : ClaimRecord();
  {
    std::lock_guard lock(mutex_);
    unreadable_.erase(key);
    if (!record.ok()) {
      unreadable_[key] = std::string(record.status().message());
      return;
    }
    stored_.Learn(record->volume, record->claim);
  }
  regions_.WithRouter([&](Router& router) { router.Learn(record->volume, record->claim); });
}

absl::Duration RouteWatch::StoreClaims() {
  const volume::NewestClaims newest =
      regions_.WithRouter([](const Router& router) { return router.claims(); });
  absl::Status put;
  std::unique_lock lock(mutex_);
  for (const auto& [volume, claim] : newest.all()) {
    if (newest.MayRead(volume, stored_.Of(volume))) continue;  // no promotion since
    const ClaimRecord record{volume, claim};
    lock.unlock();
    put.Update(etcd_.Put(KeyOf(record), ToValue(record)));
    lock.lock();
    if (put.ok()) stored_.Learn(volume, claim);
  }
  if (!put.ok() && why_unstored_.ok()) {
    spdlog::warn("cannot store a promotion in etcd, retrying{}", rpc::Fields("error", put));
  }
  why_unstored_ = put;
  return put.ok() ? kClaimCheck : kPause;
}

void RouteWatch::TakeRoute(const std::string& user, const std::optional<std::string>& value) {
  const std::string record = Text("the route of ", user);
  if (!value.has_value()) {
    users_.erase(user);
    regions_.WithRouter([&](Router& router) { router.RemoveRoute(user); });
    std::lock_guard lock(mutex_);
    unreadable_.erase(record);
    return;
  }
  const absl::StatusOr<RouteRecord> route = ParseRoute(*value);
  {
    std::lock_guard lock(mutex_);
    unreadable_.erase(record);
    // What was there before counts on.
    if (!route.ok()) unreadable_[record] = std::string(route.status().message());
  }
  if (!route.ok()) return;
  users_.insert(user);
  regions_.WithRouter([&](Router& router) {
    router.SetRoute(user, {.regions = route->regions, .expires = ToInstant(route->expires)});
  });
}

void RouteWatch::TakeRegion(const std::string& name, const std::optional<std::string>& value) {
  if (fixed_.count(name) > 0) return;
  const std::string record = Text("region ", name);
  const absl::StatusOr<std::vector<std::string>> addresses =
      value.has_value() ? ParseRegion(*value) : std::vector<std::string>();
  {
    std::lock_guard lock(mutex_);
    unreadable_.erase(record);
    if (!addresses.ok()) unreadable_[record] = std::string(addresses.status().message());
  }
  if (!addresses.ok()) return;
  if (value.has_value()) {
    own_regions_.insert(name);
    regions_.SetRegion(name, *addresses);
  } else {
    own_regions_.erase(name);
    regions_.RemoveRegion(name);
  }
}

absl::Status RouteWatch::CheckKnown() const {
  std::lock_guard lock(mutex_);
  if (is_known_) return absl::OkStatus();
  return absl::UnavailableError(
      Text("this edge has not seen any route yet: ", why_lost_.message()));
}

RouteWatch::View RouteWatch::view() const {
  std::lock_guard lock(mutex_);
  View view{.revision = revision_};
  if (lost_at_.has_value()) {
    view.lost = run::Now() - *lost_at_;
    view.trouble = std::string(why_lost_.message());
  }
  if (!why_unstored_.ok()) {
    view.trouble += Text(view.trouble.empty() ? "" : "; ",
                         "a promotion is not stored yet: ", why_unstored_.message());
  }
  for (const auto& [record, why] : unreadable_) {
    view.trouble += Text(view.trouble.empty() ? "" : "; ", record, " is not understood: ", why);
  }
  return view;
}

}  // namespace sextant::edge

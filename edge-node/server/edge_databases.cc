// See edge_databases.h.
#include "edge-node/server/edge_databases.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <utility>

#include "client/database_login.h"
#include "common/base/status.h"
#include "common/rpc/logging.h"
#include "common/rpc/tls.h"
#include "edge-node/server/edge_health.h"
#include "edge-node/sessions/edge_sessions.h"
#include "frontend/listeners.h"
#include "sql/shard/shard_name.h"

namespace sextant::edge {
namespace {

absl::Status HasNoRoutes() { return absl::OkStatus(); }

std::string BaseUrlOf(std::string url, const std::string& database) {
  if (url.ends_with('/')) url.pop_back();
  return url.empty() ? url : Text(url, frontend::kDatabasePath, database, "/");
}

}  // namespace

// What the edge has for `main`, but for the routes: every user's route is the one region.
class EdgeDatabases::Served : public std::enable_shared_from_this<Served> {
 public:
  Served(const client::DatabaseEntry& entry, const EdgeFlags& flags, run::WorkerPool* pool)
      : name_(entry.name),
        volume_(entry.volume),
        logins_(&regions_, flags.needs_login || rpc::IsTlsOn(), HasNoRoutes,
                [this] { sessions_.EndRevoked(); }),
        sessions_(&regions_, pool, absl::Milliseconds(flags.patience_ms), flags.reads),
        hrana_(&sessions_, &logins_, BaseUrlOf(flags.http.base_url, entry.name)),
        planetscale_(&sessions_, &hrana_, &logins_),
        checks_(MakeHealthChecks(&regions_, &logins_, HasNoRoutes)),
        health_(checks_, &planetscale_) {
    sessions_.SetAuthenticator(&logins_);
    planetscale_.SetDatabase(entry.name);
    Update(entry);
    regions_.WithRouter([](Router& router) { router.SetRoute(kEverybody, {{kOnlyRegion}}); });
    logins_.Start();
  }
  ~Served() { logins_.Stop(); }
  Served(const Served&) = delete;
  Served& operator=(const Served&) = delete;

  void Update(const client::DatabaseEntry& entry) {
    client::UseLoginOf(entry);
    regions_.SetRegion(kOnlyRegion, entry.nodes);
    sessions_.EverySecond();
    regions_.EverySecond();
  }
  void Stop(const absl::Status& why, absl::Duration grace) {
    logins_.Stop();
    sessions_.EndAll(why, grace);
    regions_.RemoveRegion(kOnlyRegion);
  }
  void EndIdleSessions() {
    health_.EverySecond();
    regions_.EverySecond();
  }

  const std::string& name() const { return name_; }
  VolumeId volume() const { return volume_; }
  frontend::Database database() {
    return {name_, &sessions_, &logins_, &health_, shared_from_this()};
  }
  bool has_sessions() const { return sessions_.is_in_use(); }
  absl::Status CheckWritable() const { return checks_.writer(); }
  bool ServesReads() const { return CheckServesReads(checks_).ok(); }

 private:
  const std::string name_;
  const VolumeId volume_;
  Regions regions_;
  EdgeLogins logins_;
  EdgeSessions sessions_;
  frontend::HranaHandler hrana_;
  frontend::PlanetscaleHandler planetscale_;
  const frontend::HealthChecks checks_;
  frontend::HealthHandler health_;
};

EdgeDatabases::EdgeDatabases(const EdgeFlags* flags, run::WorkerPool* pool)
    : flags_(*flags), pool_(*pool) {}

EdgeDatabases::~EdgeDatabases() = default;

absl::Status EdgeDatabases::Start() {
  if (flags_.databases_file.empty()) return absl::OkStatus();
  RETURN_IF_ERROR(Reload());
  seconds_.Start(
      "databases", [this] { return EverySecond(); }, absl::Seconds(1));
  return absl::OkStatus();
}

absl::Duration EdgeDatabases::EverySecond() {
  const absl::Status status = Reload();
  FreeUnused();
  if (std::exchange(trouble_, status) != status && !status.ok()) {
    spdlog::error("the edge keeps its last list of databases{}", rpc::Fields("error", status));
  }
  return absl::Seconds(1);
}

absl::Status EdgeDatabases::Reload() {
  absl::StatusOr<std::vector<client::DatabaseEntry>> list =
      client::ReadDatabaseList(flags_.databases_file);
  if (list.ok()) listed_ = *list;
  std::erase_if(listed_, [](const auto& entry) {
    return shard::DatabaseOfClients(entry.name) == kMainDatabase;
  });
  for (const auto& [name, served] : std::map(served_)) {
    const auto entry = std::ranges::find(listed_, name, &client::DatabaseEntry::name);
    if (entry == listed_.end() || entry->volume != served->volume()) Retire(name);
  }
  for (const client::DatabaseEntry& entry : listed_) {
    if (const auto known = served_.find(entry.name); known != served_.end()) {
      known->second->Update(entry);
      continue;
    }
    auto served = std::make_shared<Served>(entry, flags_, &pool_);
    spdlog::info("the edge serves a database{}", rpc::Fields("database", entry.name));
    std::lock_guard lock(mutex_);
    served_[entry.name] = std::move(served);
  }
  return list.status();
}

void EdgeDatabases::Retire(const std::string& name) {
  Served* const served = retired_.emplace_back(served_.at(name)).get();
  {
    std::lock_guard lock(mutex_);
    served_.erase(name);
  }
  spdlog::info("the edge no longer serves a database{}", rpc::Fields("database", name));
  served->Stop(absl::UnavailableError(Text("the database ", name, " was dropped")),
               absl::ZeroDuration());
}

void EdgeDatabases::FreeUnused() {
  std::erase_if(retired_, [](const std::shared_ptr<Served>& served) {
    served->EndIdleSessions();
    // Only an owner can open a session, so the owners are counted first.
    if (served.use_count() > 1 || served->has_sessions()) return false;
    spdlog::info("the edge frees a dropped database{}", rpc::Fields("database", served->name()));
    return true;
  });
}

void EdgeDatabases::Stop(const absl::Status& why, absl::Duration grace) {
  seconds_.Stop();
  for (const auto& [name, served] : served_) served->Stop(why, grace);
}

std::optional<frontend::Database> EdgeDatabases::Find(std::string_view name) const {
  std::lock_guard lock(mutex_);
  const auto found = served_.find(name);
  return found == served_.end() ? std::nullopt : std::optional(found->second->database());
}

std::vector<frontend::Database> EdgeDatabases::All() const {
  std::lock_guard lock(mutex_);
  std::vector<frontend::Database> all;
  all.reserve(served_.size());
  for (const auto& [name, served] : served_) all.push_back(served->database());
  return all;
}

std::map<std::string, absl::Status> EdgeDatabases::Health() const {
  std::lock_guard lock(mutex_);
  std::map<std::string, absl::Status> health;
  for (const auto& [name, served] : served_) health[name] = served->CheckWritable();
  return health;
}

bool EdgeDatabases::ServesAny() const {
  std::lock_guard lock(mutex_);
  return std::ranges::any_of(served_, [](const auto& each) { return each.second->ServesReads(); });
}

}  // namespace sextant::edge

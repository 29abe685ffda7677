// RouteWatch: routes and regions as an etcd has them, put into Regions whenever they change.
//
// Whatever becomes of the etcd, what was seen last counts. It also stores there each promotion
// that the router learns of, so that no edge goes back to an older claim after a restart.
#pragma once

#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "client/routes/etcd_client.h"
#include "common/run/periodic_task.h"
#include "edge-node/regions/regions.h"

namespace sextant::edge {

class RouteWatch {
 public:
  // `fixed`: regions that stay as they are.
  RouteWatch(EtcdOptions etcd, std::set<std::string> fixed, Regions* regions);
  ~RouteWatch();

  // UNAVAILABLE: no route was ever seen, and why.
  absl::Status CheckKnown() const;
  struct View {
    int64_t revision = 0;
    std::optional<absl::Duration> lost;  // since when there is no watch
    std::string trouble;                 // why; and records that are not understood
  };
  View view() const;

 private:
  absl::Duration Watch();
  absl::Status Follow();
  void ReadAll(const EtcdClient::Snapshot& snapshot);
  void Take(const EtcdClient::Change& change);
  void TakeRoute(const std::string& user, const std::optional<std::string>& value);
  void TakeRegion(const std::string& name, const std::optional<std::string>& value);
  void TakeClaim(const std::string& key, const std::optional<std::string>& value);
  absl::Duration StoreClaims();
  void NoteReached(int64_t revision);

  const std::set<std::string> fixed_;
  Regions& regions_;
  EtcdClient etcd_;
  // Of the thread:
  std::set<std::string> users_, own_regions_;  // that etcd has records of

  mutable std::mutex mutex_;  // of what follows
  int64_t revision_ = 0;      // seen; 0: nothing was
  bool is_known_ = false;
  std::optional<Instant> lost_at_;
  absl::Status why_lost_;
  std::map<std::string, std::string> unreadable_;  // records, and what is wrong with them
  volume::NewestClaims stored_;                    // that the etcd has
  absl::Status why_unstored_;
  run::PeriodicTask watching_, storing_;  // last: they use all of the above
};

}  // namespace sextant::edge

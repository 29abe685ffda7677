// RemoteCluster: a cluster of agents, as a command sees and changes it.
//
// What it knows is saved in DIR/agents.json, so that later commands find the cluster, also after
// its first machines are gone.
//
// Thread-safety: one thread at a time.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/client/catalog_store.h"
#include "agent/core/gossip.h"
#include "agent/core/reports.h"
#include "common/rpc/status_poller.h"
#include "common/run/deadline.h"

namespace sextant::fleet {

std::string KnownClusterPath(const std::string& dir);
// In `dir`, or in the first subfolder of one that agents share. NOT_FOUND: there is none.
absl::StatusOr<v1::KnownCluster> ReadKnownCluster(const std::string& dir);

class RemoteCluster {
 public:
  // The process must use the TLS files that `known` names. `dir`: where Save writes; empty:
  // nowhere.
  RemoteCluster(v1::KnownCluster known, std::string dir);

  const v1::KnownCluster& known() const { return known_; }
  const FleetState& state() const { return known_.state(); }
  const Catalog& catalog() const { return state().catalog(); }
  const Reports& machines() const { return state().machines(); }
  // Of those, the ones that the catalog records.
  Reports Members() const;

  // Exchanges what is known with the agents: until one has answered, or with kAll until each has
  // answered or failed. An error: none answers, and no machine counts as live.
  enum class Wait { kFirst, kAll };
  absl::Status Refresh(Wait wait = Wait::kFirst);
  // Goes on with a catalog or a plan that an agent has returned, whatever was known before.
  void Follow(const Catalog& catalog);
  absl::Status Save() const;

  // Refreshes until `check` returns anything but UNAVAILABLE, and tells `progress` each reason.
  // Returns the last result of `check`.
  absl::Status Await(run::Deadline deadline, const std::function<absl::Status()>& check,
                     const std::function<void(const std::string&)>& progress = nullptr);

  // UNAVAILABLE: no compute node of the catalog is known.
  absl::StatusOr<std::unique_ptr<CatalogStore>> OpenStore() const;
  // Commits the change, and tells the agents. See CatalogStore::Update.
  absl::Status Update(const CatalogChange& change, int64_t lock = 0);

  // NOT_FOUND: the catalog has no such database. UNAVAILABLE: it has no compute node yet.
  absl::StatusOr<std::vector<std::string>> EndpointsOf(const std::string& database) const;

 private:
  std::vector<std::string> AgentAddresses(bool with_join) const;
  absl::Status Ask(const std::vector<std::string>& addresses, Wait wait);
  absl::Status Take(const FleetState& heard);
  void NoteState();

  v1::KnownCluster known_;
  const std::string dir_;
  MachineGossip gossip_;
  bool has_saved_reports_;
  rpc::StatusPoller poller_;
};

}  // namespace sextant::fleet

// Exchanger: the driver of an agent's MachineGossip. Every second, and at once after a change, it
// exchanges state with three other agents and with one of each other region.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/core/gossip.h"
#include "common/rpc/status_poller.h"
#include "common/run/periodic_task.h"

namespace sextant::fleet {

class Exchanger {
 public:
  struct Listener {
    std::function<void()> changed;                 // must return at once
    std::function<void(const absl::Status&)> end;  // this machine cannot be part of the cluster
  };

  // `known` is saved in `dir` whenever something has changed.
  Exchanger(v1::KnownCluster known, std::string dir, Listener listener);
  ~Exchanger() { Stop(); }

  // After the first Publish.
  void Start();
  void Stop();

  FleetState State() const;
  std::vector<FleetState> OtherRegions() const;
  // Why the last exchange with an address of --join, or the last save, has failed.
  std::vector<std::string> Troubles() const;
  // Whether the cluster has removed this machine, whose folder has `id`. The others may refuse its
  // certificate before any of them has sent it the catalog that says so.
  bool WasRemoved(uint64_t id) const;

  void Publish(MachineReport own);
  void Learn(const Catalog& catalog);
  // Drops the connections, so that the certificates of the other agents are checked again.
  void Reconnect();
  // See AgentService.
  absl::StatusOr<FleetState> Answer(const FleetState& heard);
  absl::StatusOr<Catalog> Offer(const Catalog& plan);

 private:
  absl::Duration LookUpNames();
  absl::Duration ExchangeRound();
  std::map<std::string, CatalogStamp> ChoosePeers(const FleetState& state);
  void AskRegions(const Catalog& catalog);
  void SettleName(const MachineReport& rival);
  absl::Status Merge(const FleetState& heard);
  void NoteOutcome(const std::string& address, const absl::Status& outcome);
  void NoteChange();
  absl::Status Save();

  const std::string dir_;
  const Listener listener_;
  std::atomic<bool> is_revoked_{false};
  std::mutex save_mutex_;     // before mutex_
  mutable std::mutex mutex_;  // of what follows
  v1::KnownCluster known_;    // without its state
  MachineGossip gossip_;
  MachineReport own_;
  std::map<std::string, MachineGossip> regions_;
  std::vector<std::string> join_addresses_;
  std::map<std::string, std::vector<std::string>> region_addresses_;
  std::set<std::string> connected_;              // addresses
  std::map<std::string, std::string> failures_;  // by address
  absl::Status unsaved_;
  bool has_news_to_save_ = true;
  Prng prng_;
  rpc::StatusPoller poller_;
  run::PeriodicTask lookups_, rounds_;  // last: they use the others
};

}  // namespace sextant::fleet

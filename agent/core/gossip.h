// MachineGossip is a state machine: what one agent or command knows of its cluster, which is the
// newest catalog and the newest report of each machine. Pure.
//
// Reports need no catalog, so machines find each other while the catalog is down. A machine that
// the catalog does not record is forgotten after five minutes of silence.
//
// A report has the id of its machine's folder and two counters, `start` and `sequence`. A start of
// 0 means that the folder has not taken its name yet. A rival is another folder with this machine's
// name, and a clone is a copy of this machine's folder at another address. docs/design/fleet.md,
// "Exchange", has the rules.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/core/catalog.h"
#include "common/base/instant.h"
#include "common/base/prng.h"

namespace sextant::fleet {

class MachineGossip {
 public:
  // `saved` is an earlier State(). None of its machines counts as live until it is heard again.
  MachineGossip(const FleetState& saved, Instant now);

  // Replaces the report of the agent's own machine, whose name must not change. Publish fills in
  // the counters and the stamp. Returns whether anything has changed that other agents act on.
  bool Publish(MachineReport own, Instant now);

  // Returns whether anything has changed that an agent acts on. FAILED_PRECONDITION: the sender
  // belongs to another cluster, and nothing is taken.
  absl::StatusOr<bool> Merge(const FleetState& heard, Instant now);
  // Returns whether the agent must neither merge the caller's state nor tell its own. An agent
  // joins only a cluster that it calls itself, because clusters also call their former machines'
  // addresses.
  bool Ignores(const CatalogStamp& caller) const;
  // Takes the plan unless a catalog of its generation or of another cluster is known.
  void Offer(const Catalog& plan);

  // The rival is a newer report with this machine's name, from another folder or another address.
  // The agent must query the rival's address, and then call SettleName.
  const std::optional<MachineReport>& rival() const { return rival_; }
  // `answer` comes from the rival's address, and is empty if nobody has answered. Of two running
  // machines, the one that the catalog records keeps the name, and of two clones the one that has
  // not moved. Returns false if this agent must end.
  bool SettleName(const MachineReport& rival, const FleetState& answer);
  // Returns the address of a clone that has called in the last five minutes, or an empty string.
  std::string CloneAddress(Instant now) const;

  const Catalog& catalog() const { return catalog_; }
  FleetState State(Instant now) const;
  // Returns State() for a peer that has `known`. The catalog is left out unless the peer needs it.
  FleetState StateFor(const CatalogStamp& known, Instant now) const;
  // Returns up to `count` other machines, chosen at random.
  std::vector<MachineReport> ChoosePeers(size_t count, Prng* prng) const;

 private:
  struct Entry {
    MachineReport report;
    Instant heard_at;
  };

  MachineReport& OwnReport();
  bool MergeCatalog(const Catalog& heard);
  bool MergeReport(const MachineReport& heard, Instant now);
  bool MergeOwnReport(const MachineReport& heard);
  bool IsOfClone(const MachineReport& report) const;
  void TakeName();
  void SetCatalog(const Catalog& catalog);
  bool Belongs(const MachineReport& machine) const;
  bool IsRecorded(const MachineReport& machine) const;
  bool IsForgotten(const std::string& name, absl::Duration silence) const;
  // Orders two reports that have the same name.
  bool IsLater(const MachineReport& report, const MachineReport& than) const;

  Catalog catalog_;
  std::map<std::string, Entry> machines_;  // by name
  std::string own_name_;                   // empty: this is a command
  std::optional<MachineReport> rival_;
  bool has_moved_ = false;  // this agent has started at another address than the previous one
  std::optional<Entry> clone_;
};

}  // namespace sextant::fleet

// Directory: finds the node to talk to. A NodeBook that many sessions share, kept by asking nodes.
//
// Asks all nodes it knows at once and goes on as soon as an open writer has answered whose epoch
// nobody's exceeds so far; a node that is silent delays nobody then. Nodes of other regions are
// waited for once, because they may know of a promotion.
//
// Endpoints that name a database (common/rpc/database_address.h) are asked along with the nodes,
// and add to the book. The directory then stays with the volume whose writer it has heard first.
// Thread-safe; internal to client/.
#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/node_book.h"
#include "client/node_finder.h"
#include "client/retry.h"
#include "client/transport.h"
#include "common/base/instant.h"

namespace sextant::client {

class Directory final : public NodeFinder {
 public:
  Directory(std::vector<std::string> endpoints, uint64_t seed, Transport* transport = &Network(),
            absl::Duration refresh_interval = absl::Seconds(5));

  // --- NodeFinder
  Transport& transport() override { return transport_; }
  absl::StatusOr<std::string> Find(Preference preference, Instant deadline,
                                   const std::function<bool()>& is_cancelled) override;
  void Suspect(const std::string& address) override;
  void Doubt(const std::string& address) override;
  bool ShouldLeave(const std::string& address, Preference preference, bool holds_state) override;
  bool IsReplaced(const std::string& writer) override;
  void Hint(const std::string& node, const std::string& address) override;
  bool IsOutdated(const std::string& address) override;

  // Polls a node whose status is old, and all nodes if it is in doubt. A fit writer is polled only
  // for a stream, because a request would notice its failure by a timeout.
  void Refresh(const std::string& address, Preference preference, bool is_stream = false);
  // The address may name the node.
  absl::StatusOr<std::string> FindWriter(absl::Duration patience);

 private:
  std::optional<std::string> Pick(Preference preference);  // with mutex_ held
  // As Pick, but nothing while a node that was not heard of yet may be the better one.
  std::optional<std::string> PickIfInformed(Preference preference);
  bool IsInDoubt(const std::string& address) const;  // with mutex_ held
  void Hear(const NodeReport& report);               // with mutex_ held
  void Poll(const std::vector<std::string>& addresses);
  // Asks everybody; returns when something may be picked, or all have answered.
  void Ask(Preference preference);
  // Returns whether it has resolved the name to further nodes, which need another round.
  bool AskOnce(Preference preference);
  bool IsOfOtherVolume(const NodeReport& report);  // with mutex_ held
  std::string WhatTheySay() const;                 // with mutex_ held

  Transport& transport_;
  const absl::Duration refresh_interval_;
  const std::vector<std::string> database_addresses_;
  std::mutex mutex_;  // of what follows
  NodeBook book_;
  Prng prng_;
  std::map<std::string, VolumeId> volumes_;    // by region
  std::map<std::string, std::string> said_;    // by address, for messages
  std::map<std::string, Instant> refresh_at_;  // by address
  std::set<std::string> doubted_;              // since all nodes were last asked
};

}  // namespace sextant::client

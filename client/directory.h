// Directory: finds the node to talk to. A NodeBook that many sessions share, kept by asking nodes.
//
// Asks all nodes it knows at once and goes on as soon as an open writer has answered whose epoch
// nobody's exceeds so far; a node that is silent delays nobody then. Nodes of other regions are
// waited for once, because they may know of a promotion.
// Thread-safe; internal to client/.
#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <optional>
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
  Directory(std::vector<std::string> endpoints, uint64_t seed, Transport* transport = &Network());

  // --- NodeFinder
  Transport& transport() override { return transport_; }
  absl::StatusOr<std::string> Find(Preference preference, Instant deadline,
                                   const std::function<bool()>& is_cancelled) override;
  void Suspect(const std::string& address) override;
  void Hint(const std::string& node, const std::string& address) override;
  bool IsOutdated(const std::string& address) override;

  // The address may name the node.
  absl::StatusOr<std::string> FindWriter(absl::Duration patience);

 private:
  std::optional<std::string> Pick(Preference preference);  // with mutex_ held
  // Whether a node that was not heard of yet may be the better one.
  bool MustAskFirst(Preference preference) const;  // with mutex_ held
  // Asks everybody; returns when something may be picked, or all have answered.
  void Ask(Preference preference);
  std::string WhatTheySay() const;  // with mutex_ held

  Transport& transport_;
  std::mutex mutex_;  // of what follows
  NodeBook book_;
  Prng prng_;
  std::map<std::string, std::string> said_;  // by address, for messages
};

}  // namespace sextant::client

// Checker: the invariants of a cluster of agents. The models report what happens, and the first
// broken rule ends the run. tests/simulation/README.md lists the rules.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "agent/core/catalog.h"
#include "common/protocol/storage_messages.h"
#include "tests/simulation/engine/event_loop.h"

namespace sextant::fleet::model {

// A compute node: its volume and its name.
using NodeKey = std::pair<VolumeId, std::string>;

class Checker {
 public:
  explicit Checker(simulation::EventLoop* loop) : loop_(*loop) {}

  void Fail(const std::string& what);
  // Empty: no rule was broken.
  const std::string& violation() const { return violation_; }

  // --- catalogs
  void PlanAccepted(const Catalog& plan, uint64_t folder);
  void CatalogFounded(const Catalog& plan);
  void DropRequested(VolumeId volume) { may_be_dropped_.insert(volume); }
  void Committed(const Catalog& catalog);

  // --- volumes
  void DirectoryMade(DirectoryId directory) { made_at_[directory] = loop_.now(); }
  void SegmentFounded(const std::string& node, const protocol::CreateSegmentRequest& request);
  void Opened(VolumeId volume) { opened_at_.try_emplace(volume, loop_.now()); }
  void Deleted(VolumeId volume);
  // `records` were made of `segments`, for `catalog`.
  void Adopted(const std::vector<protocol::SegmentStatus>& segments, const Catalog& catalog,
               const std::vector<DatabaseRecord>& records);

  // --- agents
  void NodeStarted(const NodeKey& node);
  // After each step of an agent: what it knows, and the nodes of databases that it runs.
  void Supervised(uint64_t folder, const FleetState& state, const std::set<NodeKey>& nodes);
  // Its agent starts at another address, and so runs no compute node until it has its name again.
  void FolderMoved(uint64_t folder) { agents_[folder].nodes.clear(); }
  void FolderRestored(uint64_t folder) { agents_.at(folder).stamp.Clear(); }

  void Published(uint64_t folder) { agents_[folder].published_at = loop_.now(); }

 private:
  struct AgentHistory {
    Instant published_at;
    CatalogStamp stamp;
    std::set<NodeKey> nodes;
  };

  simulation::EventLoop& loop_;
  std::string violation_;
  std::set<std::pair<uint64_t, uint64_t>> accepted_;              // folder and catalog volume
  std::map<std::pair<uint64_t, uint64_t>, uint64_t> founded_by_;  // folder and generation: volume
  std::set<VolumeId> may_be_dropped_, dropping_, complete_;
  std::map<VolumeId, std::set<std::pair<std::string, PgId>>> founded_segments_;
  std::map<DirectoryId, Instant> made_at_;
  std::map<VolumeId, Instant> opened_at_;
  std::map<uint64_t, AgentHistory> agents_;  // by folder
};

}  // namespace sextant::fleet::model

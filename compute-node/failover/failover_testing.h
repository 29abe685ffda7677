// A cluster around Failover machines, on a clock of its own. Tests only.
#pragma once

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "compute-node/failover/failover.h"

namespace sextant::compute::testing {

using Standing = ComputeNodeWord::Standing;

inline constexpr int kStep = 10;             // ms between two ticks
inline constexpr int kLifeSign = 500;        // ms between two signs of a writer
inline constexpr int kOpening = 50;          // ms from a claim to an open volume
inline constexpr int kUnreachedAfter = 500;  // ms until a question to a sleeping node is given up

inline constexpr const char* kNodes[] = {"az1-a", "az1-b", "az2-a", "az2-b", "az3-a", "az3-b"};

// Six storage nodes, a writer and readers, whose questions are answered a step later.
class World {
 public:
  struct StorageNode {
    bool is_up = true;
    bool is_stuck = false;
    bool is_full = false;
    int round_trip = kStep;
    int heard_at = 0, able_heard_at = 0;
    int epoch = 1;
  };
  struct ComputeNode {
    std::string name;
    bool is_up = true;  // false: it sleeps, or is gone
    int epoch = 0;      // not 0: it leads, or did
    int open_at = 0;
    int next_sign_at = 0;
    bool reaches_storage = true;
    bool is_late = false;  // with its status
    bool is_mute = false;  // a question to it is neither answered nor given up
    bool gives_life_signs = true;
    bool is_blocked = false;
    bool is_replaced = false;  // Another region has become the primary.
    Lsn vdl{100};
    Failover::Options options;
    std::unique_ptr<Failover> machine;  // of a reader
    std::set<std::string> cut_from;     // nodes that it does not reach
  };

  World() {
    for (const char* node : kNodes) storage[node];
    nodes.push_back({.name = "writer", .epoch = 1});
  }
  void AddReader(const std::string& name, Failover::Options options = {}) {
    options.node = name;
    nodes.push_back({.name = name, .options = std::move(options)});
  }
  void Begin() {
    for (ComputeNode& node : nodes) {
      if (node.epoch == 0) Follow(&node);
    }
  }
  void Follow(ComputeNode* node) {
    node->epoch = 0;
    Failover::Options options = node->options;
    for (const auto& [name, storage_node] : storage) options.storage_nodes.push_back(name);
    options.compute_nodes = nodes.size() - 1;
    options.least_room = 1;
    node->machine = std::make_unique<Failover>(std::move(options));
  }

  ComputeNode& At(const std::string& name) {
    for (ComputeNode& node : nodes) {
      if (node.name == name) return node;
    }
    std::abort();
  }

  void RunFor(int ms) {
    for (const int end = now + ms; now < end; now += kStep) {
      for (ComputeNode& node : nodes) Live(&node);
      std::vector<std::pair<int, std::function<void()>>> later;
      std::swap(later, answers_);
      for (auto& [at, answer] : later) {
        if (at <= now) {
          answer();
        } else {
          answers_.emplace_back(at, std::move(answer));
        }
      }
    }
  }

  std::map<std::string, StorageNode> storage;
  std::vector<ComputeNode> nodes;
  std::vector<std::string> claims;  // in order
  std::vector<int> claimed_at;
  uint32_t pg_count = 1;
  uint32_t listed_groups = 1;
  std::vector<std::string> last_group = {std::begin(kNodes), std::end(kNodes)};
  int claim_lag = 0;  // A claim needs this time in ms to reach all storage nodes but the first.
  int now = 0;

 private:
  Instant Now() const { return Instant() + absl::Milliseconds(now); }

  void Live(ComputeNode* node) {
    if (!node->is_up) return;
    if (node->epoch != 0) return Lead(node);
    node->machine->Tick(Now(), node->vdl);
    const Failover::Duties duties = node->machine->TakeDuties();
    for (const std::string& name : duties.storage_nodes)
      AskStorage(node, name, duties.asks_all_groups);
    for (const size_t index : duties.compute_nodes) {
      AskComputeNode(node, index, &nodes[&nodes[index] < node ? index : index + 1]);
    }
    if (duties.claims) Claim(node);
  }

  // Whoever is told of a newer epoch follows.
  void Lead(ComputeNode* node) {
    if (now < node->next_sign_at || !node->reaches_storage || !node->gives_life_signs) return;
    node->next_sign_at = now + kLifeSign;
    for (auto& [name, storage_node] : storage) {
      if (!storage_node.is_up) continue;
      if (storage_node.epoch > node->epoch) return Follow(node);
      storage_node.heard_at = now;
      if (!node->is_blocked) storage_node.able_heard_at = now;
    }
  }

  void Claim(ComputeNode* node) {
    claims.push_back(node->name);
    node->options.has_lost_role = node->options.has_opened = true;  // once it follows again
    claimed_at.push_back(now);
    for (auto& [name, storage_node] : storage) {
      node->epoch = std::max(node->epoch, storage_node.epoch + 1);
    }
    node->open_at = now + claim_lag + kOpening;
    node->next_sign_at = std::max(node->next_sign_at, now + claim_lag);
    for (auto& [name, storage_node] : storage) {
      if (!storage_node.is_up) continue;
      const auto arrive = [this, node, epoch = node->epoch, claimed = &storage_node] {
        claimed->epoch = std::max(claimed->epoch, epoch);
        claimed->heard_at = now;
        if (!node->is_blocked) claimed->able_heard_at = now;
      };
      if (claim_lag == 0 || name == kNodes[0]) {
        arrive();
      } else {
        answers_.emplace_back(now + claim_lag, arrive);
      }
    }
  }

  void AskStorage(ComputeNode* node, const std::string& name, bool asks_all_groups) {
    const StorageNode& asked = storage[name];
    const bool is_there = asked.is_up && node->reaches_storage && !node->cut_from.contains(name);
    answers_.emplace_back(now + (is_there ? asked.round_trip : kUnreachedAfter), [=, this] {
      if (node->machine == nullptr) return;
      if (!is_there) {
        return node->machine->StorageAnswered(name, absl::UnavailableError("silent"), Now());
      }
      node->machine->StorageAnswered(name, Status(name, asks_all_groups ? listed_groups : 1),
                                     Now());
    });
  }

  protocol::NodeStatus Status(const std::string& name, uint32_t groups) {
    const StorageNode& node = storage[name];
    protocol::NodeStatus status{.node = name, .room = node.is_full ? 0 : 1};
    if (node.is_stuck) status.stuck = {"disk"};
    for (uint32_t pg = 0; pg < groups; ++pg) {
      protocol::SegmentStatus segment{.segment = {VolumeId(7), PgId(pg)},
                                      .epoch = VolumeEpoch(node.epoch)};
      segment.descriptor.geometry.pg_count = pg_count;
      for (size_t slot = 0; slot < std::size(kNodes); ++slot) {
        segment.membership.members.push_back(
            {pg + 1 == pg_count ? last_group[slot] : kNodes[slot], "az"});
      }
      segment.writer_silence = absl::Milliseconds(now - node.heard_at);
      segment.commit_silence = absl::Milliseconds(now - node.able_heard_at);
      const auto slot = segment.membership.SlotOf(name);
      if (slot) status.segments.emplace_back(std::move(segment)).slot = *slot;
    }
    return status;
  }

  void AskComputeNode(ComputeNode* node, size_t index, ComputeNode* other) {
    if (other->is_mute) return;
    const bool is_there = other->is_up && node->cut_from.count(other->name) == 0;
    answers_.emplace_back(now + (is_there ? kStep : kUnreachedAfter), [=, this] {
      ComputeNodeWord word;
      if (is_there) {
        word = {.standing = other->epoch == 0                              ? Standing::kFollows
                            : !other->reaches_storage || other->is_blocked ? Standing::kBlocked
                            : now < other->open_at                         ? Standing::kOpens
                                                                           : Standing::kLeads,
                .node = other->name,
                .may_lead = true,
                .priority = other->options.priority,
                .vdl = other->vdl};
      }
      if (is_there && other->is_replaced) word.standing = Standing::kReplaced;
      if (other->is_late) word = {.standing = Standing::kLate};
      node->machine->ComputeNodeAnswered(index, word, Now());
    });
  }

  std::vector<std::pair<int, std::function<void()>>> answers_;
};

}  // namespace sextant::compute::testing

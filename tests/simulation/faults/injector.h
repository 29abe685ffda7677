// Injector: strikes as the plan says, at random moments, until the evening.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "tests/simulation/check/durable_index.h"
#include "tests/simulation/compute/reader_host.h"
#include "tests/simulation/faults/plan.h"
#include "tests/simulation/regions/mirror_host.h"

namespace sextant::simulation {

class Injector {
 public:
  struct World {
    Sim* sim;
    const Plan* plan;
    Network* network;
    Streams* streams;
    std::vector<StorageHost*> nodes;
    std::vector<ComputeHost*> computes;
    std::vector<ReaderHost*> readers;
    std::vector<MirrorHost*> mirrors;  // of a region that keeps another one's log
    std::vector<ProcessId> elsewhere;  // the other region
    std::vector<ProcessId> controllers;
    DurableIndex* index;     // what damage there is already: the budget
    const History* history;  // for counting situations only
  };
  explicit Injector(World world);

  // Claimants come and go from now on. Also once it was stopped.
  void Start();
  // Nothing strikes any more; what is down stays down.
  void Stop() { is_over_ = true; }
  // For a loss that leaves no member to spare.
  void ForbidTears() { may_tear_ = false; }
  // Whether the node's segment counts against the fault budget.
  bool IsInjured(NodeNo node, PgId pg) const;

  // How often a reader has decided to take over, also after Stop().
  uint64_t claims() const { return claims_; }

  // --- for others that strike
  // On average once in `mean`, until Stop().
  void Repeat(absl::Duration mean, std::function<void()> strike);
  bool MayInjure(NodeNo node, bool for_good) const;
  using Links = std::vector<std::pair<ProcessId, ProcessId>>;
  void Cut(const Links& links, absl::Duration time);

 private:
  void Repeat(absl::Duration mean, void (Injector::*strike)());
  // --- processes
  void KillNode();
  void KillOne(size_t node) { KillOne(node, absl::ZeroDuration(), plan_.faults.node_down_high); }
  // It starts again after a time between `low` and `high`.
  void KillOne(size_t node, absl::Duration low, absl::Duration high);
  void PauseNode();
  void KillWriter();
  void PauseWriter();
  void StartRival();
  void Claim(ComputeHost* host);
  void KillReader();
  void PauseReader();
  void PromoteReader();
  void Promote(ReaderHost* reader);
  // Once `claimant` is no writer any more, its process reads again.
  void ReturnReader(ReaderHost* reader, ComputeHost* claimant);
  void KeepOneClaimant();
  void KillMirror();
  void PauseMirror();
  void KeepOneMirror();
  void MakeMirrorLate();  // regions/late_mirror.cc
  struct LateMirror;
  void AwaitMissedGrowth(const std::shared_ptr<LateMirror>& late);
  void EndLateness(const LateMirror& late);
  // --- links
  void CutSomething();
  void Cut(const std::vector<ProcessId>& some, const std::vector<ProcessId>& others);
  void ResetStream() { world_.streams->ResetOne(); }
  void SilenceStreams();
  // --- disks
  void HangDisk();
  void InjureDisk();
  void LoseDisk();
  void StrikeEnds();
  void LoseEnd(NodeNo node, bool is_last_frame);
  void LoseEnds(const std::vector<NodeNo>& order);
  struct Harm {  // members of a protection group, in that of its sets which has most
    int injured = 0, lost = 0;
    int unreliable = 0;  // injured, or with a tail in doubt
  };
  bool IsWithinBudget(const Harm& harm) const;
  // Whether every group keeps three witnesses, or has no other harm than torn frames.
  bool MayTear(NodeNo node) const;
  bool MayDamageUnnoticed(NodeNo node) const;
  // If the member of `node` is injured too.
  Harm HarmOf(PgId pg, const volume::Membership& members, std::optional<NodeNo> node, bool for_good,
              std::optional<NodeNo> torn = std::nullopt) const;

  // --- members (operator.cc)
  void ChangeMembers();
  void Undo(ComputeHost* host, PgId pg);
  void Replace(ComputeHost* host, PgId pg);
  struct Wish {
    std::string from, to;
    bool hold = false, is_lost = false;
  };
  // Empty: the one that was drawn would exceed the fault budget.
  std::optional<Wish> DrawWish(PgId pg, const volume::Membership& members);
  void ChangeMembersOfMirror();  // regions/mirror_members.cc

  std::vector<ProcessId> NodesOf(const std::string& zone) const;

  Sim& sim_;
  const Plan& plan_;
  const World world_;
  uint64_t claims_ = 0;
  bool is_over_ = false;
  bool may_tear_ = true;
  bool has_late_mirror_ = false;
};

}  // namespace sextant::simulation

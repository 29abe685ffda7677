// TripleLoss: three storage nodes are lost at once, and an operator repairs the volume.
//
// Each lost node is either wiped or returns with its data at some time. The operator keeps the
// assumptions of docs/design/damage.md, "Repair": every repair declares the same nodes, and the
// last of them returns with its data only when no writer from before the loss is open.
#pragma once

#include <memory>
#include <vector>

#include "common/recovery/repair_plan.h"
#include "tests/simulation/check/check_suite.h"
#include "tests/simulation/faults/injector.h"

namespace sextant::simulation {

class TripleLoss {
 public:
  struct World {
    CheckSuite* checks;
    const Plan* plan;
    Network* network;
    Injector* injector;
    const StorageHosts* nodes;
    std::vector<ComputeHost*> computes;
  };
  explicit TripleLoss(World world);

  // Each of these is called every few milliseconds, until it returns true.
  // Loses three nodes, if that leaves every group a read quorum and some group no write quorum.
  bool Strike();
  // Exports, then repairs, while processes die and other writers compete. It never ends by itself.
  bool Struggle();
  // Repairs undisturbed, until every group has six copies.
  bool Finish();
  // The nodes that are still away may be started after this.
  void End();

 private:
  struct Victim {
    StorageHost* node;
    bool is_wiped;
    absl::Duration away_for;
  };

  std::vector<NodeNo> DrawVictims();
  bool LeavesThreeCopies(const std::vector<NodeNo>& victims) const;
  bool Export();
  void ReturnVictims();
  void Disturb();
  void KeepRepairing();
  void StartRepair(ComputeHost* host);
  bool ReplaceLostMembers(ComputeHost* writer);
  ComputeHost* NewWriter() const;
  bool IsOldWriter(const ComputeHost& host) const;
  compute::NodeAnswers Answers() const;

  const World world_;
  Facts& facts_;
  Sim& sim_;
  const Instant quiet_disks_at_;
  Instant struck_at_;
  VolumeEpoch epoch_before_;  // the highest on any disk at the loss
  std::vector<Victim> victims_;
  compute::NodeNames lost_;
  uint64_t disturb_one_in_ = 0;
  std::shared_ptr<bool> is_exported_;  // null: not begun
  ComputeHost* repairer_ = nullptr;
  Instant next_replacement_at_;
};

}  // namespace sextant::simulation

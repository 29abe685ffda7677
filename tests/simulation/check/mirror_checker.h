// MirrorChecker: whatever a mirror has shown stays on a write quorum of the members in effect,
// however they change and however many mirrors run (I10).
#pragma once

#include <map>

#include "tests/simulation/check/facts.h"

namespace sextant::simulation {

class MirrorChecker final : public Checker {
 public:
  using Checker::Checker;

  void Published(int reader, VolumeEpoch epoch, Lsn vdl) override;
  void Durable(NodeNo node, const storage::StoreWrite& write) override;

 private:
  void CheckHeld(PgId pg);

  Lsn shown_;
  std::map<PgId, Lsn> tails_;  // each group's last LSN at or below `shown_`
};

}  // namespace sextant::simulation

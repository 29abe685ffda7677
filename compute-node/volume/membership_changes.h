// MembershipChanges: starts and undoes the replacement of segments, on request and automatically
// for storage nodes that stay away or come back empty. The rules are in writer/membership_changer.h
// and writer/stand_ins.h.
//
// Thread-safety: all methods from any thread, without the volume's mutex, which guards its state.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/run/timer_queue.h"
#include "compute-node/volume/storage_streams.h"
#include "compute-node/volume/writer_state.h"
#include "compute-node/writer/stand_ins.h"

namespace sextant::compute {

class MembershipChanges {
 public:
  MembershipChanges(WriterState* state, StorageStreams* streams, run::TimerQueue* timers);

  // Starts automatic replacement, if the options ask for it.
  void Start();

  // Replaces the segment of `pg` on node `from` by one on node `to`. `done` runs on any thread. OK:
  // the change is under way, and the volume's status shows its progress. NOT_FOUND: there is no
  // such group, member or storage node. UNAVAILABLE: try again. ABORTED: the group's membership is
  // not the `expected` one.
  void ReplaceSegment(PgId pg, const std::string& from, const std::string& to, bool hold,
                      std::function<void(absl::Status)> done,
                      std::optional<MembershipEpoch> expected = std::nullopt);
  // OK: the change will be undone.
  absl::Status UndoReplacement(PgId pg, const std::string& from,
                               std::optional<MembershipEpoch> expected = std::nullopt);

  // Since when storage nodes have been missing. A mirror carries this over to its next opening.
  StandIns::Absences absences() const;
  void ResumeAbsences(const StandIns::Absences& absences);

 private:
  struct Plan {
    std::vector<StandIns::Step> steps;
    bool is_busy = false;  // the next check should come soon
  };

  absl::Status BeginReplacement(PgId pg, const std::string& from, const protocol::NodeStatus& to,
                                bool hold, std::optional<MembershipEpoch> expected);
  void CheckNodes();
  Plan PlanReplacements();
  void CarryOut(const StandIns::Step& step);

  WriterState& state_;
  StorageStreams& streams_;
  run::TimerQueue& timers_;
  StandIns stand_ins_;
  std::vector<StandIns::Step> last_steps_;  // of the previous check
};

}  // namespace sextant::compute

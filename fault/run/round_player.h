// RoundPlayer: one round: load, faults, mending, the last read, the judgement. Internal to run/.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "fault/cluster/stage.h"
#include "fault/load/load.h"
#include "fault/report/live_line.h"
#include "fault/report/verdict.h"
#include "fault/run/liveness_watch.h"
#include "fault/run/run.h"
#include "fault/run/steady_clients.h"

namespace sextant::fault {

class RoundPlayer {
 public:
  RoundPlayer(const Scenario& scenario, const RunOptions& options, Stage* stage, LoadOptions load);

  // UNAVAILABLE and the like: the harness could not go on; what is in round() is part of the truth.
  absl::Status Play(int number, uint64_t seed);

  const Round& round() const { return round_; }
  const Load& load() const { return load_; }
  uint32_t checksum() const { return checksum_; }  // of all that was read at the end

 private:
  absl::Status PlayFaults(const Topology& topology, const Plan& plan);
  // `can_commit` is of the state before the moment.
  absl::Status DoMoment(const Plan& plan, const Moment& moment, bool can_commit);
  bool Await(absl::Duration timeout, const std::function<bool()>& is_done);
  // Only keeps the faults in effect. CheckRound decides whether there were enough commits.
  void AwaitCommitsSince(Nanos since);
  // Waits until `counter` has grown by `more`; otherwise what was promised is broken: an anomaly.
  void Expect(const char* kind, int64_t (Load::*counter)() const, int64_t more);
  void ExpectPromises(const Step& step);
  void ExpectAllClients(uint64_t bytes);
  // That any compute node reports.
  uint64_t HighestEpoch() const;
  // Waits for it: the faults are to meet a volume whose log does not reach back to its beginning.
  void ExpectCollection();
  absl::Duration Patience() const;
  void NotePeriod(const JournalEntry& fault, const JournalEntry& mend, bool can_commit);
  void InspectAtRest();
  void CompareCopies();
  void CheckProcesses();
  void Complain(std::string kind, std::string detail);

  const Scenario& scenario_;
  const RunOptions& options_;
  Stage* const stage_;
  Load load_;
  std::unique_ptr<LiveLine> live_;
  std::unique_ptr<LivenessWatch> liveness_;
  std::unique_ptr<SteadyClients> steady_;
  uint64_t first_epoch_ = 0;                  // when the faults began
  absl::Duration round_trip_;                 // of the slowest link in the plan
  std::map<size_t, JournalEntry> inflicted_;  // by step
  Nanos last_inflicted_ = 0;                  // the end of that entry
  Evidence evidence_;
  Round round_;
  uint32_t checksum_ = 0;
};

}  // namespace sextant::fault

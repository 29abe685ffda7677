// Who becomes the source after the old one is gone, and what the old one must undo. Core.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "binlog-mode/log/gtid.h"

namespace sextant::binlog {

// A replica that answered.
struct Candidate {
  std::string name;
  GtidSet received;     // in its synced relay log
  uint64_t tenure = 0;  // the highest that it has followed: it holds a part of its source's history
  uint64_t held = 0;    // the highest whose beginning is in `received`; at most `tenure`
  // False: its folder is new, and has not caught up with a source yet. What it lacks an earlier
  // copy of the same node may have acknowledged: it counts as one that does not answer.
  bool is_whole = true;
  size_t acks = 0;  // the fewest that it knows a source to have waited for; 0: of none that did
};

// The smaller number of replicas that a source waited for, where 0 says that none is known.
constexpr size_t FewestAcks(size_t a, size_t b) { return a == 0 || (b != 0 && b < a) ? b : a; }

struct FailoverQuestion {
  std::vector<Candidate> reachable;
  size_t replicas = 0;  // that the old source had, those that do not answer included
  // That the old source waited for before it answered, as the candidates' nodes are set; 0:
  // asynchronous. Fewer count where a candidate knows of fewer.
  size_t acks = 0;
  std::string wanted;  // a candidate's name; empty: the best one
  bool is_forced = false;
  bool may_be_unreplicated = false;  // the old source may have answered without any replica
};

struct FailoverChoice {
  std::string name;
  GtidSet history;
  // Names of reachable replicas that hold more, and must rewind it.
  std::vector<std::string> must_rewind;
  // Whether an acknowledged transaction may be missing; only where forced.
  bool may_lose_acknowledged = false;
};

// Chooses the replica that holds most, or judges the wanted one.
//
// A tenure begins with all that had been answered before. So what another one holds and the chosen
// one lacks counts for nothing if that other one follows nobody as late as the tenure whose
// beginning the chosen one holds: it was undone. Otherwise it may have been acknowledged if as many
// replicas as `acks` may hold it: those that answered and do, and all that did not, or
// that are not whole. An asynchronous source may have acknowledged what no replica holds.
//
// FAILED_PRECONDITION: one that the choice lacks may have been acknowledged, or it is of an older
// tenure and holds what the others do not (is_forced overrides both). DATA_LOSS: histories of one
// tenure went apart. NOT_FOUND: no such replica, or none at all.
absl::StatusOr<FailoverChoice> ChooseSource(const FailoverQuestion& question);

// What a node must undo before it can follow a source.
struct RewindPlan {
  TxnSeq keep_through;  // shared with the source
  TxnSeq undo_through;  // the node's last; equal: nothing to undo
  bool is_needed() const { return undo_through > keep_through; }
};
RewindPlan PlanRewind(const GtidSet& mine, const GtidSet& source);

}  // namespace sextant::binlog

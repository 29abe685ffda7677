// DecisionLog: says why segments are replaced and moves are undone, and keeps the sentences long
// enough for them to become events. Core.
//
// A failed node can have thousands of segments, so the first move stands for all others that have
// the same database, node and reason within a minute.
#pragma once

#include <map>
#include <string>
#include <tuple>
#include <vector>

#include "agent/core/fleet_view.h"
#include "agent/placement/moves.h"
#include "common/base/instant.h"

namespace sextant::fleet {

// Why the controller begins the move, or undoes it if it has a failure.
std::string ReasonFor(const FleetView& view, const placement::Move& move);

class DecisionLog {
 public:
  // A writer has accepted the request to begin or undo the move.
  void Requested(const FleetView& view, const placement::Move& move, Instant now);
  // `under_way` are the moves that `view` shows. One that has vanished was undone by somebody else.
  void Observed(const FleetView& view, const std::vector<placement::Move>& under_way, Instant now);

  std::vector<std::string> Recent(Instant now);

 private:
  // The indexes of nodes can change from one view to the next, but their names do not.
  using MoveName = std::tuple<SegmentId, std::string, std::string>;
  struct Entry {
    std::string text;
    Instant at;
  };
  // By database, node and reason.
  using Entries = std::map<std::tuple<VolumeId, std::string, std::string>, Entry>;

  void AddUndone(const FleetView& view, const MoveName& move, const std::string& reason,
                 Instant now);

  std::vector<MoveName> under_way_;  // sorted
  Entries repairs_, undone_;
};

}  // namespace sextant::fleet

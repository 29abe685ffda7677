// Where a repair puts new copies, and when it must refuse. Core, pure functions.
//
// A repair has two parts (docs/design/damage.md, "Repair"). Recovery restores each group's write
// quorum by exchanging at most one member (PlanSwap). The open writer then replaces the other lost
// members by ordinary membership changes (NextReplacements). A last resort from less than a
// read quorum exchanges all lost members at once.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/recovery/survey.h"

namespace sextant::compute {

struct Swap {
  struct Newcomer {
    DirectoryId directory;  // of its node
    bool has_segment = false;
  };
  // One set of the old membership, with the newcomers in place of lost members. It has the old
  // epoch.
  volume::Membership members;
  std::map<quorum::Slot, Newcomer> newcomers = {};  // none: four members of that set are present
};

// Nullopt: the nodes in `nodes` cannot take the new copies.
std::optional<Swap> PlanSwap(SegmentId group, const volume::Membership& membership,
                             quorum::SlotSet present, const NodeAnswers& nodes);

// FAILED_PRECONDITION: a repair could not open the volume, whatever is declared lost.
absl::Status CheckRepairable(const Survey& survey, const NodeAnswers& nodes,
                             bool is_last_resort = false);
// FAILED_PRECONDITION: a lost member has no node that could take its place.
absl::Status CheckPlaces(const Survey& survey, const NodeAnswers& nodes);
// The nodes that a repair must be told are lost. `silent`: the nodes that did not answer.
NodeNames NodesToDeclare(const Survey& survey, const NodeNames& silent);

struct Replacement {
  PgId pg;
  std::string from;
  std::string to;  // empty: undo the replacement of `from`
  bool operator==(const Replacement&) const = default;
};
// What to request of the open writer now, at most one step for each group. No more than `limit`
// groups change at a time.
std::vector<Replacement> NextReplacements(const Survey& survey, const NodeAnswers& nodes,
                                          const NodeNames& lost, size_t limit);

}  // namespace sextant::compute

// Timelines: which objects of an archive belong to one history of the volume. Core.
//
// An LSN does not identify a commit. A forced promotion, a copy and a restored folder all continue
// from an earlier state and use its LSNs again. So each writer archives on a timeline of its own,
// and stores a history file that says where each earlier timeline ends for it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "backup/archive/catalog.h"
#include "common/volume/descriptor.h"

namespace sextant::backup {

inline constexpr Lsn kEndless{UINT64_MAX};
// For History::untagged_above: no untagged objects continue the history.
inline constexpr VolumeEpoch kNoSuccessors{UINT32_MAX};

struct Ancestor {
  TimelineId timeline;
  Lsn end;  // the last of its commits that the descendant has
  bool operator==(const Ancestor&) const = default;
};

struct History {
  TimelineId timeline;
  std::vector<Ancestor> ancestors;  // ascending by epoch
  // Untagged objects of a later epoch continue this history: the cluster went back to a release
  // that writes no history files.
  VolumeEpoch untagged_above = kNoSuccessors;

  // How far the objects of `other` belong to this history. nullopt: none of them does.
  std::optional<Lsn> EndOf(TimelineId other) const;
  bool operator==(const History&) const = default;
};

// The history of the writer `self`. The truncation list says where each epoch ends, and `known`
// says which timeline an epoch had.
History MakeHistory(TimelineId self, const std::vector<volume::Truncation>& truncations,
                    const std::vector<TimelineId>& known);
// The history of one of the ancestors. nullopt: `ancestor` is none.
std::optional<History> HistoryOfAncestor(const History& history, TimelineId ancestor);
// For a timeline without a history file: all objects of lower epochs. Only replay can then find a
// splice.
History GuessHistory(const ArchiveCatalog& all, TimelineId timeline);
// The last commit that both have; 0: none is known.
Lsn ForkOf(const History& one, const History& other);

std::string EncodeHistory(const History& history);
// DATA_LOSS: it is damaged. UNIMPLEMENTED: a later release wrote it.
absl::StatusOr<History> DecodeHistory(std::string_view bytes);

// What the archive holds of one timeline.
struct TimelineExtent {
  Lsn last;             // its newest commit; 0: it has only a history file
  int64_t last_us = 0;  // the newest time in any of its names
  bool has_history = false;
};
std::map<TimelineId, TimelineExtent> TimelinesIn(const ArchiveCatalog& all);

// The objects of one history. A chunk that goes on beyond a fork is cut there.
ArchiveCatalog OnTimeline(const ArchiveCatalog& all, const History& history);
// The timelines with commits that `history` does not have.
std::vector<TimelineId> BranchesOf(const ArchiveCatalog& all, const History& history);
// The objects outside `history` whose timeline has been silent since `horizon_us`, and history
// files of that age. Nothing goes before `history` has a verified snapshot.
std::vector<std::string> ExpiredBranches(const ArchiveCatalog& all, const History& history,
                                         int64_t horizon_us);

}  // namespace sextant::backup

// Checks copies of a database (restores, exports) against the history that its clients saw. Core.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "fault/history/history.h"

namespace sextant::fault {

using Lists = std::map<int64_t, std::vector<int64_t>>;  // by key

struct DatabaseCopy {
  std::string name;  // for messages
  Lists lists;
  // The database that it is a copy of, read afterwards. A forced promotion may have lost commits of
  // the history; these are in neither.
  Lists original;

  // What the copy is said to be. Each that is set is checked.
  std::optional<Lsn> as_of_lsn;      // the commits up to this LSN, and no others
  std::optional<Nanos> as_of_time;   // what was acknowledged by then, and nothing sent later
  std::optional<Nanos> complete_at;  // at least what was acknowledged by then
};

// The first fault of the copy, if it has one.
//   copy-diverges  a list is no prefix of the original's: a state that never existed
//   copy-torn      it has a part of a transaction
//   copy-lacks     it lacks a commit that it must have
//   copy-ahead     it has a commit from after its point in time
std::optional<Anomaly> CheckCopy(const DatabaseCopy& copy,
                                 const std::vector<ListTransaction>& history);

// Of a database that no longer lives: `lists` has every commit that was sent and acknowledged
// between the two times. Otherwise "copy-lacks".
std::optional<Anomaly> CheckSavedCommits(const std::string& name, const Lists& lists, Nanos from,
                                         Nanos until, const std::vector<ListTransaction>& history);

}  // namespace sextant::fault

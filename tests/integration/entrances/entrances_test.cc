// One table of checks. Its rows are the entrances to a database (entrances.h). Its columns are the
// checks of isolation_test.cc, sessions_test.cc and limits_test.cc. All cells share one cluster.
//
// To add an entrance, add it to kEntrances. To add a check, write a TEST_P of the suite that has
// what the check needs. To add a limit, add a line to kLimits. --gtest_filter='*MysqlAtEdge' runs
// one row, and SEXTANT_BIN_DIR=FOLDER runs the checks against the programs in that folder.
#include <gtest/gtest.h>

#include <algorithm>
#include <iterator>
#include <string>
#include <vector>

#include "tests/integration/entrances/entrance_testing.h"

namespace sextant::testing {
namespace {

auto EntrancesWhere(bool (*applies)(const Entrance&)) {
  std::vector<Entrance> chosen;
  std::copy_if(std::begin(kEntrances), std::end(kEntrances), std::back_inserter(chosen), applies);
  return ::testing::ValuesIn(chosen);
}

bool HasSessions(const Entrance& entrance) { return entrance.has_sessions(); }
bool Writes(const Entrance& entrance) { return entrance.writes(); }
bool WritesInSessions(const Entrance& entrance) {
  return Writes(entrance) && HasSessions(entrance);
}
bool Relays(const Entrance& entrance) {
  return entrance.node == Node::kEdge || entrance.protocol == &kLibrary;
}

const ::testing::PrintToStringParamName kName;

}  // namespace

INSTANTIATE_TEST_SUITE_P(, EveryEntrance, ::testing::ValuesIn(kEntrances), kName);
INSTANTIATE_TEST_SUITE_P(, EntranceWithSessions, EntrancesWhere(HasSessions), kName);
INSTANTIATE_TEST_SUITE_P(, WritingEntrance, EntrancesWhere(Writes), kName);
INSTANTIATE_TEST_SUITE_P(, WritingEntranceWithSessions, EntrancesWhere(WritesInSessions), kName);
INSTANTIATE_TEST_SUITE_P(, RelayingEntrance, EntrancesWhere(Relays), kName);

}  // namespace sextant::testing

// Runs each suite of checks at the entrances that it applies to.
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

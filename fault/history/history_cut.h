// HistoryCut: a cluster went on without some of what it had answered, and said so. Core.
//
// A region that is promoted by force knows up to which LSN it has everything. What the lost region
// had answered beyond that may be missing in the second history, which begins then; everything else
// must be there.
#pragma once

#include <string>
#include <vector>

#include "fault/history/history.h"

namespace sextant::fault {

struct HistoryCut {
  Nanos at = 0;                    // when the second history began
  std::vector<std::string> nodes;  // that answered in the first one, and could not since it ended
  Lsn kept;                        // everything up to it is in the second one, too
};

// From then on it is not known what became of the transactions that may be missing, and what they
// read counts for nothing.
void ApplyCut(const HistoryCut& cut, std::vector<ListTransaction>* lists,
              std::vector<RegisterOp>* registers);

}  // namespace sextant::fault

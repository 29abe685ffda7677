// See history_cut.h.
#include "fault/history/history_cut.h"

#include <algorithm>

namespace sextant::fault {
namespace {

// ListTransaction or RegisterOp. Where a client was told no LSN, or not who answered, it may, too.
template <typename Operation>
bool MayBeMissing(const HistoryCut& cut, const Operation& operation) {
  return operation.completed != kNever && operation.invoked < cut.at &&
         (operation.lsn == Lsn() || operation.lsn > cut.kept) &&
         (operation.node.empty() ||
          std::find(cut.nodes.begin(), cut.nodes.end(), operation.node) != cut.nodes.end());
}

}  // namespace

void ApplyCut(const HistoryCut& cut, std::vector<ListTransaction>* lists,
              std::vector<RegisterOp>* registers) {
  for (ListTransaction& transaction : *lists) {
    if (transaction.outcome != Outcome::kCommitted || !MayBeMissing(cut, transaction)) continue;
    transaction.outcome = Outcome::kUnknown;
    transaction.completed = kNever;
  }
  for (RegisterOp& op : *registers) {
    if (MayBeMissing(cut, op)) op.completed = kNever;
  }
}

}  // namespace sextant::fault

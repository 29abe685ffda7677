// See copies.h.
#include "fault/history/copies.h"

#include <algorithm>

#include "common/base/text.h"

namespace sextant::fault {
namespace {

// How many appends of the transaction are in `lists`.
size_t AppendsIn(const Lists& lists, const ListTransaction& transaction) {
  return std::ranges::count_if(transaction.ops, [&](const ListOp& op) {
    const auto list = lists.find(op.key);
    return op.appended && list != lists.end() && std::ranges::count(list->second, *op.appended) > 0;
  });
}

size_t KeptAppends(const ListTransaction& transaction) {
  return std::ranges::count_if(transaction.ops,
                               [](const ListOp& op) { return op.appended && !op.is_undone; });
}

Anomaly CopyAnomaly(const char* kind, const std::string& name, const char* verb,
                    const ListTransaction& transaction) {
  return {kind, Text(name, " ", verb, " the transaction of session ", transaction.session, " on ",
                     transaction.node, ", lsn ", transaction.lsn)};
}

bool MustBeIn(const DatabaseCopy& copy, const ListTransaction& transaction) {
  if (transaction.outcome != Outcome::kCommitted) return false;
  return (copy.as_of_lsn && transaction.lsn <= *copy.as_of_lsn) ||
         (copy.as_of_time && transaction.completed < *copy.as_of_time) ||
         (copy.complete_at && transaction.completed < *copy.complete_at);
}

bool MustNotBeIn(const DatabaseCopy& copy, const ListTransaction& transaction) {
  return (copy.as_of_lsn && transaction.lsn > *copy.as_of_lsn) ||
         (copy.as_of_time && transaction.invoked > *copy.as_of_time);
}

}  // namespace

std::optional<Anomaly> CheckCopy(const DatabaseCopy& copy,
                                 const std::vector<ListTransaction>& history) {
  for (const auto& [key, list] : copy.lists) {
    const auto original = copy.original.find(key);
    if (original == copy.original.end() ||
        std::ranges::mismatch(list, original->second).in1 != list.end()) {
      return Anomaly{"copy-diverges",
                     Text(copy.name, " has a list ", key, " that the database never had")};
    }
  }
  for (const ListTransaction& transaction : history) {
    if (AppendsIn(copy.original, transaction) == 0) continue;
    const size_t present = AppendsIn(copy.lists, transaction);
    if (present > 0 && present != KeptAppends(transaction)) {
      return CopyAnomaly("copy-torn", copy.name, "has a part of", transaction);
    }
    if (present == 0 && MustBeIn(copy, transaction)) {
      return CopyAnomaly("copy-lacks", copy.name, "lacks", transaction);
    }
    if (present > 0 && MustNotBeIn(copy, transaction)) {
      return CopyAnomaly("copy-ahead", copy.name, "has", transaction);
    }
  }
  return std::nullopt;
}

std::optional<Anomaly> CheckSavedCommits(const std::string& name, const Lists& lists, Nanos from,
                                         Nanos until, const std::vector<ListTransaction>& history) {
  for (const ListTransaction& transaction : history) {
    const bool is_due = transaction.outcome == Outcome::kCommitted && transaction.invoked > from &&
                        transaction.completed < until;
    if (is_due && AppendsIn(lists, transaction) != KeptAppends(transaction)) {
      return CopyAnomaly("copy-lacks", name, "lacks", transaction);
    }
  }
  return std::nullopt;
}

}  // namespace sextant::fault

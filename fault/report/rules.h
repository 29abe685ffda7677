// The rules that a round may check, and the anomalies that break each. Pure.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "fault/history/history.h"

namespace sextant::fault {

enum class Rule {
  kTransactions,
  kRegisters,
  kBank,
  kLastRead,
  kRecords,
  kFaultHappens,
  kPauses,
  kComplete,
  kCopies,
  kProcesses,
  kCommitsGoOn,
  kReadsGoOn,
  kCommitsWait,
  kCommitsResume,
  kOutagesShow,
  kAllClientsCommit,
  kWriterStays,
  kOperations,
  kChanges,
};
// Those that the last read of a SQL load and Judge check together.
inline constexpr Rule kRulesOfHistory[] = {Rule::kTransactions, Rule::kRegisters, Rule::kBank,
                                           Rule::kLastRead};

struct RuleResult {
  std::string rule;                    // as a sentence
  std::vector<std::string> anomalies;  // empty: it holds
};
// One result for each rule that was checked or broken. No anomaly is left out.
std::vector<RuleResult> ResultsOf(const std::set<Rule>& checked,
                                  const std::vector<Anomaly>& anomalies);

}  // namespace sextant::fault

// See rules.h.
#include "fault/report/rules.h"

#include <algorithm>
#include <string_view>

#include "common/base/text.h"

namespace sextant::fault {
namespace {

struct RuleText {
  Rule rule;
  std::string_view sentence;
  std::vector<std::string_view> kinds;  // the beginnings of its anomalies' kinds
};

std::vector<RuleText> RuleTexts() {
  return {
      {Rule::kTransactions,
       "Transactions are strictly serializable and exact at their LSN. No acknowledged commit is "
       "missing, and nothing that was aborted is read.",
       {"G", "malformed", "duplicate-elements", "phantom", "rolled-back", "internal",
        "incompatible-order", "lsn-order", "session-lsn", "commits-lost"}},
      {Rule::kRegisters, "Single registers are linearizable.", {"not-linearizable", "undecided"}},
      {Rule::kBank, "A bank's total is the same in every snapshot.", {"bank-total"}},
      {Rule::kLastRead,
       "Every client gets its answer, and all data can be read at the end.",
       {"no-answer", "no-last-read", "changed-later"}},
      {Rule::kRecords,
       "A record log has each acknowledged record once and in order, and none of a fenced leader.",
       {"record-"}},
      {Rule::kFaultHappens, "The fault is observed.", {"no-fault"}},
      {Rule::kPauses, "No pause of the commits exceeds the limit.", {"long-pause"}},
      {Rule::kComplete, "Every copy has all commits at the end.", {"not-whole"}},
      {Rule::kCopies,
       "All copies become complete and equal.",
       {"digests", "no-digests", "at-rest"}},
      {Rule::kProcesses, "No process exits unexpectedly.", {"process-ended"}},
      {Rule::kCommitsGoOn, "Commits continue during the faults.", {"commits-stopped"}},
      {Rule::kReadsGoOn, "Reads continue during the faults.", {"reads-stopped"}},
      {Rule::kCommitsWait, "No commit is acknowledged without a quorum.", {"commits-did-not-wait"}},
      {Rule::kCommitsResume,
       "Commits succeed before and after the faults.",
       {"no-commits", "commits-do-not-resume"}},
      {Rule::kOutagesShow,
       "Within 15 s, either commits and reads succeed, or the status and an alert name the cause.",
       {"silent-outage", "looks-healthy"}},
      {Rule::kAllClientsCommit, "Every kind of client commits within 15 s.", {"client-pause"}},
      {Rule::kWriterStays, "The writer keeps its place.", {"needless-failover"}},
      {Rule::kOperations,
       "Every operation succeeds, and each restored or exported copy has the right commits.",
       {"operation", "placement", "copy-diverges"}},
      {Rule::kChanges,
       "A consumer of row changes gets each commit once and in order.",
       {"changes"}},
  };
}

}  // namespace

std::vector<RuleResult> ResultsOf(const std::set<Rule>& checked,
                                  const std::vector<Anomaly>& anomalies) {
  std::vector<RuleResult> results;
  std::vector<Anomaly> left = anomalies;
  const auto take = [&left](RuleResult* result, const auto& breaks_it) {
    for (const Anomaly& anomaly : left) {
      if (breaks_it(anomaly)) result->anomalies.push_back(Text(anomaly.kind, ": ", anomaly.detail));
    }
    std::erase_if(left, breaks_it);
  };
  for (const RuleText& text : RuleTexts()) {
    RuleResult result{.rule = std::string(text.sentence)};
    take(&result, [&text](const Anomaly& anomaly) {
      return std::ranges::any_of(
          text.kinds, [&](std::string_view kind) { return anomaly.kind.starts_with(kind); });
    });
    if (checked.contains(text.rule) || !result.anomalies.empty()) results.push_back(result);
  }
  if (left.empty()) return results;
  results.push_back({.rule = "Nothing else goes wrong."});
  take(&results.back(), [](const Anomaly&) { return true; });
  return results;
}

}  // namespace sextant::fault

// See verdict.h.
#include "fault/report/verdict.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_format.h"
#include "common/base/text.h"
#include "fault/load/load.h"

namespace sextant::fault {
namespace {

// Only appends can be counted, because later commits overwrite registers and balances.
int64_t CountLostCommits(const std::vector<ListTransaction>& history) {
  if (history.empty()) return 0;
  std::set<int64_t> kept;
  for (const ListOp& read : history.back().ops) kept.insert(read.list.begin(), read.list.end());
  const auto is_missing = [&kept](const ListOp& op) {
    return op.appended && !op.is_undone && !kept.contains(*op.appended);
  };
  return std::ranges::count_if(history, [&](const ListTransaction& each) {
    return each.outcome == Outcome::kCommitted && std::ranges::any_of(each.ops, is_missing);
  });
}

void CheckHistory(const LoadRecord& record, const absl::Status& last_read, Round* round) {
  const std::vector<Anomaly> found = Judge(record, kBankTotal);
  const int64_t lost = last_read.ok() ? CountLostCommits(record.lists) : 0;
  const bool has_bad_records = std::ranges::any_of(
      round->anomalies, [](const Anomaly& each) { return each.kind.starts_with("record-"); });
  if (lost > 0 || (last_read.ok() && found.empty() && !has_bad_records)) round->lost = lost;
  // Judge knows which commits a forced promotion may lose.
  if (lost > 0 && record.cuts.empty()) {
    round->anomalies.push_back({"commits-lost", "acknowledged commits are missing"});
  }
  round->anomalies.insert(round->anomalies.end(), found.begin(), found.end());
  if (!last_read.ok()) round->anomalies.push_back({"no-last-read", Text(last_read.message())});
  if (record.lists.empty()) return;
  round->checked.insert(std::begin(kRulesOfHistory), std::end(kRulesOfHistory));
}

}  // namespace

void CheckRound(const LoadRecord& record, const Evidence& evidence, absl::Duration max_pause,
                Round* round) {
  const auto require = [round](Rule rule, bool holds, const char* kind, std::string detail) {
    round->checked.insert(rule);
    if (!holds) round->anomalies.push_back({kind, std::move(detail)});
  };
  Measure(record.samples, round);
  if (!evidence.expected_fault.empty()) {
    require(Rule::kFaultHappens, round->faults > 0, "no-fault",
            Text("no ", evidence.expected_fault, " was observed, so nothing was tested"));
  }
  if (evidence.has_lost_quorum) {
    require(Rule::kCommitsGoOn, false, "commits-stopped", "the writer lost its write quorum");
  }
  for (const auto& [what, from, to] : evidence.must_commit) {
    const int64_t commits = CommitsWithin(record.samples, from, to);
    require(Rule::kCommitsGoOn, commits >= kCommitsDuringFault, "commits-stopped",
            Text(commits, " commits succeeded during ", what));
  }
  for (const auto& [what, from, to] : evidence.must_wait) {
    const int64_t commits = CommitsWithin(record.samples, from, to);
    require(Rule::kCommitsWait, commits == 0, "commits-did-not-wait",
            Text(commits, " commits succeeded during ", what));
  }
  const absl::Duration pause =
      absl::Nanoseconds(LongestPause(record.samples, *round, evidence.may_pause));
  require(Rule::kPauses, pause <= max_pause, "long-pause",
          absl::StrFormat("nothing committed for %.1f s", absl::ToDoubleSeconds(pause)));
  require(Rule::kCommitsResume, round->during.commits + round->after.commits > 0, "no-commits",
          "nothing committed");
  require(Rule::kComplete, evidence.copies.ok(), "not-whole", Text(evidence.copies.message()));
  CheckHistory(record, evidence.last_read, round);
}

}  // namespace sextant::fault

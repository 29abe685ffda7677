// JSON lines and CSV. See files.h.
#include "fault/report/files.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <nlohmann/json.hpp>

#include "absl/strings/str_format.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/atomic_file.h"
#include "common/json/json_text.h"
#include "status/report/page.h"

namespace sextant::fault {
namespace {

using Json = nlohmann::ordered_json;

std::string_view NameOf(Outcome outcome) {
  switch (outcome) {
    case Outcome::kCommitted:
      return "committed";
    case Outcome::kAborted:
      return "aborted";
    case Outcome::kUnknown:
      return "unknown";
  }
  return "?";
}

double Millis(Nanos nanos) { return static_cast<double>(nanos) * 1e-6; }

Json MillisJson(std::optional<Nanos> nanos) { return nanos ? Json(Millis(*nanos)) : Json(); }
std::string MillisText(std::optional<Nanos> nanos, int decimals, const char* unknown = "-") {
  return nanos ? absl::StrFormat("%.*f", decimals, Millis(*nanos)) : unknown;
}

Json TimeOf(Nanos at, Nanos began) {
  return at == kNever ? Json(nullptr) : Json(static_cast<double>(at - began) * 1e-9);
}

Json ToJson(const ListTransaction& transaction, Nanos began) {
  Json ops = Json::array();
  for (const ListOp& op : transaction.ops) {
    ops.push_back(op.appended
                      ? Json::array({op.is_undone ? "undone" : "append", op.key, *op.appended})
                      : Json::array({"read", op.key, op.list}));
  }
  return {{"kind", "lists"},
          {"session", transaction.session},
          {"node", transaction.node},
          {"invoked", TimeOf(transaction.invoked, began)},
          {"completed", TimeOf(transaction.completed, began)},
          {"outcome", NameOf(transaction.outcome)},
          {"strict", transaction.is_strict},
          {"lsn", transaction.lsn.value()},
          {"ops", std::move(ops)}};
}

Json ToJson(const RegisterOp& op, Nanos began) {
  return {{"kind", op.is_write ? "write" : "read"},
          {"key", op.key},
          {"value", op.value},
          {"invoked", TimeOf(op.invoked, began)},
          {"completed", TimeOf(op.completed, began)}};
}

Json ToJson(const BankTotal& seen, Nanos began) {
  return {{"kind", "total"},
          {"node", seen.node},
          {"total", seen.total},
          {"invoked", TimeOf(seen.invoked, began)},
          {"completed", TimeOf(seen.completed, began)}};
}

Json ToJson(const HistoryCut& cut, Nanos began) {
  return {{"kind", "cut"},
          {"at", TimeOf(cut.at, began)},
          {"lost", cut.nodes},
          {"kept_lsn", cut.kept.value()}};
}

Json ToJson(const Phase& phase) {
  const std::optional<double> rate = phase.commits_per_second();
  return {{"seconds", phase.seconds},
          {"commits", phase.commits},
          {"commits_per_second", rate ? Json(*rate) : Json()},
          {"commit_p50_ms", MillisJson(phase.p50)},
          {"commit_p99_ms", MillisJson(phase.p99)},
          {"reads", phase.reads},
          {"aborted", phase.aborted},
          {"unknown", phase.unknown}};
}

Json ToJson(const Round& round) {
  Json anomalies = Json::array();
  for (const Anomaly& anomaly : round.anomalies) {
    anomalies.push_back({{"kind", anomaly.kind}, {"detail", anomaly.detail}});
  }
  return {{"round", round.number},           {"seed", round.seed},
          {"faults", round.faults},          {"before", ToJson(round.before)},
          {"during", ToJson(round.during)},  {"after", ToJson(round.after)},
          {"stall_ms", Millis(round.stall)}, {"anomalies", std::move(anomalies)},
          {"alerts", round.alerts}};
}

absl::Status Write(const std::string& path, const std::string& text) {
  std::error_code ignored;  // The write reports a folder that is missing.
  std::filesystem::create_directories(std::filesystem::path(path).parent_path(), ignored);
  return file::WriteAtomically(path, text, file::kPublic);
}

std::string HistoryLines(const LoadRecord& record, Nanos began) {
  std::string lines;
  const auto add = [&](const auto& entries) {
    for (const auto& entry : entries) lines += JsonText(ToJson(entry, began)) + "\n";
  };
  add(record.lists);
  add(record.registers);
  add(record.totals);
  add(record.cuts);
  return lines;
}

std::string JournalLines(const Round& round) {
  std::string lines;
  for (const JournalEntry& entry : round.journal) {
    lines += JsonText(Json{{"round", round.number},
                           {"began", TimeOf(entry.began, round.began)},
                           {"ended", TimeOf(entry.ended, round.began)},
                           {"does", entry.is_mend ? "mend" : "inflict"},
                           {"what", entry.what}}) +
             "\n";
  }
  return lines;
}

std::string TimelineCsv(const std::vector<TimePoint>& timeline) {
  std::string text = "seconds,commits,p50_ms,p99_ms,reads,aborted,unknown\n";
  for (const TimePoint& point : timeline) {
    text += absl::StrFormat("%.1f,%d,%s,%s,%d,%d,%d\n", point.seconds, point.commits,
                            MillisText(point.p50, 3, ""), MillisText(point.p99, 3, ""), point.reads,
                            point.aborted, point.unknown);
  }
  return text;
}

std::optional<Nanos> StallAt(const std::vector<Round>& rounds, double fraction) {
  std::vector<Nanos> stalls;
  for (const Round& round : rounds) stalls.push_back(round.stall);
  if (stalls.empty()) return std::nullopt;
  std::sort(stalls.begin(), stalls.end());
  const auto at = static_cast<size_t>(fraction * static_cast<double>(stalls.size()));
  return stalls[std::min(at, stalls.size() - 1)];
}

struct Totals {
  int faults = 0, explained = 0;
  int64_t commits = 0, reads = 0, aborted = 0, unknown = 0;
  std::optional<int64_t> lost;
};
Totals TotalsOf(const std::vector<Round>& rounds) {
  Totals totals;
  if (!rounds.empty()) totals.lost = 0;
  for (const Round& round : rounds) {
    totals.lost =
        totals.lost && round.lost ? std::optional(*totals.lost + *round.lost) : std::nullopt;
    totals.faults += round.faults;
    totals.explained += round.is_explained() ? 1 : 0;
    for (const Phase* phase : {&round.before, &round.during, &round.after}) {
      totals.commits += phase->commits;
      totals.reads += phase->reads;
      totals.aborted += phase->aborted;
      totals.unknown += phase->unknown;
    }
  }
  return totals;
}

// The first reason for which the run has failed. It is empty if the run has passed.
std::string FailureOf(const RunFacts& facts, const std::vector<Round>& rounds) {
  if (!facts.error.empty()) return facts.error;
  for (const Round& round : rounds) {
    if (round.is_explained()) continue;
    return Text(round.anomalies[0].detail, " (", round.anomalies[0].kind, ")");
  }
  return rounds.empty() ? "no round was played" : "";
}

std::string Line(const char* name, const Phase& phase) {
  const std::optional<double> rate = phase.commits_per_second();
  return absl::StrFormat("  %-7s %5.1f s  %7s commits/s  p50 %8s ms  p99 %8s ms  %7d reads\n", name,
                         phase.seconds, rate ? absl::StrFormat("%.0f", *rate) : "-",
                         MillisText(phase.p50, 2), MillisText(phase.p99, 2), phase.reads);
}

// The page draws the first round that is not explained, or else the last one.
Json PageData(const Json& result, const std::vector<Round>& rounds) {
  Json data = {{"result", result}, {"timeline", Json::array()}, {"rules", Json::array()}};
  if (rounds.empty()) return data;
  const Round& round =
      *std::find_if_not(rounds.begin(), rounds.end() - 1, std::mem_fn(&Round::is_explained));
  data["round"] = ToJson(round);
  data["marks"] = report::ToJson(MarksOf(round));
  constexpr int64_t kTicksInSecond = 1'000'000'000 / kTick;
  for (const TimePoint& point : round.timeline) {
    if (&point == &round.timeline.back()) break;  // the load has ended within this tick
    data["timeline"].push_back({{"seconds", point.seconds},
                                {"commits_per_second", point.commits * kTicksInSecond},
                                {"p50_ms", MillisJson(point.p50)},
                                {"p99_ms", MillisJson(point.p99)}});
  }
  for (const RuleResult& rule : ResultsOf(round.checked, round.anomalies)) {
    data["rules"].push_back({{"rule", rule.rule}, {"anomalies", rule.anomalies}});
  }
  return data;
}

}  // namespace

absl::Status WriteRound(const std::string& folder, const std::string& scenario, const Round& round,
                        const LoadRecord& record) {
  RETURN_IF_ERROR(Write(folder + "/history.jsonl", HistoryLines(record, round.began)));
  return Write(folder + "/timeline.csv", TimelineCsv(round.timeline));
}

absl::Status WriteResult(const std::string& folder, const RunFacts& facts,
                         const std::vector<Round>& rounds) {
  const Totals totals = TotalsOf(rounds);
  Json list = Json::array();
  for (const Round& round : rounds) list.push_back(ToJson(round));
  const bool is_explained = FailureOf(facts, rounds).empty();
  const Json json = {{"scenario", facts.scenario},
                     {"seed", facts.seed},
                     {"clients", facts.clients},
                     {"verdict", is_explained ? "explained" : "not explained"},
                     {"summary", VerdictLine(facts, rounds)},
                     {"commits_lost", totals.lost ? Json(*totals.lost) : Json()},
                     {"longest_pause_ms", MillisJson(StallAt(rounds, 1))},
                     {"max_pause_ms", absl::ToDoubleMilliseconds(facts.max_pause)},
                     {"error", facts.error},
                     {"rounds_wanted", facts.rounds_wanted},
                     {"rounds_played", rounds.size()},
                     {"rounds_explained", totals.explained},
                     {"faults", totals.faults},
                     {"commits", totals.commits},
                     {"reads", totals.reads},
                     {"aborted", totals.aborted},
                     {"unknown", totals.unknown},
                     {"stall_p50_ms", MillisJson(StallAt(rounds, 0.5))},
                     {"stall_p99_ms", MillisJson(StallAt(rounds, 0.99))},
                     {"rounds", std::move(list)}};
  std::string journal;
  for (const Round& round : rounds) journal += JournalLines(round);
  RETURN_IF_ERROR(Write(folder + "/journal.jsonl", journal));
  RETURN_IF_ERROR(report::WritePage(folder + "/report.html", "fault.js", PageData(json, rounds)));
  return Write(folder + "/result.json", JsonText(json, 2) + "\n");
}

std::string VerdictLine(const RunFacts& facts, const std::vector<Round>& rounds) {
  const Totals totals = TotalsOf(rounds);
  const std::string failure = FailureOf(facts, rounds);
  const absl::Duration pause = absl::Nanoseconds(StallAt(rounds, 1).value_or(0));
  std::string line = "PASSED: ";
  if (!failure.empty()) {
    line = Text("FAILED: ", failure.substr(0, failure.find('\n')));
    if (rounds.empty()) return line;
    line += "; ";
  } else if (totals.faults == 0) {
    line = "PASSED as a load only, because no fault was observed: ";
  }
  line += !totals.lost        ? "commits lost unknown"
          : *totals.lost == 0 ? "0 commits lost"
                              : Text(*totals.lost, " or more commits lost",
                                     failure.empty() ? " by a forced promotion" : "");
  const bool is_excused = failure.empty() && pause > facts.max_pause;
  return line + absl::StrFormat(", longest pause %.2f s (limit %g s%s)",
                                absl::ToDoubleSeconds(pause),
                                absl::ToDoubleSeconds(facts.max_pause),
                                is_excused ? ", except during faults that stop commits" : "");
}

std::string Summary(const RunFacts& facts, const std::vector<Round>& rounds) {
  const Totals totals = TotalsOf(rounds);
  std::string text;
  if (facts.is_plain_load && !rounds.empty()) {
    text += Line("load", rounds[0].during) +
            report::FaultLines(rounds[0].observed, rounds[0].during.seconds);
  } else if (rounds.size() == 1) {
    text += Line("before", rounds[0].before) + Line("during", rounds[0].during) +
            Line("after", rounds[0].after);
  }
  if (!rounds.empty()) {
    text += Text("  longest time without a commit: ", MillisText(StallAt(rounds, 1), 0), " ms");
    if (rounds.size() > 1) {
      text += Text(", and ", MillisText(StallAt(rounds, 0.5), 0), " ms in the median round");
    }
    text += absl::StrFormat("\n  %d commits, %d reads, %d aborted, %d of unknown outcome%s\n",
                            totals.commits, totals.reads, totals.aborted, totals.unknown,
                            facts.is_plain_load ? "" : Text("; ", totals.faults, " faults"));
    text += "  conflicts and faults abort some requests, or hide their outcome: that is expected\n";
  }
  for (const Round& round : rounds) {
    for (const std::string& alert : round.alerts) {
      text += Text("  round ", round.number, ": the status and ", alert, " named an outage\n");
    }
    for (const Anomaly& anomaly : round.anomalies) {
      text += Text("  round ", round.number, " (seed ", round.seed, "): ", anomaly.kind, ": ",
                   anomaly.detail, "\n");
    }
  }
  if (!facts.error.empty()) text += Text("  ended early: ", facts.error, "\n");
  const bool is_good = FailureOf(facts, rounds).empty();
  if (is_good) text += "  no client saw a wrong result, and no other rule was broken\n";
  text += Text("verdict: ", is_good ? "everything is explained" : "NOT EXPLAINED", ", ",
               totals.explained, " of ", rounds.size(), " rounds of ", facts.scenario, "\n");
  return text + VerdictLine(facts, rounds) + "\n";
}

}  // namespace sextant::fault

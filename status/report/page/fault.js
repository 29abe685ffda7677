// The page of `sextant fault run` and `sextant fault load`.
import { addHeading, addTable, addTimeline, data, numeric, prose } from "./report.js";
import { count, millis, plural } from "./text.js";

const { result, round, timeline, marks, rules } = data;
const isExplained = result.verdict === "explained";
addHeading(`Fault test: ${result.scenario}`, [
  { mark: isExplained ? "ok" : "bad", text: result.summary },
  ...(result.error ? [`The run ended early: ${result.error}`] : []),
  `${isExplained ? "No rule was broken" : "The run has failed"}. Seed ${result.seed}, ${plural(result.clients, "client")}. ` +
    `${result.rounds_explained} of ${plural(result.rounds_played, "round")} passed, with ${result.commits} commits, ` +
    `${result.reads} reads, and ${plural(result.unknown, "request")} of unknown outcome.`,
  ...(round ? [`The charts show round ${round.round}. Its longest time without a commit was ${millis(round.stall_ms)}. ` +
               "The latencies include the commits that were due during a pause. Conflicts and faults abort some requests, which is expected."] : []),
]);

if (round) {
  const lineOf = (name, style, value) => ({ name, style, points: timeline.map((point) => [point.seconds, value(point)]) });
  addTimeline([lineOf("commits", "first", (point) => point.commits_per_second)],
              [lineOf("p50", "first", (point) => point.p50_ms), lineOf("p99", "second", (point) => point.p99_ms)],
              marks);
  const phases = ["before", "during", "after"].filter((name) => round[name].seconds > 0);
  addTable("Figures", ["", ...["Seconds", "Reads", "Commits/s", "p50", "p99", "Aborted", "Unknown"].map(numeric)],
           phases.map((name) => {
             const phase = round[name];
             return [phases.length > 1 ? `${name} the faults` : "the whole load",
                     ...[count(phase.seconds), count(phase.reads), count(phase.commits_per_second), millis(phase.commit_p50_ms),
                         millis(phase.commit_p99_ms), count(phase.aborted), count(phase.unknown)].map(numeric)];
           }), "whole");
}

addTable("Rules that were checked", ["Result", "Rule"], rules.flatMap(({ rule, anomalies }) => [
  [anomalies.length === 0 ? { mark: "ok", text: "holds" } : { mark: "bad", text: "broken" }, prose(rule)],
  ...anomalies.map((anomaly) => ["", prose(anomaly)]),
]), "whole");

// The page of `sextant bench report`. `data` is this run, and then the earlier one of --compare.
import { addChart, addHeading, addTable, addTimeline, data, latencyAxis, logAxis, numeric, prose } from "./report.js";
import { bytes, count, element, millis, plural } from "./text.js";

const [run] = data;
const kPercentiles = [["p50", "p50_ms"], ["p90", "p90_ms"], ["p99", "p99_ms"], ["p99.9", "p999_ms"], ["p99.99", "p9999_ms"]];
// A percentile p is drawn at 1 / (1 - p), as HdrHistogram does.
const kPercentileAxis = { low: 1, high: 1e4, isLog: true, ticks: kPercentiles.map(([name], i) => [i === 0 ? 2 : 10 ** i, name]) };

// Calls `linesOf` for each run, and marks the lines of the earlier one.
const ofRuns = (linesOf) => data.flatMap((each, isEarlier) => linesOf(each).map((line) =>
  (isEarlier ? { ...line, name: `${line.name}, earlier`, style: `${line.style} earlier` } : line)));
const rowsOfRuns = (rowsOf) => data.flatMap((each, isEarlier) => rowsOf(each).map(([name, ...cells]) =>
  [isEarlier ? `${name}, earlier` : name, ...cells]));
const byRate = (steps) => [...steps].sort((a, b) => a.rate - b.rate);
const curve = (name, style, { distribution }) => ({ name, style, points: distribution });
const latencyCells = (latency) => [...kPercentiles.map(([, key]) => latency[key]), latency.max_ms].map(millis).map(numeric);
const kLatencyTitles = [...kPercentiles.map(([name]) => name), "Slowest"].map(numeric);

function summaryOf({ steady, outage, steps, marks, highest_rate: highest, p50_bound_ms: bound, errors = 0, unanswered = 0, warnings = [] }) {
  const lines = [`At ${count(steady.per_second)} commits a second, a quorum write takes ${millis(steady.latency.p50_ms)} (p50)` +
                 (steady.latency.p99_ms === null ? ". " : ` and ${millis(steady.latency.p99_ms)} (p99). `) +
                 (highest > 0 ? `The highest step that the cluster kept up with is ${count(highest)} a second, ` +
                                `for ${count(Math.round(steps.find(({ rate }) => rate === highest)?.seconds ?? 0))} s.` : "The cluster kept up with no step.") +
                 (bound ? ` A step counts only if its backlog does not grow, and its p50 stays within ${millis(bound)}.` : "")];
  // The measured third follows two thirds of warm-up.
  const during = marks.filter(({ kind, from }) => kind === "fault" && from < 3 * steady.seconds);
  if (during.length > 0) lines.push(`The held step met faults: ${during.map(({ what }) => what).join("; ")}.`);
  if (!steady.is_collecting) lines.push("No collection of the log was seen while these figures were measured, so they are not those of the steady state.");
  if (steady.is_behind) lines.push(`The cluster fell behind the held rate of ${count(steady.rate)} a second.`);
  if (outage) {
    lines.push(`Zone ${outage.zone} was killed and started under that load. ${plural(outage.errors + (outage.unanswered ?? 0), "commit")} failed, ` +
               `and the slowest one took ${millis((outage.whole_latency ?? outage.latency).max_ms)}.`);
  }
  if (errors + unanswered > 0) lines.push(`In all, ${plural(errors + unanswered, "commit")} failed or got no answer. They count as the slowest.`);
  return [...lines, ...warnings.map((warning) => `Warning: ${warning}.`)];
}
addHeading("Quorum writes", [...summaryOf(run), ...data.slice(1).map((earlier) => `Earlier: ${summaryOf(earlier).join(" ")}`)]);

const byLoad = ofRuns(({ steps, floor }) => {
  const lineOf = (name, style, value) => ({ name, style, points: byRate(steps).map((step) => [step.rate, value(step.latency) || null]) });
  return [lineOf("p50", "first", (latency) => latency.p50_ms), lineOf("p99", "second", (latency) => latency.p99_ms),
          ...(floor ? [lineOf("the disk's floor, p50", "floor", () => floor.p50_ms)] : [])];
});
addChart("Latency against offered load, per second", logAxis(data.flatMap(({ steps }) => steps.map(({ rate }) => rate)), count),
         latencyAxis(byLoad), byLoad);
addTable("Steps", ["", ...["Offered/s", "Committed/s", "Seconds", "p50", "p99"].map(numeric)], rowsOfRuns(({ steps }) => byRate(steps).map((step) =>
  [step.is_behind ? "behind" : "kept up",
   ...[count(step.rate), count(step.per_second), count(Math.round(step.seconds)), millis(step.latency.p50_ms), millis(step.latency.p99_ms)].map(numeric)])));

const byPercentile = ofRuns(({ steady, outage, floor }) => [
  curve("held load", "first", steady.latency),
  ...(outage ? [curve("a zone is down", "second", outage.latency)] : []),
  ...(floor ? [curve("the disk's floor", "floor", floor)] : []),
]);
addChart("Commit latency by percentile", kPercentileAxis, latencyAxis(byPercentile), byPercentile);

// The first row is the write quorum's. Of an earlier run only that is drawn.
const byMember = ofRuns((each) => {
  const [quorum, ...members] = each.steady.acknowledgements;
  const zones = [...new Set(members.map(({ zone }) => zone))];
  const shown = each === run ? members : [];
  return quorum ? [curve(quorum.name, "plain thick", quorum.latency),
                   ...shown.map(({ name, zone, latency }) => curve(name, `zone${zones.indexOf(zone) % 3}`, latency))] : [];
});
if (byMember.length > 0) addChart("Acknowledgements by percentile, as the writer measures them", kPercentileAxis, latencyAxis(byMember), byMember);

addTable("Percentiles", ["", numeric("Samples"), ...kLatencyTitles], rowsOfRuns(({ steady, outage, floor }) =>
  [["commit", steady.latency], ["commit while a zone is down", outage?.latency], ["with its failure and return", outage?.whole_latency],
   ...steady.acknowledgements.map(({ name, latency }) => [name, latency]), ["the disk's floor", floor]]
    .filter(([, latency]) => latency).map(([name, latency]) => [name, numeric(count(latency.count)), ...latencyCells(latency)])), "whole");

const overTime = (name, style, timeline, value) => ({ name, style, points: timeline.map((point) => [point.seconds, value(point)]) });
addTimeline(ofRuns(({ timeline }) => [overTime("commits", "first", timeline, (point) => point.commits)]),
            ofRuns(({ timeline }) => [overTime("p50", "first", timeline, (point) => point.p50_ms || null),
                                      overTime("p99", "second", timeline, (point) => point.p99_ms || null),
                                      overTime("slowest", "floor", timeline, (point) => point.max_ms || null)]),
            run.marks);

addTable("The run", [], rowsOfRuns(({ started, version, machine, cluster, load, command, file_system: fileSystem }) => [
  ["Started", prose(`${started}, with ${version}`)],
  ["Machine of the clients", prose(`${machine.cpu}, ${plural(machine.cores, "core")}, ${bytes(machine.memory_bytes)}, ${machine.kernel}`)],
  ["Cluster", prose([cluster.is_temporary ? "temporary, on the same machine" : "running before", ...cluster.flags].join("; "))],
  ["File system", prose(fileSystem || "not known")],
  ["Load", prose(`page edits of ${load.value_bytes} bytes, at most ${load.clients} in flight in the held step`)],
  ["Command", element("code", "", command)],
]), "whole");

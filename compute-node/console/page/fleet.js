// The storage of all databases, as the controller reports it: use, groups at risk, and moves.
import { bytes, duration, fillRows, plural, setText } from "./text.js";

const kMarks = { up: "ok", silent: "warn", lost: "bad", draining: "busy", drained: "none" };

const number = (text) => ({ text, className: "number" });
const markOfCopies = (copies) => (copies >= 6 ? "ok" : copies >= 4 ? "warn" : "bad");
const countAtRisk = (fleet) => fleet.groups_by_copies.slice(0, 6).reduce((sum, groups) => sum + groups, 0);
const countUnobserved = ({ unobserved }) => plural(unobserved.length, "database has", "databases have");

function use({ stored_bytes: stored, capacity_bytes: capacity }) {
  if (stored === null || capacity === 0) return number("unknown");
  return number(`${bytes(stored)} of ${bytes(capacity)}, ${Math.floor((100 * stored) / capacity)} %`);
}

// [mark, text] for each line above the tables.
function summary(fleet) {
  const groups = fleet.groups_by_copies
    .map((count, copies) => [count, markOfCopies(copies), `${plural(count, "group")} with ${plural(copies, "copy", "copies")}`])
    .filter(([count]) => count > 0);
  const lines = groups.map(([, mark, text]) => [mark, text]);
  if (fleet.unobserved.length > 0) {
    lines.push(["warn", `the groups of ${fleet.unobserved.join(", ")} are unknown: no writer answers`]);
  }
  if (fleet.moves_left > 0) {
    const time = fleet.seconds_left === null ? "time unknown" : `about ${duration(fleet.seconds_left)}`;
    lines.push(["busy", `${plural(fleet.moves_left, "move")} left (${bytes(fleet.bytes_left)}), ${fleet.moves_under_way} under way, ${time}`]);
  }
  return [...lines, ...fleet.troubles.map((trouble) => ["warn", trouble])];
}

// A table without rows is hidden.
function fillTable(panel, name, rows) {
  const table = panel.querySelector(`table.${name}`);
  table.parentElement.hidden = rows.length === 0;
  fillRows(table.tBodies[0], rows.map((cells, i) => ({ key: String(i), cells })));
}

function nodeCells(node) {
  return [
    { text: node.name, title: node.machine },
    node.zone,
    { text: node.state, mark: kMarks[node.state] ?? "warn" },
    use(node),
    number(node.segments),
    number(node.leaving),
    number(node.arriving),
    { text: node.reasons.join("; "), className: "wide quiet" },
  ];
}

// `fleet`: undefined without agents; null while it is unknown.
export function showFleet(panel, { fleet, fleet_trouble: trouble }) {
  panel.hidden = fleet === undefined;
  if (panel.hidden) return;
  const { zones = [], nodes = [], at_risk: atRisk = [], moves = [] } = fleet ?? {};
  setText(panel.querySelector("small"), fleet ? `all databases; ${plural(fleet.copysets, "copyset")} (limit ${fleet.max_copysets})` : "");
  const lines = fleet ? summary(fleet) : [["warn", `unknown: ${trouble}`]];
  fillTable(panel, "summary", lines.map(([mark, text]) => [{ text, mark, className: "wide" }]));
  fillTable(panel, "zones", zones.map((zone) => [
    zone.name,
    Object.entries(zone.nodes).map(([state, count]) => `${count} ${state}`).join(", "),
    use(zone),
    number(zone.segments),
  ]));
  fillTable(panel, "at-risk", atRisk.map(({ database, pg, copies }) => [
    database, number(pg), { text: `${copies} of 6`, mark: markOfCopies(copies) },
  ]));
  fillTable(panel, "moves", moves.map((move) => [
    move.database, number(move.pg), move.from, move.to, move.cause, number(`${move.copied_percent} % of ${bytes(move.bytes)}`),
  ]));
  const order = (node) => `${node.state === "up" ? 1 : 0} ${node.zone}`;
  fillTable(panel, "nodes", [...nodes].sort((a, b) => order(a).localeCompare(order(b))).map(nodeCells));
}

// The verdict on the node's own database, unless that is healthy and the fleet is not known to be.
export function judgeFleet(own, fleet) {
  if (own.mark !== "ok" || fleet === undefined) return own;
  const warn = (title, text) => ({ mark: "warn", title, text: `${own.text}; ${text}` });
  if (fleet === null) return warn("Fleet unknown", "the other databases are not observed");
  const atRisk = countAtRisk(fleet);
  if (atRisk > 0) return warn("Fleet weakened", `${plural(atRisk, "group")} of the fleet ${atRisk === 1 ? "lacks" : "lack"} a copy`);
  if (fleet.unobserved.length > 0) return warn("Fleet partly unknown", `${countUnobserved(fleet)} no writer that answers`);
  return own;
}

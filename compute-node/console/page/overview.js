// The whole cluster, as the agents report it: machines, edges, databases and events.
import { bytes, clock, duration, element, fillRows, plural, setText } from "./text.js";

const kMachineMarks = { up: "ok", joining: "busy", draining: "busy", drained: "none", dead: "bad" };
const kNodeMarks = { serving: "ok", stopped: "bad" };
const kDay = 24 * 3600 * 1000;
const kFullPercent = 90;
const kExpiresSoon = 14 * kDay;
const kFarBehindSeconds = 60;

const links = new Map();  // database -> element

const isHeard = ({ state }) => !["silent", "dead", "unknown"].includes(state);
const isBroken = (node) => node.state !== "serving";
const quiet = (text) => ({ text, className: "quiet" });

function disk({ disk_bytes: size, disk_free_bytes: free }) {
  if (size === 0) return quiet("unknown");
  const percent = Math.floor((100 * (size - free)) / size);
  return { text: `${percent} % of ${bytes(size)}`, mark: percent >= kFullPercent ? "warn" : "none", title: `${bytes(free)} free on its fullest disk` };
}

function certificate({ certificate_expiry: expiry }, now) {
  if (expiry === null) return quiet("none");
  const left = Date.parse(expiry) - now;
  return { text: expiry.slice(0, 10), mark: left < 0 ? "bad" : left < kExpiresSoon ? "warn" : "none" };
}

function remarks(machine) {
  if (!isHeard(machine)) return "its figures are from before";
  const broken = machine.nodes.filter(isBroken).map(({ name, state, trouble }) => (trouble ? `${name}: ${trouble}` : `${name} is ${state}`));
  const restart = machine.nodes.some((node) => node.needs_restart) ? ["its nodes wait for a restart"] : [];
  return [...machine.troubles, ...broken, ...restart].join("; ");
}

function machineCells(machine, now) {
  const mark = kMachineMarks[machine.state] ?? "warn";
  const remark = remarks(machine);
  return [
    { text: machine.name, title: machine.address },
    machine.zone,
    { text: machine.state, mark: mark === "ok" && remark ? "warn" : mark },
    { text: machine.version.split(" ")[0], title: machine.version },
    disk(machine),
    certificate(machine, now),
    { text: remark, className: "wide quiet" },
  ];
}

function archive({ archive }) {
  if (archive === null) return { text: "unknown", mark: "none", className: "wide quiet" };
  const cell = (mark, text) => ({ text, mark, title: archive.to, className: "wide" });
  if (archive.trouble) return cell("bad", archive.trouble);
  if (!archive.to) return cell("warn", "none");
  if (!archive.is_restorable) return cell("busy", "nothing to restore yet");
  const behind = archive.behind_seconds;
  return behind === 0 ? cell("ok", "up to date") : cell(behind > kFarBehindSeconds ? "warn" : "ok", `${duration(behind)} behind`);
}

// The name leads to the console of the database's writer.
function databaseLink({ name, writer }) {
  if (!links.has(name)) links.set(name, element("a", "", name));
  const link = links.get(name);
  const href = writer?.http && name !== "main" ? `${location.protocol}//${writer.http}/console` : null;
  if (href === null) link.removeAttribute("href");
  else if (link.getAttribute("href") !== href) link.href = href;
  return link;
}

function databaseCells(database) {
  const { state, writer, serving, compute_nodes: wanted } = database;
  const role = writer && writer.role !== "writer" ? ` (${writer.role})` : "";
  return [
    databaseLink(database),
    state !== "ready" ? { text: state, mark: "busy" }
      : writer ? { text: `${writer.name} on ${writer.machine}${role}`, mark: "ok" } : { text: "none", mark: "bad" },
    { text: `${serving} of ${wanted}`, mark: state === "ready" && serving < wanted ? "warn" : "none" },
    { text: database.bytes === null ? "unknown" : bytes(database.bytes), className: "number" },
    // The catalog's writer keeps no archive of its own.
    database.name.startsWith("_catalog") ? { text: "–", mark: "none", className: "wide quiet" } : archive(database),
  ];
}

function when(at, now) {
  const day = (time) => new Date(time).toLocaleDateString("en-GB", { day: "numeric", month: "short" });
  return Math.abs(now - at) < kDay && day(at) === day(now) ? clock(at) : `${day(at)}, ${clock(at)}`;
}

function fillPanel(panel, summary, rows) {
  setText(panel.querySelector("small"), summary);
  fillRows(panel.querySelector("tbody"), rows);
}

// `overview`: undefined without agents; null while this node's agent does not report.
export function showOverview(box, { overview, now_ms: now }) {
  box.hidden = !overview;
  if (box.hidden) return;
  const { databases, events } = overview;
  // What needs attention comes first, because the lists of a large cluster scroll.
  const order = (machine) => `${machine.state === "up" ? 1 : 0} ${machine.zone}`;
  const machines = [...overview.machines].sort((a, b) => order(a).localeCompare(order(b)));
  fillPanel(box.querySelector("#machines"), `${machines.filter(isHeard).length} of ${machines.length} answer`,
    machines.map((machine) => ({ key: machine.name, cells: machineCells(machine, now) })));

  const edges = machines.flatMap(({ zone, nodes }) => nodes.filter(({ kind }) => kind === "edge").map((edge) => ({ ...edge, zone })));
  fillPanel(box.querySelector("#edges"), edges.length === 0 ? "none" : `${edges.length - edges.filter(isBroken).length} of ${edges.length} serve`, edges.map((edge) => ({
    key: edge.name,
    cells: [edge.name, edge.zone, { text: edge.state, mark: kNodeMarks[edge.state] ?? "warn" }, edge.mysql, edge.http],
  })));

  const sorted = [...databases].sort((a, b) => (a.writer !== null) - (b.writer !== null));
  fillPanel(box.querySelector("#databases"), `${databases.filter(({ writer }) => writer).length} of ${databases.length} have a writer`,
    sorted.map((database) => ({ key: database.name, cells: databaseCells(database) })));

  fillPanel(box.querySelector("#history"), "the newest; sextant cluster events lists more", [...events].reverse().map((event) => ({
    key: `${event.at_ms} ${event.text}`,
    cells: [when(event.at_ms, now), { text: event.text, mark: event.trouble ? "warn" : "ok", className: "wide" }],
  })));
}

// The verdict so far, unless that is healthy and a restore, a machine, an edge or an archive is not.
export function judgeOverview(verdict, overview) {
  if (verdict.mark !== "ok" || !overview) return verdict;
  const warn = (title, text) => ({ mark: "warn", title, text: `${verdict.text}; ${text}` });
  if (overview.is_restoring) return warn("Restore unfinished", "sextant cluster restore is running, or must be repeated");
  const silent = overview.machines.filter((machine) => !isHeard(machine)).length;
  if (silent > 0) return warn("Fleet weakened", `${plural(silent, "machine does", "machines do")} not answer`);
  const stopped = overview.machines.flatMap(({ nodes }) => nodes).filter((node) => node.kind === "edge" && isBroken(node)).length;
  if (stopped > 0) return warn("Fleet weakened", `${plural(stopped, "edge does", "edges do")} not serve`);
  const failing = overview.databases.filter((database) => database.archive?.trouble).length;
  return failing > 0 ? warn("Archive failing", `the log of ${plural(failing, "database")} is not archived`) : verdict;
}

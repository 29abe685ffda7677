// What state the cluster is in: in one sentence, by zone, and by compute node.
import { bytes, count, element, fillRows, millis, plural, setText } from "./text.js";

const kWriteQuorum = 4;
const kMostRows = 8;  // of one storage node
// Under agents a zone may have many nodes.
const kMostNodes = 5;
const kMostFleetRows = 2;

const kMarks = {
  streaming: "ok", idle: "ok", behind: "warn", "raising-epoch": "busy", rebuilding: "busy", arriving: "busy",
  damaged: "bad", lost: "bad", "no-space": "bad", stalled: "bad", down: "bad",
  copied: "warn", ahead: "bad",
  open: "ok", following: "ok", recovering: "busy", "changing-role": "busy",
  "cut-off": "warn", fenced: "warn", failed: "bad", blocked: "bad",
};
const markOf = (state) => kMarks[state] ?? "warn";

// "az1-a ...".
const noAnswer = ({ error }) => (error === "unreachable" ? "is unreachable" : error || "does not answer");

// The zones in which no storage node answers.
function zonesDown(nodes) {
  const zones = [...new Set(nodes.map((node) => node.zone))].sort();
  return zones.filter((zone) => nodes.every((node) => node.zone !== zone || !node.answers));
}

// The headline: { mark, title, text, isUrgent }.
export function judge({ writer, readers, streaming_members: streaming, degraded_groups: degraded, nodes, other_nodes: others, changes, next_writer: next, binlog, halt }) {
  const writes = writer.answers && (["open", "blocked"].includes(writer.phase) || writer.role === "binlog-source");
  if (!writes) {
    if (writer.answers && writer.phase === "recovering") {
      return { mark: "busy", title: "Opening", text: `${writer.name} recovers the volume: ${writer.detail || "soon done"}` };
    }
    const hope = next ? `${next} takes its place by itself` : "promote a reader, or start it again";
    const state = writer.answers ? `is ${writer.phase}` : noAnswer(writer);
    return { mark: "bad", title: "No writer", text: `${writer.name || "the node that led"} ${state}; ${hope}` };
  }
  const stuck = [writer, ...readers, ...nodes].filter((node) => node.stuck?.length > 0);
  if (stuck.length > 0) {
    const text = stuck.map((node) => `${node.name} is stuck: ${node.stuck.join(", ")}`).join("; ");
    const stops = stuck[0] === writer || writer.phase === "blocked";
    return { mark: stops ? "bad" : "warn", isUrgent: true, title: "Stuck", text };
  }
  const silentReaders = readers.filter((reader) => !reader.answers).length;
  const aside = silentReaders > 0 ? `; ${plural(silentReaders, "reader does", "readers do")} not answer` : "";
  if (binlog) {
    return { mark: aside ? "warn" : "ok", title: aside ? "Weakened" : "Healthy", text: `${writer.name} leads, and replicates by binlog${aside}` };
  }
  if (writer.trouble) {
    return { mark: "bad", title: "Not following", text: `${writer.trouble}${aside}` };
  }
  if (halt) return { mark: "bad", title: "Commits are refused", text: halt };
  if (streaming === null) {
    return { mark: "warn", title: "Unknown", text: `${writer.name} does not report the state of the copies${aside}` };
  }
  // A segment that moves counts for the quorum only when both its nodes stream, but no copy is missing.
  const copies = `${degraded === 0 && streaming > kWriteQuorum ? 6 : streaming} of 6 copies are up to date`;
  const down = zonesDown(nodes).map((zone) => (others?.[zone] > 0 ? `the database's nodes in zone ${zone} are down; ` : `zone ${zone} is down; `)).join("");
  const blocked = [writer, ...readers].find((node) => node.phase === "blocked");
  if (blocked) {
    const title = blocked === writer ? "Commits wait" : "An old writer is blocked";
    return { mark: "bad", title, text: `${down}${blocked.name} cannot commit: ${blocked.detail}${aside}` };
  }
  if (streaming < kWriteQuorum) return { mark: "bad", title: "Too few copies", text: `${down}${copies}${aside}` };
  const silent = nodes.filter((node) => !node.answers).length;
  const leads = writer.role === "mirror" ? "keeps the log of another region" : "leads";
  const heals = changes.length > 0 ? `; ${plural(changes.length, "replacement")} under way` : "";
  if (streaming === kWriteQuorum) {
    const work = writer.role === "mirror" ? "replication" : "commits";
    return { mark: "warn", isUrgent: true, title: `One more loss stops ${work}`, text: `${down}${copies}; ${writer.name} ${leads}${heals}${aside}` };
  }
  if (degraded > 0 || silent > 0 || aside) {
    return { mark: "warn", title: "Weakened", text: `${writer.name} ${leads}, commits go on; ${copies}${heals}${aside}` };
  }
  return { mark: "ok", title: "Healthy", text: `${writer.name} ${leads}; ${copies}${heals}` };
}

function segmentState(segment) {
  if (segment.rebuilt_percent !== undefined) return `${segment.state === "rebuilding" ? "rebuilds" : segment.state}, ${segment.rebuilt_percent} %`;
  return segment.state.replace("-", " ");
}

function segmentRow(node, segment, isFirst) {
  return {
    key: `${node.name} ${segment.pg}`,
    cells: [
      { text: isFirst ? node.name : "", title: node.address },
      { text: segmentState(segment), mark: markOf(segment.state), title: `protection group ${segment.pg}, SCL ${segment.scl ?? "unknown"}` },
      { text: segment.lag === null ? "–" : count(segment.lag), className: "number", title: "log records behind" },
      { text: segment.epoch > 0 ? bytes(segment.log_bytes) : "–", className: "number" },
      { text: segment.epoch || "–", className: "number" },
    ],
  };
}

const isFault = ({ state }) => markOf(state) !== "ok" && state !== "arriving";

// All segments where they are few; else those that need a look, and the others in one row.
function nodeRows(node, most) {
  const plain = (text, mark) => ({
    key: `${node.name} rest`,
    cells: [{ text: node.name, title: node.address }, { text, mark, title: text }, "", "", ""],
  });
  if (node.segments.length === 0) {
    return [node.answers ? plain("spare", "ok") : plain(node.error || "down", "bad")];
  }
  if (node.segments.length <= most) {
    return node.segments.map((segment, i) => segmentRow(node, segment, i === 0));
  }
  const isWell = (segment) => markOf(segment.state) === "ok";
  const well = node.segments.filter(isWell);
  const others = node.segments.filter((segment) => !isWell(segment));
  const sum = {
    state: `${well.length} of ${node.segments.length} well`, pg: "all", scl: null,
    lag: Math.max(0, ...well.map((segment) => segment.lag ?? 0)),
    log_bytes: node.segments.reduce((all, segment) => all + segment.log_bytes, 0),
    epoch: Math.max(...node.segments.map((segment) => segment.epoch)),
  };
  const first = segmentRow(node, sum, true);
  first.cells[1].mark = others.some(isFault) ? "warn" : others.length > 0 ? "busy" : "ok";
  return [first, ...others.slice(0, most - 1).map((segment) => segmentRow(node, segment, false))];
}

// Of many nodes, some of those with a fault; the others are counted.
function crowdRows(nodes) {
  const faulty = nodes.filter((node) => !node.answers || node.segments.some(isFault));
  const counted = (number, text, mark) => (number > 0 ? [{ key: text, cells: [plural(number, "node"), { text, mark }, "", "", ""] }] : []);
  return [
    ...faulty.slice(0, kMostNodes).flatMap((node) => nodeRows(node, kMostFleetRows)),
    ...counted(faulty.length - kMostNodes, "with a fault", "bad"),
    ...counted(nodes.length - faulty.length, "without a fault", "ok"),
  ];
}

function makeZone(name) {
  const panel = element("section", "panel zone");
  panel.dataset.zone = name;
  const title = element("h2");
  title.append(element("span", "", name), element("b", "badge"), element("small"));
  const table = element("table");
  const head = element("tr");
  for (const [text, className] of [["Node"], ["Segment"], ["Records behind", "number"], ["Log", "number"], ["Epoch", "number"]]) {
    const cell = element("th", className, text);
    cell.scope = "col";
    head.append(cell);
  }
  table.createTHead().append(head);
  table.append(element("tbody"));
  panel.append(title, table);
  return panel;
}

export function showZones(place, { nodes, other_nodes: others }) {
  const zones = [...new Set(nodes.map((node) => node.zone))].sort();
  const known = [...place.children].map((panel) => panel.dataset.zone);
  if (known.join() !== zones.join()) place.replaceChildren(...zones.map(makeZone));
  place.hidden = zones.length === 0;
  zones.forEach((zone, i) => {
    const here = nodes.filter((node) => node.zone === zone);
    const answering = here.filter((node) => node.answers).length;
    const panel = place.children[i];
    const state = `${answering} of ${plural(here.length, "node")} ${answering === 1 ? "answers" : "answer"}`;
    const rest = others?.[zone] > 0 ? `; ${plural(others[zone], "other node")}` : "";
    setText(panel.querySelector("small"), `${state}${rest}`);
    setText(panel.querySelector(".badge"), answering === 0 ? "Down" : "");
    panel.classList.toggle("down", answering === 0);
    panel.classList.toggle("degraded", answering > 0 && answering < here.length);
    const rowsOf = (node) => nodeRows(node, others ? kMostFleetRows : kMostRows);
    fillRows(panel.querySelector("tbody"), others && here.length > kMostNodes ? crowdRows(here) : here.flatMap(rowsOf));
  });
}

export function showRepairs(panel, { nodes }) {
  const repaired = nodes.filter(({ repair }) => repair);
  panel.hidden = repaired.length === 0;
  const size = (number) => ({ text: number > 0 ? bytes(number) : "–", className: "number" });
  fillRows(panel.querySelector("tbody"), repaired.map(({ name, repair }) => {
    const logs = Object.entries(repair.log_bytes).map(([peer, number]) => `${bytes(number)} from ${peer}`);
    return { key: name, cells: [name, size(repair.writer_bytes), size(repair.page_bytes), { text: logs.join(", ") || "–", className: "wide" }] };
  }));
}

export function showReaders(panel, { readers }) {
  const known = readers.filter(({ pages }) => pages);
  panel.hidden = known.length === 0;
  fillRows(panel.querySelector("tbody"), known.map(({ name, pages }) => ({
    key: name,
    cells: [name, ...[pages.pushed_changes, pages.updated, pages.invalidated, pages.fetched].map((number) => ({ text: count(number), className: "number" }))],
  })));
}

// The panel appears once the database's groups lie on different nodes.
export function showCopysets(panel, { copysets }) {
  panel.hidden = copysets.length < 2;
  setText(panel.querySelector("small"), `${copysets.length} of this database, the weakest first`);
  fillRows(panel.querySelector("tbody"), copysets.map(({ nodes, pgs, streaming_members: streaming }) => ({
    key: nodes.join(" "),
    cells: [
      { text: `${streaming} of 6`, mark: streaming > kWriteQuorum ? "ok" : streaming === kWriteQuorum ? "warn" : "bad" },
      { text: pgs.length, className: "number" },
      { text: nodes.join(", "), className: "wide" },
    ],
  })));
}

function roleCell(node) {
  if (!node.answers) return { text: node.error || "does not answer", mark: "bad" };
  const text = node.role === "writer" && node.phase === "open" ? "writes" : `${node.role}, ${node.phase}`;
  return { text, mark: markOf(node.phase || "open"), title: node.detail };
}

function failoverText(node, next) {
  if (!node.failover) return "";
  if (!node.failover.may_lead) return "stays a reader, unless it is told to lead";
  if (node.failover.obstacle) return `could not lead now: ${node.failover.obstacle}`;
  return node.name === next ? "takes its place" : "could take its place";
}

// `tools`: makes the element with what can be done about a node.
export function showComputeNodes(body, cluster, readsOf, tools) {
  const rows = [cluster.writer, ...cluster.readers].map((node) => {
    const reads = readsOf(node.name);
    return {
      key: node.name || node.address,
      cells: [
        node.name || "?",
        roleCell(node),
        { text: reads === null || !node.answers ? "–" : count(reads), className: "number" },
        { text: node.answers && node.published !== undefined ? millis(node.lag_p99_ms) : "", className: "number", title: "p99 of the last ten seconds" },
        failoverText(node, cluster.next_writer),
        { text: node.address, className: "quiet" },
        tools(node),
      ],
    };
  });
  rows.sort((a, b) => (a.key < b.key ? -1 : 1));
  fillRows(body, rows);
}

// `distances`: of each other region, as the node of the page measures it; null: not reached.
export function showRegions(panel, { regions = [], distances = {} }) {
  panel.hidden = regions.length === 0;
  const rows = regions.map(({ region, writes, does, lag_ms: lag, trouble, streaming_members: streaming, node, address }) => {
    const isHere = !(region in distances);
    const distance = distances[region] ?? null;
    return {
      key: region,
      cells: [
        region,
        { text: does, mark: !node ? "bad" : writes || does.startsWith("follows ") && !trouble ? "ok" : "warn", title: trouble },
        { text: millis(lag), className: "number" },
        isHere ? "here" : distance === null ? { text: "not reached", mark: "bad" } : millis(distance),
        streaming === null ? "–" : `${streaming} of 6`,
        { text: address, className: "quiet" },
      ],
    };
  });
  fillRows(panel.querySelector("tbody"), rows);
}

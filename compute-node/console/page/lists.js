// Slow and contended statements, and what happens now or has happened lately.
import { bytes, clock, fillRows, millis, plural } from "./text.js";

const kMostEvents = 100;

// Those of all nodes; one that ran on several counts once.
export function showStatements(table, activity) {
  const all = new Map();
  for (const { node, statements } of activity) {
    for (const slow of statements) {
      const sum = all.get(slow.shape) ?? { ...slow, runs: 0, total_ms: 0, fetched_pages: 0, page_waits: 0, nodes: [] };
      sum.runs += slow.runs;
      sum.total_ms += slow.total_ms;
      sum.fetched_pages += slow.fetched_pages;
      sum.page_waits += slow.page_waits;
      sum.longest_ms = Math.max(sum.longest_ms, slow.longest_ms);
      sum.last_ms = Math.max(sum.last_ms, slow.last_ms);
      sum.nodes.push(node);
      all.set(slow.shape, sum);
    }
  }
  const rows = [...all.values()].sort((a, b) => b.longest_ms - a.longest_ms).map((slow) => ({
    key: slow.shape,
    cells: [
      { text: millis(slow.longest_ms), className: "number" },
      { text: millis(slow.total_ms / slow.runs), className: "number" },
      { text: slow.runs, className: "number" },
      { text: Math.round(slow.fetched_pages / slow.runs), className: "number" },
      { text: Math.round(slow.page_waits / slow.runs), className: "number" },
      { text: slow.shape, className: "wide", title: `last at ${clock(slow.last_ms)} on ${slow.nodes.join(", ")}` },
    ],
  }));
  fillRows(table.tBodies[0], rows);
  setEmpty(table, rows);
}

// The panel appears once a node has run a concurrent transaction, or has had a conflict.
export function showContention(panel, activity) {
  const total = (name) => activity.reduce((sum, { contention }) => sum + contention[name], 0);
  panel.hidden = total("concurrent") + total("conflicts") === 0;
  const counts = [plural(total("replays"), "replay"), plural(total("conflicts"), "conflict"), plural(total("lock_waits"), "lock wait")];
  panel.querySelector("small").textContent = `${total("concurrent")} since these nodes started, with ${counts.join(", ")}`;
  const rows = activity.flatMap(({ node, contention }) => contention.statements.map((statement) => ({
    key: `${node} ${statement.shape}`,
    cells: [
      { text: statement.conflicts, className: "number" },
      { text: statement.lock_waits, className: "number" },
      { text: statement.lock_waits > 0 ? millis(statement.lock_wait_ms / statement.lock_waits) : "", className: "number" },
      { text: statement.shape, className: "wide", title: `last at ${clock(statement.last_ms)} on ${node}` },
    ],
  })));
  const table = panel.querySelector("table");
  fillRows(table.tBodies[0], rows);
  setEmpty(table, rows);
}

// The panel appears while a session waits for a row lock or a named lock.
export function showWaiting(panel, activity) {
  const rows = activity.flatMap(({ node, contention }) => contention.waiting.map((wait) => ({
    key: `${node} ${wait.session}`,
    cells: [
      { text: wait.session, className: "number" },
      { text: wait.holders.join(", "), className: "number" },
      { text: millis(wait.seconds * 1000), className: "number" },
      { text: wait.shape, className: "wide", title: `on ${node}` },
    ],
  })));
  panel.hidden = rows.length === 0;
  fillRows(panel.querySelector("table").tBodies[0], rows);
}

// Marks a panel while its list continues below the visible part.
export function watchScrolling(panel) {
  const list = panel.querySelector(".scroll");
  const mark = () => panel.classList.toggle("has-more", list.scrollHeight - list.scrollTop - list.clientHeight > 2);
  list.addEventListener("scroll", mark);
  new ResizeObserver(mark).observe(list.querySelector("table"));
}

function setEmpty(table, rows) {
  table.hidden = rows.length === 0;
  table.nextElementSibling.hidden = rows.length > 0;
}

function branchCondition({ parent, lsn, state, copied_bytes: copied, total_bytes: total, trouble }) {
  const origin = `a branch of ${parent} at LSN ${lsn}`;
  if (trouble) return [state === "lost" ? "bad" : "warn", `${origin}: ${trouble}`];
  if (state === "copied") return ["ok", `${origin}, which needs its parent no more`];
  if (state !== "copying") return ["busy", origin];
  return ["busy", `${origin}: ${bytes(copied)}${total ? ` of ${bytes(total)}` : ""} copied`];
}

// What lasts: it stands above the events.
function conditions({ halt, exposure, changes, archive, branch, read_holds: holds }) {
  const now = [];
  const replacements = new Map();
  for (const { from, to, rebuilt_percent: percent = 100 } of changes) {
    const name = `${to} takes the place of ${from}`;
    const { groups, least } = replacements.get(name) ?? { groups: 0, least: 100 };
    replacements.set(name, { groups: groups + 1, least: Math.min(least, percent) });
  }
  for (const [name, { groups, least }] of replacements) {
    const part = least < 100 ? `, at least ${least} % copied` : "";
    now.push(["busy", `${name} in ${plural(groups, "protection group")}${part}`]);
  }
  if (branch) now.push(branchCondition(branch));
  if (archive?.trouble) now.push(["bad", `the log is not archived: ${archive.trouble}`]);
  else if (archive && !archive.lsn) now.push(["warn", "the archive holds nothing that can be restored yet"]);
  if (archive?.loss) now.push(["warn", `the archive has a hole: ${archive.loss}`]);
  if (archive?.snapshot_trouble) now.push(["warn", `no snapshot for the archive: ${archive.snapshot_trouble}`]);
  for (const hold of holds.filter(({ seconds }) => seconds >= 10).slice(0, 3)) {
    const who = hold.client ? `${hold.client} (${hold.statement})` : "a silent reader";
    now.push(["warn", `a read on ${hold.node} by ${who} keeps ${bytes(hold.held_bytes)} of log for ${plural(Math.round(hold.seconds), "second")}`]);
  }
  if (halt) now.push(["bad", halt]);
  if (exposure) now.push(["warn", exposure]);
  return now;
}

export class Events {
  #events = new Map();  // by node, time and text

  add(activity) {
    for (const { node, events } of activity) {
      for (const event of events) this.#events.set(`${node} ${event.at_ms} ${event.text}`, event);
    }
  }

  // For what this page itself has seen.
  note(text) {
    const at_ms = Date.now();
    this.#events.set(`page ${at_ms} ${text}`, { at_ms, text, trouble: true });
  }

  show(table, cluster) {
    const lasting = conditions(cluster).map(([mark, text], i) => ({
      key: `now ${i}`,
      cells: ["now", { text, mark, className: "wide" }],
    }));
    const newest = [...this.#events].sort(([, a], [, b]) => b.at_ms - a.at_ms).slice(0, kMostEvents);
    this.#events = new Map(newest);
    const past = newest.map(([key, event]) => ({
      key,
      cells: [clock(event.at_ms), { text: event.text, mark: event.trouble ? "warn" : "ok", className: "wide" }],
    }));
    const rows = [...lasting, ...past];
    fillRows(table.tBodies[0], rows);
    setEmpty(table, rows);
  }
}

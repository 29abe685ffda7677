// Asks the node that the page came from, once a second, and goes to another when it is gone.
import { judge, showComputeNodes, showCopysets, showReaders, showRegions, showRepairs, showZones } from "./cluster.js";
import { judgeFleet, showFleet } from "./fleet.js";
import { Events, showContention, showStatements, showWaiting, watchScrolling } from "./lists.js";
import { showLogs } from "./logs.js";
import { judgeOverview, showOverview } from "./overview.js";
import { History, makePlots } from "./plots.js";
import { judgeShards, showShards } from "./shards.js";
import { clock, element, setMark, setText } from "./text.js";

const kInterval = 1000;
const kPatience = 4000;  // before the page goes to another node
const $ = (id) => document.getElementById(id);

const history = new History();
const events = new Events();
const plots = makePlots($("plots"));
const homes = new Map();  // consoles of the other nodes: name -> URL
const tools = new Map();  // what can be done about a node: name -> element

let login = sessionStorage.getItem("login") ?? "";  // the header; gone with the tab
let access = null;
let since = 0;
let lastAnswer = 0;
let timer = 0;
let draw = () => {};  // the plots again, in another size

function ask(path, options = {}) {
  const headers = { ...options.headers };
  if (login) headers.Authorization = login;
  return fetch(`/console/${path}`, { cache: "no-store", signal: AbortSignal.timeout(5000), ...options, headers });
}

function showState({ mark, title, text, isUrgent = false }) {
  $("summary").className = mark === "bad" ? "alert" : isUrgent ? "caution" : "";
  const [shape, strong, rest] = $("summary").children;
  setMark(shape, mark);
  setText(strong, title);
  setText(rest, text);
  document.title = `${title} – Sextant`;
}

// --- who may look

async function findAccess() {
  access = await (await ask("access")).json();
  const mayLook = access.logged_in;
  $("login").hidden = mayLook;
  $("logout").hidden = !(mayLook && access.needs_login);
  setText($("login-trouble"), access.trouble);
  if (mayLook) return true;
  document.querySelector("main").hidden = true;
  showState({ mark: "busy", title: "Log in", text: `to see the cluster of ${access.node}` });
  access = null;
  return false;
}

function headerFor(secret) {
  const text = new TextEncoder().encode(secret);
  return secret.includes(":") ? `Basic ${btoa(String.fromCharCode(...text))}` : `Bearer ${secret}`;
}

$("login").addEventListener("submit", (event) => {
  event.preventDefault();
  login = headerFor($("secret").value.trim());
  restart();
});

$("logout").addEventListener("click", () => {
  sessionStorage.removeItem("login");
  location.reload();
});

// --- what is shown

function toolsFor(node) {
  const name = node.name;
  if (!tools.has(name)) {
    const box = element("span");
    const link = element("a", "", "console");
    const button = element("button", "", "Promote");
    button.type = "button";
    button.addEventListener("click", () => promote(name));
    box.append(link, " ", button);
    tools.set(name, box);
  }
  const box = tools.get(name);
  const [link, button] = box.children;
  const home = homes.get(name);
  link.hidden = !home || !node.answers;
  if (home && link.href !== home) link.href = home;
  link.setAttribute("aria-label", `console of ${name}`);
  const isReader = node.answers && (node.role === "reader" || node.role === "binlog-replica");
  button.hidden = !(access.may_promote && isReader);
  button.setAttribute("aria-label", `Promote ${name}`);
  return box;
}

function show(status) {
  const { node, now_ms: now, cluster, activity, shards = [] } = status;
  for (const { node: name, http, samples } of activity) {
    history.add(name, samples);
    if (http && name !== node) homes.set(name, `${location.protocol}//${http}/console`);
  }
  const newest = activity.map(({ samples }) => samples.at(-1)?.at_ms ?? 0).filter((at) => at > 0);
  if (newest.length > 0) since = Math.min(...newest);
  events.add(activity);

  const second = Math.floor(now / 1000) - 1;  // the last that every node has told of
  document.querySelector("main").hidden = false;
  document.querySelector("main").classList.remove("stale");
  showState(judgeOverview(judgeFleet(judgeShards(judge(cluster), shards), status.fleet), status.overview));
  setText($("source"), `from ${node}, ${clock(now)}`);
  showOverview($("overview"), status);
  plots.draw(history, second);
  showZones($("zones"), cluster);
  showRepairs($("repairs"), cluster);
  showCopysets($("copysets"), cluster);
  const readsOf = (name) => history.latest(name, second)?.reads ?? null;
  showComputeNodes($("compute").tBodies[0], cluster, readsOf, toolsFor);
  showReaders($("readers"), cluster);
  showFleet($("fleet"), status);
  showLogs($("logs"), cluster.raw);
  showShards($("shards"), shards);
  showRegions($("regions"), status);
  showStatements($("slow"), activity);
  showContention($("contention"), activity);
  showWaiting($("waiting"), activity);
  events.show($("events"), cluster);
  draw = () => plots.draw(history, second);
}

new ResizeObserver(() => draw()).observe($("plots"));
document.querySelectorAll(".tall").forEach(watchScrolling);

// --- what can be done

async function promote(name) {
  setText($("confirm-title"), `Promote ${name}?`);
  setText($("confirm-text"), `${name} becomes the writer within about a second. Open transactions on the present writer end, and their clients have to begin them again.`);
  const dialog = $("confirm");
  dialog.returnValue = "no";
  dialog.showModal();
  await new Promise((closed) => dialog.addEventListener("close", closed, { once: true }));
  if (dialog.returnValue !== "yes") return;
  try {
    const answer = await ask("promote", {
      method: "POST",
      headers: { "Content-Type": "application/json", "X-Sextant-Console": "1" },
      body: JSON.stringify({ node: name }),
    });
    const { message, warning } = await answer.json();
    if (!answer.ok || warning) events.note(`${name}: ${message ?? warning}`);
  } catch (error) {
    events.note(`${name} was not promoted: ${error.message}`);
  }
}

// --- when the node is gone

// Another page may not read what that node says, but whether it says something.
async function findOther() {
  const tries = [...homes].map(async ([name, url]) => {
    await fetch(`${url}/console.css`, { mode: "no-cors", cache: "no-store", signal: AbortSignal.timeout(2000) });
    return [name, url];
  });
  return Promise.any(tries).catch(() => null);
}

async function lose(error) {
  const silence = lastAnswer > 0 ? Date.now() - lastAnswer : 0;
  const from = access?.node ?? "this node";
  document.querySelector("main").classList.add("stale");
  const reason = error.said ?? "does not answer";
  const text = lastAnswer > 0 ? `${from} ${reason}; what you see is of ${clock(lastAnswer)}` : `${from} ${reason}; trying again`;
  showState({ mark: "bad", title: "No connection", text });
  if (silence < kPatience) return;
  const other = await findOther();
  if (!other) return showState({ mark: "bad", title: "No connection", text: `${text}; no other node is to be found` });
  // A login stays with the address that it was given to.
  location.replace(`${other[1]}#${new URLSearchParams({ "instead-of": from, history: history.pack() })}`);
}

// --- the loop

async function turn() {
  const begin = performance.now();
  try {
    if (access === null && !(await findAccess())) return;
    const answer = await ask(`status?since=${since}`);
    if (answer.status === 401) {
      access = null;
      return restart();
    }
    const body = await answer.json();
    if (!answer.ok) throw Object.assign(new Error(body.message), { said: `says: ${body.message}` });
    if (login) sessionStorage.setItem("login", login);
    lastAnswer = Date.now();
    show(body);
  } catch (error) {
    await lose(error);
  }
  const took = performance.now() - begin;
  // A large cluster's answer takes time: half of it is left to others.
  if (!document.hidden) timer = setTimeout(turn, Math.max(kInterval - took, took, 100));
}

function restart() {
  clearTimeout(timer);
  access = null;
  timer = setTimeout(turn, 0);
}

document.addEventListener("visibilitychange", () => {
  clearTimeout(timer);
  if (!document.hidden) timer = setTimeout(turn, 0);
});

const brought = new URLSearchParams(location.hash.slice(1));
const insteadOf = brought.get("instead-of");
if (insteadOf) {
  history.unpack(brought.get("history") ?? "");
  events.note(`${insteadOf} stopped answering, so this page comes from another node`);
  window.history.replaceState(null, "", location.pathname);
}
turn();

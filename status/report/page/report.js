// The parts of which reports are made. Each function appends one part to the page.
import { axisFromZero, Chart, lineKey, roundUp } from "./chart.js";
import { count, element, fillRows, millis } from "./text.js";

export const data = JSON.parse(document.getElementById("data").textContent);
const page = document.getElementById("report");

// `lines` are texts, or { text, mark } for a line with a sign before it.
export function addHeading(title, lines) {
  document.title = title;
  const panel = element("section", "panel whole");
  panel.append(element("h1", "", title));
  for (const line of lines) {
    const paragraph = element("p");
    if (line.mark) paragraph.append(element("span", `mark ${line.mark}`));
    paragraph.append(element(line.mark ? "strong" : "span", "", line.text ?? line));
    panel.append(paragraph);
  }
  page.append(panel);
}

export const numeric = (text) => ({ text, className: "number" });
export const prose = (text) => ({ text, className: "wide" });

// The cells of `titles` and `rows` are as in fillRows.
export function addTable(title, titles, rows, className = "") {
  const table = element("table");
  const head = table.createTHead().insertRow();
  for (const cell of titles) head.append(element("th", cell.className, cell.text ?? cell));
  fillRows(table.createTBody(), rows.map((cells, key) => ({ key: String(key), cells })));
  const scroll = element("div", "scroll");
  scroll.append(table);
  const panel = element("section", `panel ${className}`);
  panel.append(element("h2", "", title), scroll);
  page.append(panel);
}

export function logAxis(values, show) {
  const known = values.filter((value) => value > 0);
  const first = Math.floor(Math.log10(known.reduce((a, b) => Math.min(a, b), known[0] ?? 1)));
  const last = Math.ceil(Math.log10(known.reduce((a, b) => Math.max(a, b), 1.01 * 10 ** first)));
  const ticks = Array.from({ length: last - first + 1 }, (_, i) => [10 ** (first + i), show(10 ** (first + i))]);
  return { low: 10 ** first, high: 10 ** last, isLog: true, ticks };
}

const valuesOf = (lines) => lines.flatMap(({ points }) => points.map(([, value]) => value ?? 0));
export const latencyAxis = (lines) => logAxis(valuesOf(lines), millis);

// `lines` and `spans` are as in Chart.draw. Those with a `name` are in the legend.
export function addChart(title, xAxis, yAxis, lines, spans = [], className = "") {
  const styles = new Map([...lines, ...spans].filter(({ name }) => name).map(({ name, style }) => [name, style]));
  const chart = new Chart(title, [...styles].map(([name, style]) => {
    const entry = element("span");
    entry.append(lineKey(style), element("span", "", name));
    return entry;
  }));
  if (className) chart.figure.classList.add(className);
  chart.describe(`${title}: ${[...styles.keys()].join(", ")}`);
  page.append(chart.figure);
  const draw = () => chart.draw(xAxis, yAxis, lines, spans);
  draw();
  addEventListener("resize", draw);
}

// Adds the charts of rate and latency over time. `marks` are { kind, from, to, what }, in seconds.
export function addTimeline(rates, latencies, marks) {
  const end = rates.reduce((last, { points }) => Math.max(last, points.at(-1)?.[0] ?? 0), 1);
  const step = roundUp(end / 10);
  const ticks = Array.from({ length: Math.floor(end / step) + 1 }, (_, i) => [i * step, `${count(i * step)} s`]);
  const time = { low: 0, high: end, ticks };
  const spans = marks.map(({ kind, from, to, what }) =>
    ({ name: kind, style: kind, from: Math.max(from, 0), to: Math.min(to, end), title: what }));
  const most = valuesOf(rates).reduce((a, b) => Math.max(a, b), 0);
  addChart("Rate over time, per second", time, axisFromZero(most, count), rates, spans, "whole");
  addChart("Commit latency over time", time, latencyAxis(latencies), latencies, spans, "whole");
  const faults = marks.filter(({ kind }) => kind === "fault");
  if (faults.length === 0) return;
  addTable("Faults", [numeric("From"), numeric("To"), "What"],
           faults.map(({ from, to, what }) => [numeric(`${from.toFixed(1)} s`), numeric(`${to.toFixed(1)} s`), prose(what)]),
           "whole");
}

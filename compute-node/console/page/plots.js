// The moving plots of the last five minutes, and the history that they are drawn from.
import { axisFromZero, Chart, lineKey } from "./chart.js";
import { count, element, millis, setText } from "./text.js";

const kSeconds = 300;
const kFields = ["at_ms", "leads", "commits", "reads", "commit_p50_ms", "commit_p99_ms", "lag_p50_ms", "lag_p99_ms"];

// What all nodes did, second by second.
export class History {
  #nodes = new Map();  // name -> Map of second -> sample

  add(node, samples) {
    if (!this.#nodes.has(node)) this.#nodes.set(node, new Map());
    const seconds = this.#nodes.get(node);
    for (const sample of samples) {
      const second = Math.floor(sample.at_ms / 1000);
      seconds.set(second, sample);
      // A second that fell between two ticks of the node's clock.
      if (!seconds.has(second - 1) && seconds.has(second - 2)) seconds.set(second - 1, sample);
    }
    const newest = Math.max(...seconds.keys(), 0);
    for (const second of seconds.keys()) {
      if (second < newest - 2 * kSeconds) seconds.delete(second);
    }
  }

  // As text for a link, with which the page takes its history to another node.
  pack() {
    const rowOf = (sample) => kFields.map((field) => (sample[field] === null ? "" : Number(Number(sample[field]).toFixed(2)))).join("_");
    return [...this.#nodes].map(([node, seconds]) => [node, ...[...seconds.values()].slice(-kSeconds).map(rowOf)].join("*")).join(" ");
  }

  // Anybody can write a link, so only finite numbers are taken from it.
  unpack(text) {
    const numberOf = (cell) => (cell && Number.isFinite(Number(cell)) ? Number(cell) : null);
    const sampleOf = (cells) => Object.fromEntries(kFields.map((field, i) => [field, numberOf(cells[i])]));
    for (const [node, ...rows] of text.split(" ").map((part) => part.split("*"))) {
      this.add(node, rows.slice(-kSeconds).map((row) => sampleOf(row.split("_"))));
    }
  }

  // Of one node; null: unknown.
  latest(node, second) {
    const seconds = this.#nodes.get(node);
    return seconds?.get(second) ?? seconds?.get(second - 1) ?? seconds?.get(second - 2) ?? null;
  }

  // [second, value] of the window that ends at `now`. `merge`: of the samples of all nodes; null: none.
  series(now, merge) {
    const points = [];
    for (let second = now - kSeconds; second <= now; ++second) {
      const samples = [];
      for (const seconds of this.#nodes.values()) {
        if (seconds.has(second)) samples.push(seconds.get(second));
      }
      points.push([second, samples.length > 0 ? merge(samples) : null]);
    }
    return points;
  }
}

const knownOf = (name, samples) => samples.map((sample) => sample[name]).filter((value) => value !== null);
// The total is unknown for a second of which only readers have told.
const sumOf = (name) => (samples) => {
  const known = samples.some(({ leads = true }) => leads) ? knownOf(name, samples) : [];
  return known.length > 0 ? known.reduce((sum, value) => sum + value) : null;
};
const mostOf = (name) => (samples) => {
  const known = knownOf(name, samples);
  return known.length > 0 ? Math.max(...known) : null;
};

const kPlots = [
  { title: "Commit latency", show: millis,
    lines: [["p50", mostOf("commit_p50_ms")], ["p99", mostOf("commit_p99_ms")]] },
  { title: "Commits a second", show: count, lines: [["", sumOf("commits")]] },
  { title: "Reads a second", show: count, lines: [["", sumOf("reads")]] },
  { title: "Reader lag", show: millis,
    lines: [["p50", mostOf("lag_p50_ms")], ["p99", mostOf("lag_p99_ms")]] },
];

const styleOf = (line) => (line === 0 ? "first" : "second");

function timeAxis(now, isNarrow) {
  const labelOf = (minutes) => (minutes === 0 ? "now" : minutes === 5 || (isNarrow && minutes % 2 === 1) ? "" : `−${minutes} min`);
  return { low: now - kSeconds, high: now, ticks: [5, 4, 3, 2, 1, 0].map((minutes) => [now - 60 * minutes, labelOf(minutes)]) };
}

class Plot {
  constructor({ title, show, lines }) {
    this.title = title;
    this.show = show;
    this.lines = lines;
    this.values = lines.map(() => element("span"));
    this.chart = new Chart(title, lines.map(([name], i) => {
      const entry = element("span");
      entry.append(...(name ? [lineKey(styleOf(i))] : []), this.values[i]);
      return entry;
    }));
  }

  draw(history, now) {
    const all = this.lines.map(([, merge]) => history.series(now, merge));
    const known = all.flat().map(([, value]) => value).filter((value) => value !== null);
    const most = Math.max(0, ...known);
    this.chart.draw(timeAxis(now, this.chart.drawing.clientWidth < 300), axisFromZero(most, this.show),
                    all.map((points, i) => ({ style: styleOf(i), points })));
    this.tell(all, known.length > 0 ? this.show(most) : "unknown");
  }

  // The newest values beside the title, and all of it in words.
  tell(all, highest) {
    const words = this.lines.map(([name], i) => {
      const [, value] = all[i].findLast(([, known], at) => known !== null && at > kSeconds - 5) ?? [0, null];
      const text = `${name} ${value === null ? "–" : this.show(value)}`.trim();
      setText(this.values[i], text);
      return text;
    });
    this.chart.describe(`${this.title} now: ${words.join(", ")}. Highest of the last five minutes: ${highest}.`);
  }
}

export function makePlots(place) {
  const plots = kPlots.map((kind) => new Plot(kind));
  place.replaceChildren(...plots.map((plot) => plot.chart.figure));
  return { draw: (history, now) => plots.forEach((plot) => plot.draw(history, now)) };
}

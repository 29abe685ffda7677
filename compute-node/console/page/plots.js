// The moving plots of the last five minutes, and the history that they are drawn from.
import { count, element, millis, setText } from "./text.js";

const kSeconds = 300;
const kLeft = 48;  // pixels for the labels
const kBottom = 16;
const kTop = 6;

const svg = (tag, attributes = {}) => {
  const made = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  return made;
};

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

const sumOf = (name) => (samples) => samples.reduce((sum, sample) => sum + sample[name], 0);
const mostOf = (name) => (samples) => {
  const known = samples.map((sample) => sample[name]).filter((value) => value !== null);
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

// 1, 2 or 5 times a power of ten, not below `value`.
function roundUp(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return [1, 2, 5, 10].find((step) => step * power >= value * 0.9999) * power;
}

class Plot {
  constructor({ title, show, lines }) {
    this.title = title;
    this.show = show;
    this.lines = lines;
    this.figure = element("figure", "panel");
    const caption = element("figcaption");
    caption.append(element("strong", "", title));
    const values = element("span");
    this.values = lines.map(([name], i) => {
      const value = element("span");
      if (name) {
        const key = svg("svg", { viewBox: "0 0 20 10", "aria-hidden": "true" });
        key.append(svg("path", { d: "M1 5H19", class: `line ${i === 0 ? "first" : "second"}` }));
        value.append(key);
      }
      const text = element("span");
      value.append(text);
      values.append(value);
      return text;
    });
    caption.append(values);
    this.drawing = svg("svg", { role: "img" });
    this.grid = svg("g");
    this.paths = lines.map((_, i) => svg("path", { class: `line ${i === 0 ? "first" : "second"}` }));
    this.drawing.append(this.grid, ...this.paths);
    this.figure.append(caption, this.drawing);
  }

  draw(history, now) {
    const { clientWidth: width, clientHeight: height } = this.drawing;
    if (width === 0) return;
    const all = this.lines.map(([, merge]) => history.series(now, merge));
    const most = Math.max(0, ...all.flat().map(([, value]) => value ?? 0));
    const top = roundUp(Math.max(most, 1));
    const x = (second) => kLeft + ((second - now + kSeconds) / kSeconds) * (width - kLeft - 2);
    const y = (value) => kTop + (1 - value / top) * (height - kTop - kBottom);
    this.drawAxes(x, y, top, now, width, height);
    all.forEach((points, i) => {
      let path = "";
      let isOn = false;
      for (const [second, value] of points) {
        if (value !== null) path += `${isOn ? "L" : "M"}${x(second).toFixed(1)} ${y(value).toFixed(1)}`;
        if (value !== null && !isOn) path += "h0.01";  // a lone point shows, too
        isOn = value !== null;
      }
      this.paths[i].setAttribute("d", path);
    });
    this.tell(all, most);
  }

  drawAxes(x, y, top, now, width, height) {
    const key = `${top} ${width} ${height}`;
    if (this.axes === key) return;
    this.axes = key;
    const parts = [0, top / 2, top].flatMap((value) => {
      const label = svg("text", { x: kLeft - 6, y: y(value) + 4, "text-anchor": "end" });
      label.textContent = this.show(value);
      return [svg("path", { class: "grid", d: `M${kLeft} ${y(value)}H${width}` }), label];
    });
    for (const minutes of [5, 4, 3, 2, 1, 0]) {
      const at = x(now - 60 * minutes);
      parts.push(svg("path", { class: "grid", d: `M${at} ${kTop}V${height - kBottom}` }));
      if (minutes === 5 || (width < 300 && minutes % 2 === 1)) continue;
      const anchor = minutes === 0 ? "end" : "middle";
      const label = svg("text", { x: at, y: height - 3, "text-anchor": anchor });
      label.textContent = minutes === 0 ? "now" : `−${minutes} min`;
      parts.push(label);
    }
    this.grid.replaceChildren(...parts);
  }

  // The newest values beside the title, and all of it in words.
  tell(all, most) {
    const words = this.lines.map(([name], i) => {
      const [, value] = all[i].findLast(([, known], at) => known !== null && at > kSeconds - 5) ?? [0, null];
      const text = `${name} ${value === null ? "–" : this.show(value)}`.trim();
      setText(this.values[i], text);
      return text;
    });
    const label = `${this.title} now: ${words.join(", ")}. Highest of the last five minutes: ${this.show(most)}.`;
    if (this.drawing.getAttribute("aria-label") !== label) this.drawing.setAttribute("aria-label", label);
  }
}

export function makePlots(place) {
  const plots = kPlots.map((kind) => new Plot(kind));
  place.replaceChildren(...plots.map((plot) => plot.figure));
  return { draw: (history, now) => plots.forEach((plot) => plot.draw(history, now)) };
}

// A chart of lines, for the console and for the reports of the command (status/report).
import { element } from "./text.js";

const kLeft = 56;  // pixels for the labels
const kBottom = 16;
const kTop = 6;

function svg(tag, attributes = {}, text = "") {
  const made = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  made.textContent = text;
  return made;
}

// 1, 2 or 5 times a power of ten, not below `value`.
export function roundUp(value) {
  const power = 10 ** Math.floor(Math.log10(value));
  return [1, 2, 5, 10].find((step) => step * power >= value * 0.9999) * power;
}

// An axis is { low, high, isLog, ticks: [[value, label]] }.
export function axisFromZero(most, show) {
  const high = roundUp(Math.max(most, 1));
  return { low: 0, high, ticks: [0, high / 2, high].map((value) => [value, show(value)]) };
}

function scale({ low, high, isLog }, from, to) {
  const warp = isLog ? Math.log : (value) => value;
  return (value) => from + ((warp(value) - warp(low)) / (warp(high) - warp(low))) * (to - from);
}

// A null value interrupts the line.
function pathOf(points, x, y) {
  let path = "";
  let isOn = false;
  for (const [at, value] of points) {
    if (value !== null) path += `${isOn ? "L" : "M"}${x(at).toFixed(1)} ${y(value).toFixed(1)}`;
    if (value !== null && !isOn) path += "h0.01";  // a lone point shows, too
    isOn = value !== null;
  }
  return path;
}

// The sample of a line's style that stands before its name.
export function lineKey(style) {
  const key = svg("svg", { viewBox: "0 0 20 10", "aria-hidden": "true" });
  key.append(svg("path", { d: "M1 5H19", class: `line ${style}` }));
  return key;
}

export class Chart {
  constructor(title, legend) {
    this.figure = element("figure", "panel");
    const caption = element("figcaption");
    const entries = element("span");
    entries.append(...legend);
    caption.append(element("strong", "", title), entries);
    this.drawing = svg("svg", { role: "img" });
    this.figure.append(caption, this.drawing);
  }

  // `lines` are { style, points: [[x, y]] }. `spans` are { style, from, to, title } along the x axis.
  draw(xAxis, yAxis, lines, spans = []) {
    const { clientWidth: width, clientHeight: height } = this.drawing;
    if (width === 0) return;
    const bottom = height - kBottom;
    const x = scale(xAxis, kLeft, width - 2);
    const y = scale(yAxis, bottom, kTop);
    const parts = [];
    for (const { style, from, to, title } of spans) {
      const box = { x: x(from), y: kTop, width: Math.max(x(to) - x(from), 2), height: bottom - kTop };
      parts.push(svg("rect", { ...box, class: `span ${style}` }));
      parts.at(-1).append(svg("title", {}, title));
    }
    for (const [value, label] of yAxis.ticks) {
      parts.push(svg("path", { class: "grid", d: `M${kLeft} ${y(value)}H${width}` }),
                 svg("text", { x: kLeft - 6, y: y(value) + 4, "text-anchor": "end" }, label));
    }
    for (const [value, label] of xAxis.ticks) {
      const anchor = x(value) > width - 20 ? "end" : "middle";
      parts.push(svg("path", { class: "grid", d: `M${x(value)} ${kTop}V${bottom}` }),
                 svg("text", { x: x(value), y: height - 3, "text-anchor": anchor }, label));
    }
    for (const { style, points } of lines) parts.push(svg("path", { class: `line ${style}`, d: pathOf(points, x, y) }));
    this.drawing.replaceChildren(...parts);
  }

  describe(words) {
    if (this.drawing.getAttribute("aria-label") !== words) this.drawing.setAttribute("aria-label", words);
  }
}

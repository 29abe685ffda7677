// Elements, rows and numbers. What comes from the cluster is always put in as text, never as markup.

// Shows control characters and bidirectional overrides as escapes, as `sextant cluster status` does.
function printable(text) {
  return text.replace(/[\x00-\x08\x0b-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069]/g, (control) => {
    const hex = control.charCodeAt(0).toString(16);
    return control === "\r" ? "\\r" : control < " " ? `\\x${hex.padStart(2, "0")}` : `\\u${hex.padStart(4, "0")}`;
  });
}

export function element(tag, className = "", text = "") {
  const made = document.createElement(tag);
  if (className) made.className = className;
  if (text) made.textContent = printable(text);
  return made;
}

export function setText(node, text) {
  const shown = printable(text);
  if (node.textContent !== shown) node.textContent = shown;
}

// Whatever is shown of a state: a shape beside its word. `mark`: ok, warn, bad, busy, none.
export function setMark(node, mark) {
  const className = `mark ${mark}`;
  if (node.className !== className) node.className = className;
}

function setCell(cell, value) {
  if (value instanceof Node) {
    if (cell.firstChild !== value) cell.replaceChildren(value);
    return;
  }
  const { text, mark = "", title = "", className = "" } =
    typeof value === "object" ? value : { text: value };
  if (mark) {
    if (cell.children.length !== 2) cell.replaceChildren(element("span", "mark"), element("span"));
    setMark(cell.firstChild, mark);
    setText(cell.lastChild, text);
  } else {
    setText(cell, String(text));
  }
  if (cell.className !== className) cell.className = className;
  if (cell.title !== printable(title)) cell.title = printable(title);
}

// Makes `body` have these rows: { key, cells }. A row of a key stays the same element, and so does what
// somebody has selected or focused in it. A cell: text, { text, mark, title, className } or an element.
export function fillRows(body, rows) {
  const old = new Map([...body.children].map((row) => [row.dataset.key, row]));
  const kept = new Set();
  rows.forEach(({ key, cells }, i) => {
    let row = old.get(key);
    old.delete(key);
    if (!row) {
      row = element("tr");
      row.dataset.key = key;
      cells.forEach(() => row.append(element("td")));
    }
    kept.add(row);
    cells.forEach((cell, column) => setCell(row.children[column], cell));
    if (body.children[i] !== row) body.insertBefore(row, body.children[i] ?? null);
  });
  [...body.children].filter((row) => !kept.has(row)).forEach((row) => row.remove());
}

// Three digits: 0.12, 4.56, 78.9, 1234.
export function digits(value) {
  if (value === 0) return "0";
  const places = value < 1 ? 2 : value < 10 ? 2 : value < 100 ? 1 : 0;
  return String(Number(value.toFixed(places)));
}

export function millis(value) {
  if (value === null || value === undefined) return "–";
  return value < 1000 ? `${digits(value)} ms` : `${digits(value / 1000)} s`;
}

export function count(value) {
  if (value < 10000) return digits(value);
  return value < 1e6 ? `${digits(value / 1e3)}k` : `${digits(value / 1e6)}M`;
}

export function bytes(value) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  let unit = 0;
  for (; value >= 1024 && unit + 1 < units.length; ++unit) value /= 1024;
  return `${digits(value)} ${units[unit]}`;
}

export function duration(seconds) {
  if (seconds < 120) return plural(Math.max(seconds, 1), "second");
  return seconds < 7200 ? plural(Math.round(seconds / 60), "minute") : plural(Math.round(seconds / 3600), "hour");
}

export function clock(unixMillis) {
  return new Date(unixMillis).toLocaleTimeString("en-GB");
}

export function plural(number, one, many = `${one}s`) {
  return `${number} ${number === 1 ? one : many}`;
}

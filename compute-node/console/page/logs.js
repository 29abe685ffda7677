// The record logs, if the volume is raw.
import { bytes, fillRows, plural, setText } from "./text.js";

const kShownCursors = 5;  // of each log

// Those that are furthest behind come first.
function cursorsCell(cursors) {
  const sorted = [...cursors].sort((a, b) => b.behind - a.behind);
  const parts = sorted.slice(0, kShownCursors).map(({ name, behind, trimmed }) => {
    if (behind === 0) return `${name} at the end`;
    return `${name} ${plural(behind, "record")} behind${trimmed > 0 ? ` (${trimmed} trimmed)` : ""}`;
  });
  if (sorted.length > kShownCursors) parts.push(`${sorted.length - kShownCursors} more`);
  return { text: parts.join(", ") || "–", mark: sorted[0]?.trimmed > 0 ? "bad" : "" };
}

function summary({ trouble, log_count: total, logs }) {
  if (trouble) return `unknown: ${trouble}`;
  return plural(total, "log") + (total > logs.length ? `, ${total - logs.length} not shown` : "");
}

export function showLogs(panel, raw) {
  panel.hidden = !raw;
  if (!raw) return;
  setText(panel.querySelector("small"), summary(raw));
  const number = (text) => ({ text, className: "number" });
  const rows = raw.logs.map((log) => ({
    key: log.name,
    cells: [log.name, number(log.start), number(log.end), number(bytes(log.bytes)), cursorsCell(log.cursors)],
  }));
  fillRows(panel.querySelector("tbody"), rows);
}

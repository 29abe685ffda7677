// The shards of the database, if it has several.
import { fillRows, plural } from "./text.js";

const kMarks = { open: "ok", degraded: "warn" };

export function showShards(panel, shards) {
  panel.hidden = shards.length === 0;
  const rows = shards.map(({ database, state, writer, commits, http }) => ({
    key: database,
    cells: [
      database,
      { text: state, mark: kMarks[state] ?? "bad" },
      writer ?? "–",
      { text: commits ?? "–", className: "number" },
      { text: http ? `${location.protocol}//${http}/console` : "", className: "quiet" },
    ],
  }));
  fillRows(panel.querySelector("tbody"), rows);
}

// The verdict on the node's own shard, unless another shard is worse off.
export function judgeShards(own, shards) {
  const names = (some) => some.map(({ database }) => database).join(", ");
  const leaderless = shards.filter(({ writer }) => writer === null);
  if (own.mark !== "bad" && leaderless.length > 0) {
    return { mark: "bad", title: "No writer", text: `${plural(leaderless.length, "shard has", "shards have")} none: ${names(leaderless)}` };
  }
  const degraded = shards.filter(({ state }) => state === "degraded");
  if (own.mark === "ok" && degraded.length > 0) {
    return { mark: "warn", title: "Weakened", text: `commits go on; a copy is down or behind in ${names(degraded)}` };
  }
  return own;
}

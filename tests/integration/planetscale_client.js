// What PlanetScale's client puts into statements and makes of answers, against a node: run by
// examples_test in the folder of examples/planetscale, where the client is installed.
//
//   node planetscale_client.js http://HOST:PORT
import assert from "node:assert/strict";
import { connect } from "@planetscale/database";

const db = connect({ url: process.argv[2] });
await db.refresh();
await db.execute("DROP TABLE IF EXISTS kinds");
await db.execute("CREATE TABLE kinds(id INT AUTO_INCREMENT PRIMARY KEY, big BIGINT, real DOUBLE, text TEXT, bytes BLOB, at DATETIME, doc JSON, yes BOOLEAN)");

// The same numbers at each run.
let state = 24;
const below = (bound) => {
  state = (state * 48271) % 2147483647;
  return state % bound;
};
const parts = ["\\", "'", '"', "\0", "`", "--", " ", "#", "/*", "*/", "\n", "%", "_", ";", "?", ":id", "é", "𝄞", "a", "0", "$b", "@c", "[", "]", "\x1a", "\r", "\b", "\t", "x'", "/*!", "\\'", "//"];
for (let id = 0; id < 300; ++id) {
  const text = Array.from({ length: below(9) }, () => parts[below(parts.length)]).join("");
  const bytes = Uint8Array.from({ length: below(9) }, () => below(256));
  const row = { id, big: 2n ** 63n - 1n, real: id / 7, text, bytes, at: "2026-12-20 08:00:00", doc: JSON.stringify({ text }), yes: true };
  await db.execute("INSERT INTO kinds VALUES (:id, :big, :real, :text, :bytes, :at, :doc, :yes)", row);
  const result = await db.execute("SELECT * FROM kinds WHERE id = ? AND text = ?", [id, text]);
  assert.deepEqual(result.rows, [{ ...row, big: "9223372036854775807", doc: { text }, yes: 1 }]);
}

// Together, as programs await them; an error takes all of it back, and is what the program sees.
const count = async () => (await db.execute("SELECT count(*) FROM kinds", null, { as: "array" })).rows[0][0];
await db.transaction((tx) => Promise.all([1, 2, 3].map((id) => tx.execute("DELETE FROM kinds WHERE id = ?", [id]))));
assert.equal(await count(), "297");
const failed = db.transaction((tx) => Promise.all([1, 5].map((id) => tx.execute("INSERT INTO kinds(id) VALUES (?)", [id]))));
await assert.rejects(failed, /UNIQUE constraint failed: kinds.id \(errno 1062\) \(sqlstate 23000\)/);
assert.equal(await count(), "297");
const inserted = await db.execute("INSERT INTO kinds(id) VALUES (1000), (1001)");
assert.equal(inserted.rowsAffected, 2);
assert.equal(inserted.insertId, "1001"); // as in MySQL, the last of the given ids
console.log("as typed");

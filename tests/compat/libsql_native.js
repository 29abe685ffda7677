// Uses a database without users through npm's libsql, which is libSQL's Rust client: node libsql_native.js URL
import assert from "node:assert/strict";
import Database from "libsql";

const ROWS = 5000;
const db = new Database(process.argv[2]);
const count = (table) => db.prepare(`SELECT count(*) AS n FROM ${table}`).get().n;
const numbers = (limit) => `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ${limit})
                            SELECT i, hex(zeroblob(1000)) AS filler FROM n`;
db.exec("DROP TABLE IF EXISTS notes; CREATE TABLE notes(a)");

// It sends its next request as soon as it has a row.
for (let i = 0; i < 100; ++i) assert.equal(db.prepare("SELECT ? AS i").get([i]).i, i);

// get() drops the rest of the answer, even if that has no end.
db.transaction(() => {
  for (const limit of [ROWS / 10, ROWS, -1]) {
    db.prepare("INSERT INTO notes VALUES(?)").run([limit]);
    assert.equal(db.prepare(numbers(limit)).get().i, 1);
  }
})();
assert.equal(count("notes"), 3);

// iterate() keeps it for later.
let seen = 0;
for (const row of db.prepare(numbers(ROWS)).iterate()) {
  assert.equal(row.i, ++seen);
  if (seen % 1000 === 1) db.prepare("INSERT INTO notes VALUES(?)").run([seen]);
}
assert.equal(seen, ROWS);
assert.equal(count("notes"), 8);

assert.equal(db.prepare(`INSERT INTO notes SELECT i FROM (${numbers(ROWS)}) RETURNING a, zeroblob(1000)`).get().a, 1);
assert.equal(count("notes"), 8 + ROWS);

// JSON has no infinity, so the reference advises text.
assert.equal(db.prepare("SELECT CAST(1e999 AS TEXT) AS x").get().x, "Inf");
db.close();

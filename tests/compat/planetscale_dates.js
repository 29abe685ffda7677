// Stores dates through npm's @planetscale/database, as docs/reference/http.md advises: node planetscale_dates.js URL
import assert from "node:assert/strict";
import { connect } from "@planetscale/database";

const db = connect({ url: process.argv[2] });
const date = new Date("2026-01-31T11:00:00Z");
await db.execute("CREATE TABLE event(raw DATETIME, formatted DATETIME)");
await db.transaction((transaction) =>
  transaction.execute("INSERT INTO event VALUES(?, ?)", [date, date.toISOString().slice(0, 19).replace("T", " ")]),
);
assert.equal((await db.execute("SELECT raw FROM event")).rows[0].raw, "2026-01-31T11:00:00.000");
for (const time of ["datetime(raw)", "formatted"]) {
  const found = await db.execute(`SELECT 1 FROM event WHERE ${time} BETWEEN '2026-01-31' AND '2026-01-31 12:00:00'`);
  assert.equal(found.rows.length, 1, time);
}

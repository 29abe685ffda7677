// Uses a database through npm's @libsql/client: node libsql_client.js URL
import assert from "node:assert/strict";
import { createClient } from "@libsql/client";

const client = createClient({ url: process.argv[2] });
await client.batch(["DROP TABLE IF EXISTS notes", "CREATE TABLE notes(text TEXT)"], "write");
for (const end of ["commit", "rollback"]) {
  const transaction = await client.transaction("write");
  await transaction.execute({ sql: "INSERT INTO notes VALUES(?)", args: [end] });
  assert.equal((await transaction.execute("SELECT text FROM notes ORDER BY rowid DESC")).rows[0].text, end);
  await transaction[end]();
}
const { rows } = await client.execute("SELECT text FROM notes");
assert.deepEqual(rows.map((row) => row.text), ["commit"]);
client.close();

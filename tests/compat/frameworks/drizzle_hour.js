// The first hour with Drizzle and drizzle-kit: by mysql2 for a mysql:// address, otherwise by libSQL's client.
// It writes migrations into the current folder.
const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const fs = require("node:fs");
const path = require("node:path");
const { after, test } = require("node:test");
const { and, count, desc, eq, gt, inArray, like, sql, sum } = require("drizzle-orm");
const hour = require("./hour.js");

const { eight, failover, pick, together, url } = hour;
const isMysql = url.startsWith("mysql:");
const schema = path.join(__dirname, isMysql ? "drizzle_mysql_schema.js" : "drizzle_libsql_schema.js");
const { customers, orders } = require(schema);
const db = require(isMysql ? "drizzle-orm/mysql2" : "drizzle-orm/libsql").drizzle(url);
const values = Object.fromEntries(Object.entries(hour.values).filter(([name]) => name in customers));
const ann = eq(customers.email, values.email);

fs.writeFileSync("drizzle.config.json", JSON.stringify({ dialect: isMysql ? "mysql" : "turso", schema, out: "drizzle", dbCredentials: { url } }));
const kit = (command, env) => execFileSync(process.execPath, [path.join(path.dirname(require.resolve("drizzle-kit")), "bin.cjs"), command],
  { encoding: "utf8", env: { ...process.env, ...env } });
const fails = (query, pattern) => assert.rejects(query, (error) => pattern.test(error.cause.message));

after(() => isMysql ? db.$client.end() : db.$client.close());

test("first migration", async () => {
  kit("generate", { FIRST_SCHEMA: "1" });
  kit("migrate");
  await db.insert(orders).values({ number: 0 });
  await db.delete(orders);
  const run = (query) => isMysql ? db.execute(query) : db.run(query);
  await run(sql`insert into customers (id, email, balance) values (1, 'old', '1.50')`);
  await db.insert(orders).values({ customerId: 1, number: 1, price: "2.25" });
});

test("second migration keeps rows", async () => {
  kit("generate");
  kit("migrate");
  const [row] = await db.select().from(customers).innerJoin(orders, eq(orders.customerId, customers.id));
  assert.deepEqual([row.customers.balance, row.customers.comment, row.orders.price], ["1.50", null, "2.25"]);
});

test("all types", async () => {
  const insert = db.insert(customers).values(values);
  const [{ id }] = await (isMysql ? insert.$returningId() : insert.returning());
  const comparable = Object.keys(values).filter((name) => name != "prefs").map((name) => eq(customers[name], values[name]));
  const [row] = await db.select().from(customers).where(and(eq(customers.id, id), ...comparable));
  // MariaDB's JSON is a text.
  assert.deepEqual({ ...pick(row, values), prefs: typeof row.prefs == "string" ? JSON.parse(row.prefs) : row.prefs }, values);
});

test("failover", failover);

test("queries", async () => {
  const [{ id }] = await db.select().from(customers).where(like(customers.email, "ANN%"));
  await db.insert(orders).values([1, 2].map((number) => ({ customerId: id, number, price: `${number / 4}` })));
  assert.deepEqual(await db.select({ sum: sum(orders.price) }).from(orders).groupBy(orders.customerId).having(gt(count(), 1)),
    [{ sum: "0.75" }]);
  const page = db.select({ email: customers.email }).from(customers).orderBy(desc(customers.id)).limit(5).offset(sql.placeholder("skip"));
  assert.deepEqual(await page.prepare().execute({ skip: 1 }), [{ email: "old" }]);
  const owners = db.select({ id: orders.customerId }).from(orders);
  assert.equal(await db.$count(customers, inArray(customers.id, owners)), 2);
  assert.equal((await db.select({ id: customers.id }).from(customers).union(owners)).length, 2);
});

test("writes", async () => {
  await db.insert(customers).values(eight);
  const insert = db.insert(customers).values({ email: "old" });
  const set = { visits: 3 };
  await (isMysql ? insert.onDuplicateKeyUpdate({ set }) : insert.onConflictDoUpdate({ target: customers.email, set }));
  await db.delete(customers).where(eq(customers.visits, 3));
  assert.deepEqual([await db.$count(customers), await db.$count(orders)], [9, 2]);
});

test("constraints", async () => {
  await fails(db.insert(customers).values({ email: values.email }), /Duplicate entry|UNIQUE/);
  await fails(db.insert(customers).values({ email: sql`null` }), /cannot be null|NOT NULL/);
  await fails(db.insert(orders).values({ customerId: 999999 }), /foreign key/i);
});

test("savepoint", async () => {
  await db.transaction(async (outer) => {
    await outer.insert(customers).values({ email: "kept" });
    await assert.rejects(outer.transaction(async (inner) => {
      for (const email of ["undone", "kept"]) await inner.insert(customers).values({ email });
    }));
  });
  assert.deepEqual(await db.select({ email: customers.email }).from(customers).where(inArray(customers.email, ["kept", "undone"])),
    [{ email: "kept" }]);
});

// SQLite's dialect has no FOR UPDATE, so there a conflict is retried, as docs/guides/transactions.md says.
const onHotRow = (work) => db.transaction(work).catch((error) => {
  if ((error.cause ?? error).code !== "SQLITE_BUSY_SNAPSHOT") throw error;
  return onHotRow(work);
});

test("pool", async () => {
  await together((own) => db.transaction(async (t) => {
    const [{ id, balance }] = await t.select().from(customers).where(eq(customers.email, own.email));
    await t.update(customers).set({ balance: (+balance + 0.1).toFixed(2) }).where(eq(customers.id, id));
  }));
  await together(() => onHotRow(async (t) => {
    const read = t.select().from(customers).where(ann);
    const [{ visits }] = await (isMysql ? read.for("update") : read);
    await t.update(customers).set({ visits: visits + 1 }).where(ann);
  }));
  assert.equal(await db.$count(customers, eq(customers.balance, "0.30")), 8);
  assert.equal((await db.select().from(customers).where(ann))[0].visits, 7 + 24);
});

test("push finds nothing to change", () => assert.match(kit("push"), /No changes detected/));

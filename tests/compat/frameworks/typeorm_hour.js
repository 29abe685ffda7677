// The first hour with TypeORM. Each migration is what `migration:generate` proposes.
const assert = require("node:assert/strict");
const { after, test } = require("node:test");
const { Between, DataSource, EntitySchema, ILike, In } = require("typeorm");
const { eight, failover, pick, together, url, values } = require("./hour.js");

function source(first) {
  const id = { type: "int", primary: true, generated: true };
  const optional = (type, more) => ({ type, nullable: true, ...more });
  const customer = new EntitySchema({
    name: "customer",
    columns: {
      id,
      email: { type: "varchar", length: 120, unique: !first, nullable: first },
      balance: { type: "decimal", precision: first ? 8 : 12, scale: 2, default: 0 },
      active: { type: Boolean, default: first },
      visits: optional("int", { comment: "how often" }), ratio: optional("double"), born: optional("date"),
      wakes: optional("time"), seen: optional("datetime"), prefs: optional("json"), photo: optional("blob"),
      plan: optional("enum", { enum: first ? ["free"] : ["free", "paid"] }),
      created: { type: "datetime", createDate: true }, updated: { type: "datetime", updateDate: true },
      ...(first ? { fax: optional("varchar") } : { comment: optional("text") }),
    },
    indices: [{ columns: [first ? "born" : "seen"] }],
    relations: { orders: { type: "one-to-many", target: "order", inverseSide: "customer", cascade: true } },
  });
  const order = new EntitySchema({
    name: "order",
    columns: { id, number: { type: "int", unsigned: true }, price: { type: "decimal", precision: 10, scale: 2 } },
    uniques: first ? [] : [{ columns: ["number", "customer"] }],
    relations: { customer: { type: "many-to-one", target: "customer", onDelete: first ? "RESTRICT" : "CASCADE" } },
  });
  return new DataSource({ type: "mysql", url, entities: [customer, order] });
}

const proposals = async (db) => (await db.driver.createSchemaBuilder().log()).upQueries.map(({ query }) => query);

async function migrate(db, name) {
  await db.initialize();
  const queries = await proposals(db);
  db.migrations.push({ name, up: async (runner) => { for (const query of queries) await runner.query(query); } });
  assert.equal((await db.runMigrations()).length, 1);
}

const db = source(false);
const customers = db.getRepository("customer");
const orders = db.getRepository("order");
const ann = { email: "ann@example.test" };

after(() => db.destroy());

test("first migration", async (t) => {
  const first = source(true);
  t.after(() => first.destroy());
  await migrate(first, "Create1767225600000");
  await first.manager.save("customer", { email: "old", balance: 1.5, orders: [{ number: 1, price: 2 }] });
});

test("second migration keeps rows", async () => {
  await migrate(db, "Alter1767312000000");
  const [old] = await customers.find({ relations: { orders: true } });
  assert.deepEqual([old.email, old.balance, old.active, old.orders[0].price], ["old", "1.50", true, "2.00"]);
});

test("all types", async () => {
  const { id, created } = await customers.save({ ...values, orders: [1, 2].map((number) => ({ number, price: number / 10 })) });
  assert.ok(created instanceof Date);
  const { prefs, ...comparable } = values;
  assert.deepEqual(pick(await customers.findOneByOrFail({ id, ...comparable }), values), values);
});

test("failover", failover);

test("queries", async () => {
  assert.equal(await orders.sum("price", { number: In([1, 2]), price: Between(0, 1) }), 0.3);
  const [page, count] = await customers.findAndCount({ relations: { orders: true }, order: { id: "ASC" }, skip: 1, take: 5 });
  assert.deepEqual([count, page[0].orders.length], [2, 2]);
  assert.ok(await customers.existsBy({ email: ILike("ANN%"), orders: { number: 2 } }));
  assert.deepEqual(await orders.createQueryBuilder("o").select("SUM(o.price)", "sum").groupBy("o.customerId")
    .having("COUNT(*) > :n", { n: 1 }).getRawMany(), [{ sum: "0.30" }]);
});

test("writes", async () => {
  assert.equal((await customers.decrement(ann, "balance", 19.8)).affected, 1);
  assert.ok(await customers.existsBy({ balance: "0.10" }));
  const { identifiers } = await customers.insert(structuredClone(eight));
  assert.equal((await customers.findOneBy(identifiers[7])).email, "c7");
  await customers.upsert({ email: "old", visits: 3 }, ["email"]);
  await customers.remove(await customers.findOneByOrFail({ visits: 3 }));
  assert.equal(await orders.count(), 2);
});

test("constraints", async () => {
  await assert.rejects(customers.insert({ email: "ANN@example.test" }), { code: "ER_DUP_ENTRY" });
  await assert.rejects(orders.insert({ customer: { id: 999999 }, number: 1, price: 1 }), { code: "ER_NO_REFERENCED_ROW_2" });
  await assert.rejects(customers.insert({ email: "x".repeat(121) }), { code: "ER_DATA_TOO_LONG" });
});

test("savepoint", async () => {
  await db.transaction(async (outer) => {
    await outer.insert("customer", { email: "kept" });
    await assert.rejects(outer.transaction(async (inner) => {
      for (const email of ["undone", "kept"]) await inner.insert("customer", { email });
    }));
  });
  assert.deepEqual((await customers.findBy({ email: In(["kept", "undone"]) })).map((row) => row.email), ["kept"]);
});

test("pool", async () => {
  await together((own) => db.transaction(async (manager) => {
    const row = await manager.findOneBy("customer", own);
    await manager.save("customer", { id: row.id, balance: +row.balance + 0.1 });
  }));
  await together(() => db.transaction(async (manager) => {
    const row = await manager.findOne("customer", { where: ann, lock: { mode: "pessimistic_write" } });
    await manager.update("customer", row.id, { visits: row.visits + 1 });
  }));
  assert.equal(await customers.countBy({ balance: "0.30" }), 8);
  assert.equal((await customers.findOneBy(ann)).visits, 7 + 24);
});

test("introspection finds nothing to change", async () => {
  assert.deepEqual(await proposals(db), []);
  assert.equal(await db.showMigrations(), false);
});

test("schema:drop and schema:sync", async () => {
  await db.synchronize(true);
  assert.equal(await customers.count(), 0);
});

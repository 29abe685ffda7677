// The first hour with Knex.
const assert = require("node:assert/strict");
const { after, test } = require("node:test");
const { eight, failover, pick, together, url, values } = require("./hour.js");

const db = require("knex")({ client: "mysql2", connection: url });
const ann = (from = db) => from("customers").where({ email: "ann@example.test" });
const count = async (query) => (await query.count({ n: "*" }))[0].n;

const migrations = {
  create: {
    up: (db) => db.schema.createTable("customers", (t) => {
      t.increments();
      t.string("email", 30);
      t.decimal("balance", 8, 2).notNullable().defaultTo(0);
      t.boolean("active").defaultTo(true);
      t.smallint("calls").comment("how often");
      t.double("ratio");
      t.date("born").index();
      t.time("wakes");
      t.datetime("seen");
      t.json("prefs");
      t.binary("photo");
      t.enu("plan", ["free", "paid"]);
      t.string("fax");
      t.timestamps(true, true);
    }).createTable("purchases", (t) => {
      t.bigIncrements();
      t.integer("customer_id").unsigned().references("customers.id");
      t.integer("number");
      t.decimal("price", 10, 2).checkPositive();
    }),
    down: (db) => db.schema.dropTable("purchases").dropTable("customers"),
  },
  modify: {
    up: (db) => db.schema.alterTable("customers", (t) => {
      t.string("email", 120).notNullable().unique().alter();
      t.renameColumn("calls", "visits");
      t.text("comment").after("email");
      t.dropColumn("fax");
      t.dropIndex("born");
    }).alterTable("purchases", (t) => t.dropForeign("customer_id")).alterTable("purchases", (t) => {
      t.foreign("customer_id").references("customers.id").onDelete("CASCADE");
      t.unique(["number", "customer_id"]);
      t.dropNullable("number");
    }).renameTable("purchases", "orders"),
    down: (db) => db.schema.renameTable("orders", "purchases"),
  },
};
const source = {
  migrationSource: {
    getMigrations: async () => Object.keys(migrations),
    getMigrationName: (name) => name,
    getMigration: async (name) => migrations[name],
  },
};

after(() => db.destroy());

test("first migration", async () => {
  await db.migrate.up(source);
  const [id] = await db("customers").insert({ email: "old", balance: 1.5 });
  await db("purchases").insert({ customer_id: id, number: 1, price: 2 });
});

test("second migration keeps rows", async () => {
  await db.migrate.latest(source);
  assert.deepEqual(await db("customers").join("orders", "customers.id", "customer_id").select("balance", "visits", "price"),
    [{ balance: "1.50", visits: null, price: "2.00" }]);
});

test("all types", async () => {
  const [id] = await db("customers").insert({ ...values, prefs: JSON.stringify(values.prefs) });
  const { prefs, ...comparable } = values;
  assert.deepEqual(pick(await db("customers").where({ id, ...comparable }).first(), values),
    { ...values, active: 0, born: new Date(1990, 0, 2) });
});

test("failover", failover);

test("queries", async () => {
  const { id } = await ann().first();
  await db("orders").insert([1, 2].map((number) => ({ customer_id: id, number, price: number / 10 })));
  assert.deepEqual(await db("orders").sum({ sum: "price" }).groupBy("customer_id").having(db.raw("count(*)"), ">", "1"),
    [{ sum: "0.30" }]);
  assert.deepEqual(await db("customers").orderBy("id").offset(1).pluck("id"), [id]);
  assert.deepEqual(await db("customers").orderBy("born", "asc", "last").limit(1).pluck("id"), [id]);
  assert.equal(await count(ann().whereILike("email", "ANN%").whereJsonPath("prefs", "$.sizes[0]", "=", 1)), 1);
  assert.equal(await count(ann().whereJsonSupersetOf("prefs", { theme: "dark" })), 1);
  assert.equal(await count(db.with("rich", ann()).from("rich")), 1);
  assert.deepEqual(await db("customers as c").join("orders as o", "c.id", "o.customer_id").where("o.number", 2)
    .select("c.id", "o.number").options({ nestTables: true }), [{ c: { id }, o: { number: 2 } }]);
});

test("writes", async () => {
  assert.equal(await ann().decrement("balance", 19.8), 1);
  assert.equal(await count(ann().where({ balance: "0.10" })), 1);
  await db("customers").insert([...eight, { email: "old", visits: 1 }]).onConflict().ignore();
  assert.deepEqual(await db("customers").insert({ email: "old", visits: 3 }).onConflict().merge(), [1]);
  assert.equal(await db("orders").join("customers", "customers.id", "customer_id").where({ visits: 3 }).update({ price: 5 }), 1);
  assert.equal(await db("customers").where({ email: "old" }).delete(), 1);
  assert.equal(await count(db("orders")), 2);
});

test("constraints", async () => {
  await assert.rejects(db("customers").insert({ email: "ANN@example.test" }), { code: "ER_DUP_ENTRY" });
  await assert.rejects(db("orders").insert({ customer_id: 999999, number: 1 }), { code: "ER_NO_REFERENCED_ROW_2" });
  await assert.rejects(db("customers").insert({ email: "x".repeat(121) }), { code: "ER_DATA_TOO_LONG" });
  await assert.rejects(db("orders").update({ price: -1 }), /constraint/i);
});

test("savepoint", async () => {
  await db.transaction(async (outer) => {
    await outer("customers").insert({ email: "kept" });
    await assert.rejects(outer.transaction(async (inner) => {
      for (const email of ["undone", "kept"]) await inner("customers").insert({ email });
    }));
  });
  assert.deepEqual(await db("customers").whereIn("email", ["kept", "undone"]).pluck("email"), ["kept"]);
});

test("pool", async () => {
  await together((own) => db.transaction(async (t) => {
    const { id, balance } = await t("customers").where(own).first();
    await t("customers").where({ id }).update({ balance: +balance + 0.1 });
  }));
  await together(() => db.transaction(async (t) => ann(t).update({ visits: (await ann(t).forUpdate().first()).visits + 1 })));
  assert.equal(await count(db("customers").where({ balance: "0.30" })), 8);
  assert.equal((await ann().first()).visits, 7 + 24);
});

test("introspection", async () => {
  assert.deepEqual((await db.migrate.latest(source))[1], []);
  const { email, balance, fax } = await db("customers").columnInfo();
  assert.deepEqual([email.type, email.maxLength, email.nullable, balance.defaultValue, fax], ["varchar", 120, false, "0.00", undefined]);
});

test("migrate back", async () => {
  await db.migrate.rollback(source, true);
  assert.equal(await db.schema.hasTable("customers"), false);
});

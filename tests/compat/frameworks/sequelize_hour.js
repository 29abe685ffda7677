// The first hour with Sequelize.
const assert = require("node:assert/strict");
const { after, test } = require("node:test");
const { DataTypes: T, Op, Sequelize, col, fn } = require("sequelize");
const { eight, failover, pick, together, url, values } = require("./hour.js");

const db = new Sequelize(url, { logging: false });
const schema = db.getQueryInterface();
const Customer = db.define("customer", {
  email: { type: T.STRING(120), allowNull: false },
  balance: { type: T.DECIMAL(8, 2), defaultValue: 0 },
  active: { type: T.BOOLEAN, defaultValue: true },
  visits: T.INTEGER, ratio: T.DOUBLE, comment: T.TEXT, born: T.DATEONLY, wakes: T.TIME, seen: T.DATE, prefs: T.JSON,
  photo: T.BLOB, plan: T.ENUM("free", "paid"), token: { type: T.UUID, defaultValue: T.UUIDV4 },
}, { indexes: [{ unique: true, fields: ["email"] }] });
const Order = db.define("order", { number: T.INTEGER.UNSIGNED, price: T.DECIMAL(10, 2) }, { timestamps: false });
Customer.hasMany(Order, { onDelete: "CASCADE" });
const ann = { where: { email: "ann@example.test" } };
const id = { type: T.INTEGER, primaryKey: true, autoIncrement: true, allowNull: false };

after(() => db.close());

test("first migration", async () => {
  await db.authenticate();
  const { comment, visits, ...kept } = Customer.getAttributes();
  await schema.createTable("customers", { ...kept, email: T.STRING(30), calls: T.INTEGER, fax: T.STRING });
  await schema.addIndex("customers", ["born"]);
  await schema.createTable("orders", { id, number: T.INTEGER.UNSIGNED, price: T.DECIMAL(10, 2), customerId: T.INTEGER });
  await schema.bulkInsert("customers", [{ email: "old", balance: 1.5, createdAt: new Date(), updatedAt: new Date() }]);
  await Order.create({ customerId: 1, number: 1, price: 2 });
});

test("second migration keeps rows", async () => {
  await schema.changeColumn("customers", "email", { type: T.STRING(120), allowNull: false });
  await schema.renameColumn("customers", "calls", "visits");
  await schema.addColumn("customers", "comment", { type: T.TEXT, after: "email" });
  await schema.removeColumn("customers", "fax");
  await schema.removeIndex("customers", ["born"]);
  await schema.addIndex("customers", ["email"], { unique: true });
  await schema.addConstraint("orders", { type: "unique", fields: ["number", "price"], name: "by_mistake" });
  await schema.removeConstraint("orders", "by_mistake");
  await schema.addConstraint("orders", {
    type: "foreign key", fields: ["customerId"], references: { table: "customers", field: "id" }, onDelete: "CASCADE",
  });
  const old = await Customer.findOne({ include: Order });
  assert.deepEqual([old.balance, old.visits, old.orders[0].price], ["1.50", null, "2.00"]);
});

test("all types", async () => {
  const { id, token } = await Customer.create(values);
  const { prefs, ...comparable } = values;
  const row = await Customer.findOne({ where: { id, token, ...comparable } });
  // MariaDB's JSON is a text.
  assert.deepEqual({ ...pick(row, values), prefs: typeof row.prefs == "string" ? JSON.parse(row.prefs) : row.prefs }, values);
});

test("failover", failover);

test("queries", async () => {
  const owner = await Customer.findOne(ann);
  for (const number of [1, 2]) await owner.createOrder({ number, price: number / 10 });
  assert.equal(await Order.sum("price", { where: { customerId: owner.id } }), 0.3);
  const page = await Customer.findAndCountAll({ include: Order, distinct: true, order: ["id"], offset: 1, limit: 5 });
  assert.deepEqual([page.count, page.rows[0].orders.length], [2, 2]);
  assert.equal((await Customer.findAll({ offset: 1 })).length, 1);
  for (const where of [{ prefs: { theme: "dark" } }, { email: { [Op.startsWith]: "ANN" } }, { email: { [Op.regexp]: "^A" } },
    { seen: { [Op.between]: [new Date("2026-01-02"), new Date("2026-01-03")] } }, db.where(fn("YEAR", col("born")), 1990)]) {
    assert.equal(await Customer.count({ where }), 1);
  }
});

test("writes", async () => {
  await Customer.decrement({ balance: 19.8 }, ann);
  assert.deepEqual(await Customer.update({ ratio: 2 }, { where: { balance: "0.10" } }), [1]);
  for (const made of await Customer.bulkCreate(eight)) assert.equal((await Customer.findByPk(made.id)).email, made.email);
  const [row, created] = await Customer.upsert({ email: "old", visits: 3 });
  assert.deepEqual([row.id, created], [1, false]);
  const [old, isNew] = await Customer.findOrCreate({ where: { email: "old" } });
  assert.deepEqual([old.visits, isNew], [3, false]);
  await old.destroy();
  assert.equal(await Order.count(), 2);
});

test("constraints", async () => {
  await assert.rejects(Customer.create({ email: "ANN@example.test" }),
    { name: "SequelizeUniqueConstraintError", fields: { customers_email: "ANN@example.test" } });
  await assert.rejects(Order.create({ customerId: 999999 }), { name: "SequelizeForeignKeyConstraintError" });
  await assert.rejects(Customer.create({ email: "x".repeat(121) }), (error) => error.parent.errno == 1406);
});

test("savepoint", async () => {
  await db.transaction(async (outer) => {
    await Customer.create({ email: "kept" }, { transaction: outer });
    await assert.rejects(db.transaction({ transaction: outer }, async (transaction) => {
      for (const email of ["undone", "kept"]) await Customer.create({ email }, { transaction });
    }));
  });
  assert.deepEqual((await Customer.findAll({ where: { email: ["kept", "undone"] } })).map((row) => row.email), ["kept"]);
});

test("pool", async () => {
  await together((where) => db.transaction(async (transaction) => {
    const row = await Customer.findOne({ where, transaction });
    await row.update({ balance: +row.balance + 0.1 }, { transaction });
  }));
  await together(() => db.transaction(async (transaction) => {
    const row = await Customer.findOne({ ...ann, lock: true, transaction });
    await row.update({ visits: row.visits + 1 }, { transaction });
  }));
  assert.equal(await Customer.count({ where: { balance: "0.30" } }), 8);
  assert.equal((await Customer.findOne(ann)).visits, 7 + 24);
});

test("sync finds nothing to change", async () => {
  const describe = async () => [await schema.describeTable("customers"), await schema.describeTable("orders"),
    (await schema.showIndex("customers")).map((index) => index.name)];
  const before = await describe();
  assert.deepEqual([before[0].email.type, before[0].email.allowNull, before[2]], ["VARCHAR(120)", false, ["PRIMARY", "customers_email"]]);
  await db.sync({ alter: true });
  assert.deepEqual(await describe(), before);
  assert.equal((await schema.getForeignKeyReferencesForTable("orders")).length, 1);
  assert.equal(await Order.count(), 2);
});

test("sync with force", async () => {
  await db.sync({ force: true });
  assert.equal(await Customer.count(), 0);
  await schema.dropAllTables();
  assert.deepEqual(await schema.showAllTables(), []);
});

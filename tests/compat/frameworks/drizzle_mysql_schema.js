// The schema of drizzle_hour.js for MySQL. With FIRST_SCHEMA set it is that of the first migration.
const t = require("drizzle-orm/mysql-core");

const first = "FIRST_SCHEMA" in process.env;

exports.customers = t.mysqlTable("customers", {
  id: t.int().autoincrement().primaryKey(),
  email: first ? t.varchar({ length: 30 }) : t.varchar({ length: 120 }).notNull().unique(),
  balance: t.decimal({ precision: 8, scale: 2 }).notNull().default("0.00"),
  active: t.boolean(), visits: t.int(), ratio: t.double(), born: t.date({ mode: "string" }), wakes: t.time(),
  seen: t.datetime(), prefs: t.json(), plan: t.mysqlEnum(["free", "paid"]),
  updated: t.timestamp().defaultNow().onUpdateNow(),
  ...(first ? {} : { comment: t.text() }),
}, (table) => [first ? t.index("by_birth").on(table.born) : t.index("by_visit").on(table.seen)]);

const owner = t.int();
exports.orders = t.mysqlTable("orders", {
  id: t.bigint({ mode: "number", unsigned: true }).autoincrement().primaryKey(),
  customerId: first ? owner : owner.references(() => exports.customers.id, { onDelete: "cascade" }),
  number: t.int(), price: t.decimal({ precision: 10, scale: 2 }),
  ...(first ? { fax: t.text() } : {}),
});

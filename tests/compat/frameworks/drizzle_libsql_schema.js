// The schema of drizzle_hour.js for libSQL. With FIRST_SCHEMA set it is that of the first migration.
const t = require("drizzle-orm/sqlite-core");

const first = "FIRST_SCHEMA" in process.env;

exports.customers = t.sqliteTable("customers", {
  id: t.integer().primaryKey({ autoIncrement: true }),
  email: first ? t.text() : t.text().notNull(),
  balance: first ? t.text() : t.text().default("0.00"),
  active: t.integer({ mode: "boolean" }), visits: t.integer(), ratio: t.real(), born: t.text(), wakes: t.text(),
  seen: t.integer({ mode: "timestamp" }), prefs: t.text({ mode: "json" }), photo: t.blob({ mode: "buffer" }),
  plan: t.text({ enum: ["free", "paid"] }),
  ...(first ? {} : { comment: t.text() }),
}, (table) => [t.uniqueIndex("by_email").on(table.email)]);

exports.orders = t.sqliteTable("orders", {
  id: t.integer().primaryKey(),
  customerId: t.integer().references(() => exports.customers.id, { onDelete: "cascade" }),
  number: t.integer(), price: t.numeric(),
  ...(first ? { fax: t.text() } : {}),
}, (table) => [t.index("by_number").on(table.number)]);

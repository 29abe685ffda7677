// What the first hours for Node.js share. Their steps are tests of node:test, which run in order.
const { execSync } = require("node:child_process");

exports.url = process.env.DATABASE_URL;

exports.values = {
  email: "Ann@example.test", balance: "19.90", active: false, visits: 7, ratio: 0.1,
  comment: "it's \"größe\" \\ 100% 🙂", born: "1990-01-02", wakes: "06:30:00", seen: new Date("2026-01-02T03:04:05Z"),
  prefs: { sizes: [1, 2.5], theme: "dark" }, photo: Buffer.from([0, 255, 39, 92]), plan: "paid",
};

exports.pick = (row, like) => Object.fromEntries(Object.keys(like).map((name) => [name, row[name]]));

exports.eight = Array.from({ length: 8 }, (_, number) => ({ email: `c${number}` }));

// Eight clients at once, three times each.
exports.together = (work) => Promise.all(exports.eight.map(async (own) => {
  for (let i = 0; i < 3; ++i) await work(own);
}));

exports.failover = () => void execSync(process.env.FAILOVER ?? "true");

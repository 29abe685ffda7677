// See transaction_draw.h.
#include "tests/staging/transaction_draw.h"

#include <array>

#include "absl/strings/str_replace.h"
#include "common/base/text.h"

namespace sextant::sql {
namespace {

constexpr std::array kTables = {
    "CREATE TABLE t(k INTEGER PRIMARY KEY, n INT NOT NULL, v TEXT)",
    "CREATE TABLE w(name TEXT PRIMARY KEY, k INT, v TEXT) WITHOUT ROWID",
    "CREATE TABLE audit(k INTEGER PRIMARY KEY, v TEXT)",
    "CREATE INDEX by_n ON t(n)",
    "CREATE VIRTUAL TABLE f USING fts5(v)",
    "CREATE VIRTUAL TABLE terms USING fts5vocab(f, row)",
    ("CREATE TRIGGER audited AFTER DELETE ON t BEGIN "
     "REPLACE INTO audit VALUES(old.k, substr(old.v, 1, 60)); END"),
};

constexpr std::array kInserts = {
    "$KEYS REPLACE INTO t(k, n, v) SELECT k, k * $SALT % 97, $VALUE FROM keys",
    "$KEYS REPLACE INTO w SELECT k || $VALUE, k, '$SALT' FROM keys WHERE k % 5 < 2",
    ("$KEYS REPLACE INTO f(rowid, v) SELECT k, 'all w' || (k % 7) || ' x' || (k * $SALT) "
     "FROM keys WHERE k % 5 < 2"),
};

constexpr std::array kChanges = {
    "UPDATE t SET n = n + $SALT WHERE $SOME",
    "UPDATE t SET v = $VALUE WHERE $SOME",
    "UPDATE w SET v = $VALUE WHERE $SOME",
    // SQLite overwrites a row of equal length in place, so only its last overflow page changes.
    "UPDATE t SET v = substr(v, 1, length(v) - 4) || '$SALT' WHERE length(v) > $PAGE",
    "UPDATE t SET v = substr(v, 1, $PAGE) || '$SALT' || substr(v, $PAGE + 5)",
    "UPDATE w SET v = substr(v, 1, length(v) - 4) || '$SALT'",
    "UPDATE f SET v = v || ' y$SALT' WHERE rowid % 2",
    "INSERT INTO f(f) VALUES('optimize')",
    "DELETE FROM t WHERE $SOME",
    "DELETE FROM w WHERE $SOME",
    "DELETE FROM audit",
    // It fails at the last row, so SQLite must undo pages that it has spilled.
    "UPDATE t SET v = $VALUE, n = iif(k = (SELECT max(k) FROM t), NULL, n)",
};

constexpr std::array kDefinitions = {
    "CREATE INDEX IF NOT EXISTS by_v ON t(v)",
    "DROP INDEX IF EXISTS by_v",
    "DROP INDEX IF EXISTS by_n",
    "REINDEX t",
    "CREATE TABLE IF NOT EXISTS copied AS SELECT k, v FROM t WHERE $SOME ORDER BY k",
    "DROP TABLE IF EXISTS copied",
    "ALTER TABLE t ADD COLUMN c$SALT DEFAULT $SALT",
    "CREATE TABLE wide$SALT(c DEFAULT '$LONG')",
};

constexpr std::array kRebuild = {
    "CREATE TABLE rebuilt(name TEXT PRIMARY KEY, k INT, v TEXT) WITHOUT ROWID",
    "INSERT INTO rebuilt SELECT name, k, v || '$SALT' FROM w",
    "DROP TABLE w",
    "ALTER TABLE rebuilt RENAME TO w",
};

std::string FillIn(const char* pattern, uint32_t page_bytes, Prng* prng) {
  const uint64_t first = prng->Below(100);
  const uint64_t step = prng->Between(1, 3);
  const uint64_t count = prng->Between(20, page_bytes > 1024 ? 30 : 90);
  const uint64_t salt = prng->Between(1000, 9999);
  const uint64_t every = prng->Between(1, 4);
  // One value in seven has overflow pages, and its text differs from that of other rows.
  const std::string length =
      Text("iif(k % 7 = ", salt % 7, ", ", page_bytes, " + k * ", salt, " % ", 3 * page_bytes,
           ", 8 + k * ", salt, " % ", page_bytes / 3, ")");
  return absl::StrReplaceAll(
      pattern,
      {{"$KEYS", Text("WITH RECURSIVE keys(k) AS (SELECT ", first, " UNION ALL SELECT k + ", step,
                      " FROM keys LIMIT ", count, ")")},
       {"$VALUE", Text("replace(hex(zeroblob(", length, " / 8)), '00', k || '.", salt, "-')")},
       {"$SOME", prng->OneIn(3) ? Text("k > ", first) : Text("k % ", every, " = 0")},
       {"$SALT", Text(salt)},
       {"$PAGE", Text(page_bytes)},
       {"$LONG", std::string(page_bytes + salt % page_bytes, 'd')}});
}

std::string DrawStatement(uint32_t page_bytes, Prng* prng) {
  const auto draw = [&](const auto& patterns) {
    return FillIn(patterns[prng->Below(patterns.size())], page_bytes, prng);
  };
  if (prng->OneIn(5)) return draw(kDefinitions);
  return prng->OneIn(4) ? draw(kInserts) : draw(kChanges);
}

}  // namespace

DrawnTransaction DrawFirstTransaction(uint32_t page_bytes, Prng* prng) {
  DrawnTransaction drawn{.begin = "BEGIN"};
  drawn.statements.assign(kTables.begin(), kTables.end());
  for (const char* insert : kInserts) drawn.statements.push_back(FillIn(insert, page_bytes, prng));
  return drawn;
}

DrawnTransaction DrawTransaction(uint32_t page_bytes, Prng* prng) {
  if (prng->OneIn(4)) return {.statements = {DrawStatement(page_bytes, prng)}};
  DrawnTransaction drawn{.begin = prng->OneIn(5) ? "BEGIN CONCURRENT" : "BEGIN",
                         .rolls_back = prng->OneIn(8)};
  std::vector<std::string>& statements = drawn.statements;
  int savepoints = 0;
  for (uint64_t left = prng->Between(2, 5); left > 0; --left) {
    if (prng->OneIn(3)) statements.push_back(Text("SAVEPOINT s", ++savepoints));
    if (prng->OneIn(15)) {
      for (const char* step : kRebuild) statements.push_back(FillIn(step, page_bytes, prng));
    } else {
      statements.push_back(DrawStatement(page_bytes, prng));
    }
    if (savepoints > 0 && prng->OneIn(3)) statements.push_back(Text("ROLLBACK TO s", savepoints));
    if (savepoints > 0 && prng->OneIn(3)) statements.push_back(Text("RELEASE s", savepoints--));
  }
  return drawn;
}

}  // namespace sextant::sql

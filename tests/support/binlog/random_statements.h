// RandomStatements: SQL that tries to get past the capture of rows: triggers, cascades, conflicts,
// odd values and tables, savepoints, what only the session has, changes of the schema amid it all.
// Many of its statements fail, on purpose. Equal seeds give equal statements.
#pragma once

#include <iterator>
#include <string>

#include "common/base/prng.h"
#include "common/base/text.h"

namespace sextant::binlog {

class RandomStatements {
 public:
  explicit RandomStatements(uint64_t seed) : prng_(seed) {}

  static std::string Schema() {
    return "PRAGMA foreign_keys = ON;"
           "CREATE TABLE a(x, y, z UNIQUE);"
           "CREATE TABLE b(x INTEGER PRIMARY KEY, y TEXT, z UNIQUE, g AS (x || y) STORED);"
           "CREATE TABLE c(x, y, z, PRIMARY KEY(z, x)) WITHOUT ROWID;"
           "CREATE TABLE d(x INTEGER PRIMARY KEY AUTOINCREMENT, y REAL, z UNIQUE, v AS (y + 1));"
           "CREATE TABLE e(x REFERENCES b ON DELETE CASCADE ON UPDATE SET NULL, y, z);"
           "CREATE TABLE f(v AS (y), x INTEGER PRIMARY KEY, w AS (x), y, z REAL UNIQUE);"
           "CREATE TABLE g(y REAL, z REAL, x INTEGER PRIMARY KEY) WITHOUT ROWID;"
           "CREATE TABLE h(x TEXT COLLATE NOCASE, y, z, PRIMARY KEY(x COLLATE BINARY, z)) "
           "  WITHOUT ROWID;"
           "CREATE TABLE i(x TEXT PRIMARY KEY COLLATE NOCASE, y UNIQUE, z) WITHOUT ROWID;"
           "CREATE TABLE j(x INT NOT NULL ON CONFLICT REPLACE DEFAULT 7, y ANY, "
           "  z REAL UNIQUE ON CONFLICT REPLACE) STRICT;"
           "CREATE TABLE log(x, y, z);"
           "CREATE TRIGGER t1 AFTER DELETE ON a BEGIN INSERT INTO log VALUES(old.x, 1, 2); END;"
           "CREATE TRIGGER t2 AFTER INSERT ON d WHEN new.z % 7 = 1 BEGIN "
           "  UPDATE OR REPLACE a SET z = new.z WHERE x = new.y; END;"
           "CREATE TRIGGER t3 BEFORE UPDATE ON c WHEN new.y = 3 BEGIN "
           "  SELECT RAISE(FAIL, 'three'); END;"
           "CREATE TRIGGER t4 AFTER INSERT ON log WHEN new.z = 5 BEGIN "
           "  SELECT RAISE(ABORT, 'five'); END;"
           "CREATE TRIGGER t5 BEFORE INSERT ON f WHEN new.y = 4 BEGIN "
           "  INSERT OR REPLACE INTO f(x, z) VALUES(new.x, new.z); END;"
           "INSERT INTO log VALUES(0, 0, 0)";
  }

  std::string Next() {
    switch (prng_.Below(16)) {
      case 0:
      case 1:
        return "BEGIN";
      case 2:
        return prng_.OneIn(4) ? "ROLLBACK" : "COMMIT";
      case 3:
        return Text("SAVEPOINT s", prng_.Below(3));
      case 4:
        return Text("ROLLBACK TO s", prng_.Below(3));
      case 5:
        return Text("RELEASE s", prng_.Below(3));
      case 6:
        return prng_.OneIn(2) ? SchemaChange() : Change();
      case 7:
        return prng_.OneIn(4) ? OfTheSession() : Change();
      default:
        return Change();
    }
  }

 private:
  template <size_t kCount>
  std::string OneOf(const char* const (&texts)[kCount]) {
    return texts[prng_.Below(kCount)];
  }
  std::string Table() { return std::string(1, "abcdefghij"[prng_.Below(10)]); }
  std::string Value() {
    // No row id near the highest: SQLite gives out random ones behind that.
    static constexpr const char* kOdd[] = {"NULL",
                                           "-9223372036854775808",
                                           "4611686018427387905",
                                           "9007199254740993",
                                           "9007199254740992.0",
                                           "9e999",
                                           "-0.0",
                                           "0.1 + 0.2",
                                           "x''",
                                           "zeroblob(20)",
                                           "'a' || char(0)",
                                           "1.5",
                                           "3.0",
                                           "''",
                                           "'12'",
                                           "'k'",
                                           "'K'",
                                           "CAST(x'fe' AS TEXT)",
                                           "1e-310"};
    if (prng_.OneIn(3)) return OneOf(kOdd);
    return Text(prng_.Below(25));
  }
  std::string Or() {
    static constexpr const char* kOr[] = {"",           "",         "",          " OR REPLACE",
                                          " OR IGNORE", " OR FAIL", " OR ABORT", " OR ROLLBACK"};
    return OneOf(kOr);
  }

  std::string Change() {
    const std::string table = Table();
    switch (prng_.Below(9)) {
      case 0:
        return Text("UPDATE", Or(), " ", table, " SET ", Column(), " = ", Value(), " WHERE ",
                    Column(), " > ", Value());
      case 1:
        return Text("DELETE FROM ", table, " WHERE ", Column(), " = ", Value());
      case 2:
        return Text("INSERT INTO ", table, "(x, y, z) VALUES(", Value(), ", ", Value(), ", ",
                    Value(), ") ON CONFLICT DO UPDATE SET y = excluded.y, x = x");
      case 3:
        return Text("UPDATE", Or(), " ", table, " SET x = abs(z), z = y WHERE x < ", Value());
      case 4:
        return Text("INSERT", Or(), " INTO ", table, "(x, y, z) SELECT x, y, z FROM ", Table());
      case 5:  // keys and unique values change places
        return Text("UPDATE", Or(), " ", table, " SET ", Column(), " = 20 - ", Column());
      default: {
        std::string rows;
        for (uint64_t i = prng_.Between(1, 5); i > 0; --i) {
          rows += Text(rows.empty() ? "" : ", ", "(", Value(), ", ", Value(), ", ", Value(), ")");
        }
        return Text("INSERT", Or(), " INTO ", table, "(x, y, z) VALUES", rows);
      }
    }
  }
  std::string Column() { return std::string(1, "xyz"[prng_.Below(3)]); }

  std::string SchemaChange() {
    const std::string extra = Text("n", prng_.Below(3));
    switch (prng_.Below(16)) {
      case 0:
        return Text("CREATE TABLE ", extra, " AS SELECT x, y FROM ", Table());
      case 1:
        return Text("DROP TABLE IF EXISTS ", extra);
      case 2:
        return Text("ALTER TABLE ", Table(), " ADD COLUMN w", prng_.Below(4), " DEFAULT ",
                    prng_.Below(9));
      case 3:
        return Text("CREATE INDEX IF NOT EXISTS i", prng_.Below(3), " ON ", Table(), "(y)");
      case 4:
        return Text("ALTER TABLE ", extra, " RENAME TO n", prng_.Below(3));
      case 5:
        return Text("PRAGMA user_version = ", prng_.Below(100));
      case 6:
        return Text("UPDATE ", extra, " SET y = ", Value());
      case 7:
        return Text("\xef\xbb\xbf;/**/CREATE TABLE ", extra, "(x, y UNIQUE)");
      case 8:
        return Text("INSERT INTO ", extra, "(x, y) SELECT x, y FROM ", Table());
      case 9:
        return Text("INSERT INTO ", extra, " SELECT * FROM n", prng_.Below(3));
      case 10:
        return Text("CREATE UNIQUE INDEX u", prng_.Below(3), " ON ", extra, "(y)");
      case 11:
        return Text("DROP INDEX IF EXISTS u", prng_.Below(3));
      case 12:
        return Text("ALTER TABLE ", Table(), " DROP COLUMN w", prng_.Below(4));
      case 13:
        return Text("DELETE FROM ", extra);
      case 14:
        return Text("CREATE TABLE ", extra, "(y, x INTEGER PRIMARY KEY AUTOINCREMENT)");
      default:
        return "ANALYZE";
    }
  }

  // Databases and settings that no replica has.
  std::string OfTheSession() {
    static constexpr const char* kAll[] = {"CREATE TEMP TABLE tt(x, y)",
                                           "INSERT INTO temp.tt SELECT x, y FROM a",
                                           "ANALYZE tt",
                                           "CREATE TEMP TABLE n0(x, y)",
                                           "DROP TABLE IF EXISTS temp.n0",
                                           "ALTER TABLE temp.tt ADD COLUMN z",
                                           "CREATE TABLE n1 AS SELECT * FROM temp.tt",
                                           "CREATE TEMP TRIGGER t9 AFTER INSERT ON a BEGIN "
                                           "  DELETE FROM log WHERE x = new.x; END",
                                           "DROP TRIGGER IF EXISTS temp.t9",
                                           "PRAGMA temp.user_version = 3",
                                           "PRAGMA recursive_triggers = ON",
                                           "PRAGMA recursive_triggers = OFF",
                                           "DELETE FROM main.sqlite_stat1",
                                           "REINDEX"};
    return OneOf(kAll);
  }

  Prng prng_;
};

}  // namespace sextant::binlog

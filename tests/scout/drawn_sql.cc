// See drawn_sql.h.
#include "tests/scout/drawn_sql.h"

#include <vector>

#include "common/base/text.h"

namespace sextant::sql {
namespace {

constexpr char kTable[] = R"(
  CREATE TABLE $T({id INTEGER PRIMARY KEY, $X) {!STRICT}!id INTEGER PRIMARY KEY, $X)
    !id INT UNIQUE, $X)!id INT PRIMARY KEY {!DESC}, $X) WITHOUT ROWID
    !id INT UNIQUE, $X, PRIMARY KEY (a {!DESC}, id)) WITHOUT ROWID};
  CREATE INDEX $T_k ON $T(k {!DESC} {!, a}); CREATE {!UNIQUE} INDEX $T_u ON $T(u {!DESC});
  CREATE INDEX $T_p ON $T(p); {!CREATE INDEX $T_a ON $T({a!lower(a)!a COLLATE NOCASE})};
  {!!CREATE INDEX $T_part ON $T(g) WHERE n > 4}; {!!!CREATE INDEX $T_v ON $T(v, n)};)";

constexpr char kOtherObjects[] = R"(
  CREATE TABLE log(id INTEGER PRIMARY KEY {!AUTOINCREMENT}, v); CREATE INDEX log_v ON log(v);
  CREATE VIRTUAL TABLE f USING fts5(body); CREATE VIRTUAL TABLE b USING rtree(id, low, high);
  {!CREATE TRIGGER a AFTER UPDATE ON t{0!1} BEGIN INSERT INTO log(v) VALUES(old.a); END};
  {!CREATE TRIGGER c {BEFORE!AFTER} INSERT ON t1
    BEGIN UPDATE t0 SET n = n + 1 WHERE id = new.p; END};
  {!CREATE TRIGGER d AFTER DELETE ON t0 BEGIN DELETE FROM t1 WHERE k = old.k + 1; END};
  {!!!CREATE TRIGGER e AFTER DELETE ON t1 BEGIN DELETE FROM f WHERE rowid = old.k; END};
  {!!!CREATE TRIGGER r BEFORE UPDATE ON t1 WHEN new.n IS NULL OR new.n > 12
    BEGIN SELECT RAISE({ABORT!FAIL!ROLLBACK}, 'too many'); END};)";

constexpr char kLimited[] = R"(
  SELECT {*!x.a!x.v!DISTINCT x.u} FROM $T x {!!JOIN t0 y ON y.id = x.p!LEFT JOIN $U y ON y.u = x.u}
  WHERE {x.k > # ORDER BY x.k!x.k < # AND x.n < 5 ORDER BY x.k DESC!x.u > '$L' ORDER BY x.u
    !x.id < # $K AND x.n > 2 ORDER BY x.id DESC!x.k BETWEEN $L AND $L + $D ORDER BY x.v} LIMIT 10)";

constexpr char kQuery[] = R"({
  SELECT {*!id!sum(length(v))!a, g!count(*)!hex(v)!j ->> 1!max(n), min(a)} FROM $T WHERE $W
 !SELECT {concat_ws('-', a, n)!v REGEXP '1.*2'!unhex(u)!mysql_store(n, 'tinyint', 'n')
    !mysql_comparand(u, 'int')!mysql_last_insert_id(k)!timediff(k, n)!length(randomblob(n))
    !iif(n IS NULL, mysql_fail('no n'), n)!length(hex(zeroblob(ifnull(n + 0, 200000000))))}
  FROM $T WHERE $W
 !SELECT {y.*!sum(length(y.v))!x.a, y.a} FROM (SELECT * FROM $T WHERE $W) x {!LEFT!CROSS} JOIN $U y
  ON {y.id = x.p!y.p = x.id!y.u = x.u!y.k IS x.k!y.k BETWEEN x.k AND x.k + 2}
  {!WHERE {!NOT} EXISTS (SELECT 1 FROM t0 WHERE id = y.p AND n > 4)}
 !SELECT {n, count(DISTINCT a), group_concat(u) FROM $T WHERE $W GROUP BY n!count(*) FROM $T
    !a, k FROM $T WHERE $W {UNION!EXCEPT!INTERSECT} SELECT a, k FROM $U WHERE $W
    !sum(e.value) FROM (SELECT j FROM $T WHERE $W), json_each(j) e
    !* FROM $U WHERE id IN (SELECT p FROM $T WHERE $W)
    !* FROM b JOIN $T t ON t.k = b.id WHERE low > $L!rowid FROM f('w$D')}
 !WITH RECURSIVE c(i, path) AS (SELECT id, u FROM t0 WHERE $W {UNION!UNION ALL}
    SELECT p, path || ifnull(n, '') FROM c {!LEFT} JOIN t0 ON id = i
    WHERE length(ifnull(path, '')) < 14 LIMIT 100) SELECT * FROM c {!ORDER BY path}
 !SELECT {sum(n)!rank()!lag(v)!ntile(4)!max(a)} OVER ({!PARTITION BY n} ORDER BY {k!id DESC}
    {!ROWS 3 PRECEDING!GROUPS 1 PRECEDING EXCLUDE TIES}) FROM $T WHERE $W})";

constexpr char kWrite[] = R"({
  {INSERT!INSERT OR {IGNORE!FAIL!ROLLBACK}!REPLACE} INTO $T($C) SELECT $R FROM $S {!RETURNING id}
 !INSERT INTO $T($C) SELECT $R FROM $S WHERE 1
  ON CONFLICT DO {NOTHING!UPDATE SET $E!UPDATE SET v = excluded.v}
 !INSERT INTO {log(v)!log(v)!f(body)} SELECT mysql_key(u, 'v') FROM $U WHERE $W
 !UPDATE {!!OR REPLACE} $T SET {$E!$E!id = -id} WHERE $W {!!RETURNING *}
 !UPDATE $T SET n = m FROM (SELECT n m, k o FROM $U WHERE $W) WHERE k = o + 1
 !DELETE FROM {$T WHERE $W AND n < 4 {!RETURNING v}!$T WHERE id = $L $K!log {!WHERE v > '5'}}})";

constexpr char kControl[] = R"({
  BEGIN!BEGIN CONCURRENT!COMMIT!COMMIT!COMMIT!ROLLBACK!SAVEPOINT s!ROLLBACK TO s
 !PRAGMA foreign_keys = {ON!ON!OFF}!ANALYZE $T
 !{CREATE INDEX $T_new ON $T({n, u!j})!DROP INDEX $T_new}
 !ALTER TABLE $T {ADD COLUMN extra INT DEFAULT 7!DROP COLUMN extra}})";

}  // namespace

DrawnSql::DrawnSql(uint64_t seed, uint64_t rows, uint32_t page_bytes) : random_(seed), rows_(rows) {
  Set('N', Text(rows));
  Set('Z', Text(page_bytes));
  // It makes an id of the number before it.
  Set('K', "{!!* 1000!* 2654435761 % 4294967291 * 2000000011!* 7919 % 100003 - 50000}");
  Set('O', rows > 1000 ? "{20!100!1000000}" : "{3!10!50!1000000}");
  Set('C', "id, k, p, a, u, n, j, v");
  Set('R', R"(i $K, i * 7919 % $N, (1 + i * 613 % $N / 2) $K,
    printf('%d%.*c', i * 37 % 1009, iif(i % $O = 1, {20!$Z / 3!$Z + i % 99}, i % 30), 'a'),
    printf('%d', i * 48271 % 1000003), i % 10, json_array(i, i % 5),
    printf('%d%.*c', i, iif(i % $O = 2, $Z + i * 37 % (2 * $Z), i % {20!200!600}), 'v'))");
}

std::string DrawnSql::Expand(std::string_view text) {
  std::string out;
  for (size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '#') {
      out += Text(random_.Between(1, rows_));
    } else if (text[at] == '$') {
      out += variables_.at(text[++at]);
    } else if (text[at] == '{') {
      std::vector<size_t> marks = {at};
      for (int depth = 1; depth > 0;) {
        const char c = text.at(++at);
        if (c == '{') ++depth;
        if (depth == 1 && (c == '!' || c == '}')) marks.push_back(at);
        if (c == '}') --depth;
      }
      const size_t choice = random_.Below(marks.size() - 1);
      out += Expand(text.substr(marks[choice] + 1, marks[choice + 1] - marks[choice] - 1));
    } else {
      out += text[at];
    }
  }
  return out;
}

std::string DrawnSql::Schema() {
  std::string script;
  for (const bool is_child : {false, true}) {
    Set('T', is_child ? "t1" : "t0");
    Set('F', is_child ? "{!REFERENCES t0(id) ON DELETE {CASCADE!SET NULL} ON UPDATE CASCADE}" : "");
    Set('X',
        "k INT, p INT $F, a TEXT COLLATE {BINARY!NOCASE!RTRIM}, u TEXT, n INT {!NOT NULL!NOT NULL "
        "CHECK (n >= 0)}, {j TEXT, v TEXT!v TEXT, j TEXT}, g INT AS (k + n) {STORED!VIRTUAL}");
    script += Expand(kTable);
  }
  return script + Expand(kOtherObjects);
}

std::string DrawnSql::Rows() {
  Set('S',
      "(WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c LIMIT $N) SELECT i FROM c)");
  return Expand(R"(
    INSERT INTO t0($C) SELECT $R FROM $S; INSERT INTO t1($C) SELECT $R FROM $S;
    INSERT INTO f SELECT 'w' || (i % 31) FROM $S LIMIT 99;
    INSERT INTO b SELECT i, i, i + 5 FROM $S LIMIT 99;
    {!ANALYZE}; {!DELETE FROM t1 WHERE k > $N / 2 AND k % 3 = 0})");
}

std::string DrawnSql::ForNewRows(std::string_view text) {
  Set('T', "t{0!1}");
  Set('U', "t{0!1}");
  Set('L', "#");
  Set('D', "{1!5!12!30}");
  Set('S',
      "(WITH RECURSIVE c(i) AS (SELECT $L {!+ $N} UNION ALL SELECT i + 3 FROM c LIMIT $D) SELECT i "
      "FROM c)");
  Set('W',
      "{k BETWEEN $L AND $L + $D {!AND n > 2}!k IN (#, #, #, #, #, #)!(k = # OR p = # $K)"
      "!u BETWEEN '$L' AND ($L + 5 * $D) || ''!id IN (SELECT i $K FROM $S)}");
  Set('E',
      "{n = n {+!-} 1!k = (k + #) % $N!v = printf('%.{3!300!5000}c', 'w')!u = u || 'y'!v = NULL}");
  return Expand(text);
}

std::string DrawnSql::Query() { return ForNewRows(random_.OneIn(6) ? kLimited : kQuery); }

std::string DrawnSql::QueryWithLimit() { return ForNewRows(kLimited); }

Statement DrawnSql::Any() {
  if (random_.OneIn(12)) return {.sql = ForNewRows(kControl)};
  if (!random_.OneIn(12)) return {.sql = random_.OneIn(2) ? Query() : ForNewRows(kWrite)};
  return {.sql = ForNewRows("{SELECT v FROM $T!UPDATE $T SET $E} WHERE k BETWEEN :k AND :k + $D"),
          .named_parameters = {{"k", static_cast<int64_t>(random_.Below(rows_))}}};
}

}  // namespace sextant::sql

// Random statements for the differential test of the router. Most say what an application would
// say, and many only nearly so.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/escaping.h"
#include "common/base/prng.h"
#include "common/base/text.h"
#include "sql/request/types.h"

namespace sextant::shard {

// a, b, c and d are sharded by k, and r is copied.
inline constexpr const char* kRandomSchema[] = {
    "CREATE TABLE a(k INTEGER PRIMARY KEY, x INT, s TEXT, u)",
    "CREATE TABLE b(i INT NOT NULL, k INT NOT NULL REFERENCES a ON DELETE CASCADE, "
    "x INT CHECK(x IS NOT 13), s TEXT COLLATE NOCASE, u, PRIMARY KEY(i, k), UNIQUE(s, k, x))",
    "CREATE TABLE c(x REAL, k TEXT COLLATE NOCASE NOT NULL, i INT NOT NULL, s TEXT COLLATE RTRIM, "
    "u, "
    "g AS (i + 1), PRIMARY KEY(i, k)) WITHOUT ROWID",
    "CREATE TABLE d(k TEXT NOT NULL, i INT NOT NULL, x INT, s TEXT, u, PRIMARY KEY(k, i))",
    "CREATE TABLE r(k INTEGER PRIMARY KEY, x INT, s TEXT, u)",
    "CREATE INDEX bx ON b(x)",
    "CREATE INDEX cs ON c(s)",
    "CREATE VIEW v AS SELECT k, count(*) x, min(s || '') s, sum(i) u FROM b GROUP BY k",
    "CREATE VIEW w AS SELECT a.k, b.x, b.s, a.u FROM a LEFT JOIN b ON b.k = a.k",
    "CREATE TRIGGER t AFTER INSERT ON b BEGIN UPDATE a SET x = coalesce(x, 0) % 7 + 1 WHERE k = "
    "NEW.k; END",
    "CREATE TRIGGER t2 BEFORE INSERT ON d BEGIN "
    "SELECT RAISE(ABORT, 'no') WHERE NEW.i = 4 AND NOT EXISTS(SELECT 1 FROM c WHERE k = NEW.k); "
    "INSERT OR IGNORE INTO c(k, i) VALUES(NEW.k, 9); END"};

class RandomStatements {
 public:
  explicit RandomStatements(uint64_t seed, bool has_accents = false)
      : prng_(seed), has_accents_(has_accents) {}

  // Whether the last statement orders its rows. Of rows that compare equal, it may give any.
  bool is_ordered() const { return is_ordered_; }
  // Whether it may show any of several values that compare equal.
  bool is_loose() const { return is_loose_; }

  sql::Statement Read() {
    return Make([&] { return prng_.OneIn(6) ? Aggregate() : Select(2, {}, Shape::kRows); });
  }
  sql::Statement Write() {
    return Make([&] {
      return prng_.OneIn(2) ? Insert() : prng_.OneIn(4) ? JoinedUpdate() : Change();
    });
  }
  sql::Statement Control() {
    return {Pick({"BEGIN", "BEGIN DEFERRED", "COMMIT", "COMMIT", "ROLLBACK", "SAVEPOINT p",
                  "SAVEPOINT q", "RELEASE p", "RELEASE q", "ROLLBACK TO p",
                  "ROLLBACK TO SAVEPOINT q"})};
  }
  // A row for the table.
  sql::Statement Filling(std::string_view table) {
    return Make([&] {
      const bool has_id = table == "a" || table == "r";
      return Expand(Text("INSERT OR IGNORE INTO ", table,
                         has_id ? "(k, x, s, u)" : "(i, k, x, s, u)", " VALUES(",
                         has_id         ? "$n"
                         : table == "b" ? "$i, $n"
                                        : "$i, $w",
                         ", $v, $v, $v)"),
                    {});
    });
  }

 private:
  enum class Shape { kRows, kScalar, kColumn };
  using Names = std::vector<std::string>;
  // What the placeholders of a pattern refer to.
  struct Place {
    std::string table;  // $t
    Names others;       // $o
    Names all;          // $c, and the subqueries
    int depth = 0;
  };

  sql::Statement Make(const std::function<std::string()>& text) {
    aliases_ = 0;
    home_ = static_cast<int64_t>(prng_.Between(1, 5));
    is_ordered_ = is_loose_ = false;
    std::string sql = text();
    return {std::move(sql), std::exchange(values_, {})};
  }

  std::string Pick(std::initializer_list<std::string_view> choices) {
    return std::string(choices.begin()[prng_.Below(choices.size())]);
  }
  std::string PickName(const Names& names) { return names[prng_.Below(names.size())]; }
  int64_t Number(uint64_t most) { return static_cast<int64_t>(prng_.Between(1, most)); }
  std::string Word() {
    if (has_accents_ && prng_.OneIn(2)) return Pick({"äb", "ÄB", "çd", "２", "\t3", "я", "Я"});
    return Pick({"1", "2", "02", "3", "3.0", " 4", "ab", "AB", "Ab", "ab ", "cd", "!", "5", "2.5"});
  }

  sql::Value AnyValue() {
    const sql::Value values[] = {{},  Number(5), Number(5), Number(5), 2.0,
                                 2.5, Word(),    Word(),    Word(),    Word()};
    return values[prng_.Below(std::size(values))];
  }
  sql::Value AnyBlob() { return sql::Blob{Pick({"ab", "AB", "3"})}; }
  sql::Value AnyKey() {
    const sql::Value keys[] = {
        Text(home_), static_cast<double>(home_), Text("0", home_), Number(8), Word(), AnyBlob(),
        {}};
    return prng_.OneIn(3) ? keys[prng_.Below(std::size(keys))] : home_;
  }
  // A literal or a parameter.
  std::string Written(const sql::Value& value) {
    if (prng_.Below(5) < 2) {
      values_.push_back(value);
      return Text("?", values_.size());
    }
    if (const auto* blob = std::get_if<sql::Blob>(&value)) {
      const std::string hex = absl::BytesToHexString(blob->bytes);
      return Pick({Text("x'", hex, "'"), Text("unhex(replace('-", hex, "', '-', ''))"),
                   Text("CAST('", blob->bytes, "' AS BLOB)"), Text("CAST(x'", hex, "' AS TEXT)")});
    }
    if (const auto* real = std::get_if<double>(&value)) return std::to_string(*real);
    return std::holds_alternative<std::string>(value) ? Text("'", sql::ToText(value), "'")
                                                      : sql::ToText(value);
  }

  std::string Expand(std::string_view pattern, const Place& at) {
    std::string text;
    for (size_t i = 0; i < pattern.size(); ++i) {
      text += pattern[i] == '$' ? Placeholder(pattern[++i], at) : std::string(1, pattern[i]);
    }
    return text;
  }

  std::string Placeholder(char name, const Place& at) {
    switch (name) {
      case 't':
        return at.table;
      case 'o':
        return PickName(at.others);
      case 'c':
        return PickName(at.all).append(Pick({".k", ".k", ".x", ".s", ".u"}));
      case 'k':
        return Written(AnyKey());
      case 'v':
        return Written(AnyValue());
      case 'n':
        return Written(Number(8));
      case 'i':
        return Text(Number(4));
      case 'w':
        return Written(prng_.OneIn(4) ? AnyBlob() : Word());
      case 'e':
        return Operand(at);
      case 'p':
        return Test({.all = at.all});
      case 'S':
        return at.depth > 0 ? Select(at.depth - 1, at.all, Shape::kScalar) : "SELECT 2";
      default:
        return at.depth > 0 ? Select(at.depth - 1, at.all, Shape::kColumn) : "SELECT 3";
    }
  }

  std::string Operand(const Place& at) {
    return Expand(Pick({"$v",
                        "$v",
                        "$v",
                        "$v",
                        "$v",
                        "$v",
                        "$v",
                        "$c",
                        "$c",
                        "$c",
                        "$c",
                        "+$c",
                        "$c COLLATE NOCASE",
                        "$c COLLATE RTRIM",
                        "CAST($c AS TEXT)",
                        "CAST($c AS INT)",
                        "$c + 1",
                        "($S)",
                        "($S)",
                        "($S)"}),
                  at);
  }

  std::string Test(const Place& at) {
    return Expand(Pick({"EXISTS($L)", "NOT EXISTS($L)", "$c IN ($L)", "$c NOT IN ($L)",
                        "$c IN ($v, $v)", "$c COLLATE NOCASE IN ($v, $v)", "$c = $e", "$c = $e",
                        "$c < $e", "$c > $e", "$c <= $e", "$c >= $e", "$c <> $e", "$c IS $e"}),
                  at);
  }

  // What narrows the table down.
  std::string Tie(const std::string& table, const Names& others, int depth) {
    const Place at{table, others, others.empty() ? Names{table} : others,
                   others.empty() ? 0 : depth};
    if (!others.empty() && prng_.Below(100) < 45) {
      if (prng_.OneIn(2)) return Expand("$t.k = $o.k", at);
      return Expand(
          Pick({"$t.k = +$o.k", "$t.k IS $o.k", "$t.k = $o.x", "$t.k = $o.k + 1", "$t.k >= $o.k",
                "$t.s = $o.s", "$t.u = $o.k", "$t.k = $o.k COLLATE NOCASE",
                "$t.k = coalesce($o.x, $o.k)", "$t.s = $o.x", "$t.s < $o.x"}),
          at);
    }
    if (prng_.Below(100) < 60) return Expand("$t.k = $k", at);
    return Expand(
        Pick({"$t.k IN ($k, $k)", "$t.k BETWEEN $k AND $k", "$t.k >= $k", "$t.k <= $k",
              "($t.k = $k OR $p)", "($t.k, $t.x) > ($k, 1)", "1", "1", "($t.k, $t.x) = ($k, 2)",
              "$t.k = CASE WHEN $p THEN $k ELSE $k END", "$t.k IN ($L)", "$t.k = ($S)"}),
        {table, others, at.all, others.empty() ? 0 : depth});
  }

  std::string Source(int depth) {
    if (depth == 0 || !prng_.OneIn(8))
      return Pick({"a", "a", "b", "b", "b", "c", "d", "r", "v", "w"});
    const std::string alias = Text("t", ++aliases_);
    const std::string table = Pick({"a", "b", "d"});
    const std::string tie = Tie(alias, {}, 0);
    return Text("(SELECT * FROM ", table, " ", alias, " WHERE ", tie, " ORDER BY k",
                table == "a" ? "" : ", i", Pick({" LIMIT 3", "", " DESC LIMIT 2"}), ")");
  }

  std::string Select(int depth, const Names& outer, Shape shape) {
    Names own;
    Names all = outer;
    std::string from = " FROM ";
    std::string where;
    for (int64_t left = shape == Shape::kRows ? Number(3) : 1 + Number(4) / 4; left > 0; --left) {
      if (!own.empty())
        from += Pick({" JOIN ", " JOIN ", " JOIN ", " JOIN ", " LEFT JOIN ", " LEFT JOIN ",
                      " CROSS JOIN ", " RIGHT JOIN ", " FULL JOIN "});
      from += Source(depth);
      const std::string alias = Text("t", ++aliases_);
      const std::string tie = Tie(alias, all, depth);
      from += own.empty() ? " " + alias : Text(" ", alias, " ON ", tie);
      if (own.empty()) where = tie;
      own.push_back(alias);
      all.push_back(alias);
    }
    if (prng_.OneIn(2)) where += " AND " + Test({.all = all, .depth = depth});
    const std::string body = Text(from, " WHERE ", where);
    const Place at{.all = own, .depth = depth};
    if (shape == Shape::kColumn) return Expand("SELECT $c", at) + body;
    if (shape == Shape::kRows) return Rows(body, at);
    return Expand(Pick({"SELECT count(*)", "SELECT max(CAST($c AS INT))",
                        "SELECT min(CAST($c AS INT))"}),
                  at) +
           body;
  }

  std::string Rows(const std::string& body, const Place& at) {
    if (prng_.OneIn(6)) {
      is_ordered_ = is_loose_ = true;
      const std::string columns = Expand("SELECT $c, $c", at);
      return columns + body +
             Expand(Pick({" ORDER BY 1, 2 LIMIT $i", " ORDER BY 1 DESC, 2 LIMIT $i OFFSET $i"}),
                    at);
    }
    std::string pattern =
        Pick({"SELECT quote($c), count(*), sum(length($c))@ GROUP BY 1",
              "SELECT DISTINCT quote($c), quote($c)@",
              "SELECT quote($c), count(*) OVER (PARTITION BY $c), rank() OVER (ORDER BY $c)@",
              "SELECT quote($c)@ UNION SELECT quote(s) FROM b WHERE k = $k",
              "SELECT quote($c)@ EXCEPT SELECT quote(k) FROM d",
              "WITH RECURSIVE n(k) AS (SELECT $k UNION SELECT a.x FROM n JOIN a ON a.k = n.k) "
              "SELECT (SELECT count(*) FROM n)@",
              "SELECT count(*)@", "SELECT $c, $e@", "SELECT $c, $e@", "SELECT $c, $e@"});
    std::string text = Expand(pattern, at);
    return text.replace(text.find('@'), 1, body);
  }

  std::string Aggregate() {
    is_loose_ = true;
    const Place at{"t", {}, {"t"}};
    const auto call = [&] {
      return Expand(Pick({"count(*)", "count($c)", "sum($c)", "total($c + length($c))",
                          "round(avg($c), 6)", "min($c)", "max($c)", "count(*) + $i",
                          "sum($c > $v)", "max(1, count(*))", "count(DISTINCT $c)"}),
                    at);
    };
    const std::string by = Expand(
        Pick({"", "", "$c", "$c", "length($c)", "$c > 1", "typeof($c)", "s = 'ab'", "'one'"}), at);
    std::string text = Text("SELECT ", by, by.empty() ? "" : ", ", call());
    text += ", " + call();
    text += Pick({" FROM a t", " FROM b AS t", " FROM c t", " FROM d t"});
    text += Expand(Pick({"", "", " WHERE $p", " WHERE k < 0", " WHERE k IN ($k, $k, $k)"}), at);
    if (!by.empty()) text += prng_.OneIn(3) ? " GROUP BY 1 HAVING count(*) > 1" : " GROUP BY 1";
    return text;
  }

  std::string Insert() {
    const std::string table = Pick({"a", "b", "b", "b", "c", "d", "r"});
    const bool has_id = table == "a" || table == "r";
    const std::string upsert =
        Pick({"", "", " ON CONFLICT DO NOTHING", " ON CONFLICT DO UPDATE SET u = excluded.x",
              " ON CONFLICT DO UPDATE SET k = excluded.k, u = (SELECT count(*) FROM a WHERE k = "
              "excluded.k)"});
    std::string text =
        Text("INSERT", upsert.empty() ? Pick({"", "", " OR IGNORE", " OR REPLACE"}) : "", " INTO ",
             table, has_id ? "(k, x, s) " : "(k, x, s, i) ");
    if (prng_.OneIn(5)) {
      text += Expand(has_id ? "SELECT z.k, z.x, z.s FROM " : "SELECT z.k, z.x, z.s, $i FROM ", {});
      text += Pick({"a z WHERE ", "r z WHERE "});
      text += Tie("z", {}, 1);
      text += Pick({" ORDER BY 1 LIMIT 99", " ORDER BY 1", ""});
    } else {
      for (int64_t left = prng_.OneIn(2) ? 1 : Number(4), first = left; left > 0; --left) {
        text += left == first ? "VALUES(" : ", (";
        text +=
            Expand(has_id ? "$n" : Pick({"$k", "$k", "$n + 1", table == "b" ? "$n" : "$w"}), {});
        text += Expand(Text(prng_.OneIn(13) ? ", 13" : ", $v", has_id ? ", $v)" : ", $v, $i)"), {});
      }
    }
    return text + upsert + Pick({"", "", " RETURNING k, s"});
  }

  // No row has two partners, of which SQLite would choose any.
  std::string JoinedUpdate() {
    const std::string table = Pick({"a", "b", "b", "c", "d"});
    const Place at{"t", {}, {"t", "z"}, 1};
    std::string text = Text("UPDATE ", table, " AS t SET u = ");
    text += Expand(Pick({"z.x", "z.x", "z.s", "$e", "count(*) OVER ()"}), at);
    // As MySQL's UPDATE with a join is translated.
    const std::string joined =
        Text("(SELECT o.k, o.i, p.x, p.s, p.u FROM ", table == "a" ? "d" : table, " o ",
             Pick({"JOIN r p ON p.k = o.x", "LEFT JOIN r p ON p.k = o.i", "JOIN a p ON p.k = o.k",
                   "RIGHT JOIN a p ON p.k = o.k"}),
             ") z WHERE z.k = t.k AND z.i = t.i");
    text +=
        " FROM " + Expand(Pick({"r z WHERE z.k = t.x", "r z WHERE t.k = z.k", "a z WHERE z.k = t.k",
                                "a z WHERE z.k = t.x", "v z WHERE z.k = t.k", joined, joined,
                                "(SELECT * FROM a ORDER BY x, k LIMIT 2) z WHERE t.k = z.k",
                                "(SELECT column1 k, column2 x, 1 s, 2 u FROM (VALUES($n, $v), (0, "
                                "$v))) z WHERE t.k = z.k"}),
                          at);
    if (prng_.OneIn(2)) text += " AND " + Tie("t", {}, 1);
    if (prng_.OneIn(3)) text += " AND " + Test(at);
    return text + Pick({"", "", " RETURNING k, u"});
  }

  std::string Change() {
    const std::string table = Pick({"a", "b", "b", "b", "c", "d", "r"});
    const Place at{table, {}, {table}, 1};
    std::string text =
        Expand(Pick({"DELETE FROM $t WHERE ", "UPDATE $t SET u = $e WHERE ",
                     "UPDATE $t SET u = $e WHERE ", "UPDATE $t SET u = $e, s = $v WHERE ",
                     "UPDATE $t SET u = z.x FROM a z WHERE z.k = $t.k AND ",
                     "UPDATE $t SET k = $k WHERE ", "UPDATE $t SET u = $e, k = k WHERE "}),
               at);
    const bool has_from = text.find(" FROM a z") != std::string::npos;
    text += Tie(table, {}, 1);
    if (prng_.Below(5) < 3) text += " AND " + Test(at);
    if (has_from) return text;
    text += Pick({"", "", " RETURNING k, x"});
    if (prng_.OneIn(10))
      text += table == "a" || table == "r" ? " ORDER BY k LIMIT 2" : " ORDER BY k, i LIMIT 2";
    return text;
  }

  Prng prng_;
  bool has_accents_;
  int aliases_ = 0;
  int64_t home_ = 1;  // the key that the statement mostly uses
  sql::Row values_;
  bool is_ordered_ = false, is_loose_ = false;
};

}  // namespace sextant::shard

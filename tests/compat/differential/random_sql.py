"""Seeded random tables and statements. They avoid what differences.cases lists, and where MariaDB and MySQL differ."""

import random
from collections.abc import Iterator
from typing import NamedTuple

TYPES = {
    "int": ["TINYINT", "SMALLINT", "INT", "BIGINT"],
    "decimal": ["DECIMAL(5,2)", "DECIMAL(10,2)", "DECIMAL(9,4)", "DECIMAL(6,1)"],
    "double": ["DOUBLE"],
    "text": ["VARCHAR(4)", "VARCHAR(20)", "CHAR(8)"],
    "date": ["DATE"],
    "datetime": ["DATETIME", "DATETIME(3)", "DATETIME(6)"],
}
LITERALS = {
    "int": ["0", "1", "2", "3", "-1", "-7", "10", "127", "300"],
    "decimal": ["0.10", "0.20", "0.3", "1.005", "-2.50", "19.99", "10.00", "999.995", "7.0"],
    "double": ["0.5e0", "-1.25e0", "2e0", "1e3", "2.5e0"],
    "text": ["''", "'a'", "'ab'", "'b'", "'abc d'", "'12'", "'0012'", "'1e1'", "'xyzzy'", "'it''s'"],
    "date": ["'2024-02-29'", "'2026-01-31'", "'1990-12-02'", "'2026-03-01'"],
    "datetime": ["'2024-02-29 23:59:59'", "'2026-03-01 00:00:00'", "'2026-03-01 00:00:00.000'",
                 "'1990-12-02 06:30:07'"],
}
# Further values for INSERT and UPDATE, which the column converts or refuses.
STORED = {
    "int": ["'5'", "2.5", "-2.5", "40000"],
    "decimal": ["'1.555'", "3", "1234567.8"],
    "double": ["'1.5'", "4", "0.25"],
    "text": ["12", "1.50", "'AB'"],
    "date": ["'2026-02-30'", "'2026-03-01 00:00:00'"],
    "datetime": ["'2026-03-01'", "'2026-03-01T10:00:00'", "'2026-13-01 00:00:00'"],
}
# {KIND} is an expression of that kind, {KIND!} a column, and {KIND?} a literal.
FORMS = {
    "int": ["({int} + {int})", "({int} - {int})", "({int} * {int?})", "({int} DIV 3)", "({int} % 4)",
            "NULLIF({int}, 1)", "({bool})", "CHAR_LENGTH({text})", "LOCATE('b', {text})", "YEAR({date})",
            "MONTH({datetime})", "DAYOFWEEK({date})", "DATEDIFF({date}, {date})",
            "TIMESTAMPDIFF(MONTH, {date}, {datetime})",
            "SIGN({decimal})", "CAST({decimal} AS SIGNED)", "GREATEST({int}, {int})", "EXTRACT(HOUR FROM {datetime})"],
    "decimal": ["({decimal} + {decimal})", "({decimal} - {int})", "({decimal!} * {decimal?})", "(-{decimal!})",
                "ROUND({decimal}, 1)", "TRUNCATE({decimal}, 1)", "ABS({decimal})", "ROUND({int} / 4, 2)",
                "CAST({decimal} AS DECIMAL(12,1))", "LEAST({decimal}, {decimal})"],
    "double": ["({double} + {int})", "({double} * {double})", "({double} / 4)", "ABS({double})", "FLOOR({double})"],
    "text": ["CONCAT({text}, {text})", "CONCAT({text}, {int})", "CONCAT({decimal!}, '')", "LOWER({text})",
             "LEFT({text}, 2)", "RIGHT({text}, 1)", "SUBSTRING({text}, 2)", "REPLACE({text}, 'a', 'x')",
             "CONCAT_WS('x', {text}, {text})", "LPAD({text}, 3, '0')", "REVERSE({text})", "NULLIF({text}, {text})",
             "DATE_FORMAT({datetime}, '%Y%m%d%H')"],
    "date": ["DATE({datetime})", "DATE_ADD({date}, INTERVAL {int?} MONTH)", "({date} - INTERVAL 1 DAY)",
             "LAST_DAY({date})"],
    "datetime": ["({datetime} + INTERVAL {int?} HOUR)", "DATE_SUB({datetime}, INTERVAL 1 YEAR)",
                 "CAST({date} AS DATETIME)"],
    "bool": ["({bool} AND {bool})", "({bool} OR {bool})", "(NOT {bool})", "({text} LIKE 'A%')",
             "({int} {op} {decimal})", "({int} {op} '2')", "({date!} {op} {datetime?})",
             "({datetime!} {op} {date?})", "({text!} = 'AB')"],
}
FORMS_OF_ANY_KIND = ["COALESCE({_}, {_})", "IF({bool}, {_}, {_})", "CASE WHEN {bool} THEN {_} END"]
CONDITIONS = ["({_} {op} {_})", "({_!} {op} {_?})", "({_} IS NULL)", "({_!} IN ({_?}, {_?}))", "({_} <=> {_})",
              "({_} BETWEEN {_?} AND {_?})"]


class Column(NamedTuple):
    name: str
    kind: str


class Generator:
    """Writes statements on the table t, which has columns of every kind, and on its child u."""

    def __init__(self, seed: int) -> None:
        self._random = random.Random(seed)
        self._pick = self._random.choice
        kinds = [*TYPES, *self._random.sample(list(TYPES), 2)]
        self._columns = [Column(f"{kind}_{number}", kind) for number, kind in enumerate(kinds)]

    def _sometimes(self, text: str, chance: float = 0.25) -> str:
        return text if self._random.random() < chance else ""

    def _definition(self, column: Column) -> str:
        default = f"{self._sometimes(' NOT NULL')} DEFAULT {self._pick(LITERALS[column.kind][:3])}"
        return f"{column.name} {self._pick(TYPES[column.kind])}{self._sometimes(default)}"

    def _fill(self, form: str, depth: int) -> str:
        before, brace, rest = form.partition("{")
        if not brace:
            return form
        slot, _, after = rest.partition("}")
        kind = slot.rstrip("!?")
        if slot == "op":
            text = self._pick(["=", "<>", "<", "<=", ">", ">="])
        elif slot.endswith("!"):
            text = self._pick([f"t.{column.name}" for column in self._columns if column.kind == kind])
        elif slot.endswith("?"):
            text = self._pick(LITERALS[kind])
        else:
            text = self._expression(kind, depth)
        return before + text + self._fill(after, depth)

    def _expression(self, kind: str, depth: int = 2) -> str:
        if kind == "bool":
            plain = self._pick(CONDITIONS).replace("{_", "{" + self._pick(list(TYPES)))
            return self._fill(self._pick([plain, self._pick(FORMS[kind])]) if depth > 0 else plain, depth - 1)
        if depth <= 0 or self._random.random() < 0.2:
            is_literal = not kind.startswith("date") and self._random.random() < 0.2
            return self._fill(f"{{{kind}{'?' if is_literal else '!'}}}", 0)
        return self._fill(self._pick(FORMS[kind] + FORMS_OF_ANY_KIND).replace("{_", "{" + kind), depth - 1)

    def _value(self, column: Column) -> str:
        odd = self._sometimes(self._pick([*STORED[column.kind], "NULL", "DEFAULT"]), 0.2)
        return odd or self._pick(LITERALS[column.kind])

    def _insert(self) -> str:
        """One column may get any value, so that at most one error is possible."""
        odd, *others = self._random.sample(self._columns, self._random.randint(3, len(self._columns)))
        rows = [[str(key), self._value(odd) if number == 0 else "DEFAULT",
                 *(self._pick(LITERALS[column.kind][:3]) for column in others)]
                for number, key in enumerate(self._random.sample(range(25), self._pick([1, 1, 3])))]
        names = ", ".join(column.name for column in [odd, *others])
        values = f"INTO t (k, {names}) VALUES " + ", ".join(f"({', '.join(row)})" for row in rows)
        if len(rows) > 1 and rows[0][1] != "DEFAULT":
            return f"INSERT {values}".replace("(k, ", "(k2, ")  # Without the key, which could fail as well.
        upsert = f"INSERT {values} ON DUPLICATE KEY UPDATE {odd.name} = VALUES({odd.name})"
        return self._pick([f"INSERT {values}", f"INSERT {values}", upsert, f"REPLACE {values}"])

    def _write(self) -> str:
        column = self._pick(self._columns)
        value = self._pick([self._value(column), self._expression(column.kind, 1)])
        where = f"WHERE {self._expression('bool', 1)}"
        return self._pick([
            self._insert(), self._insert(), self._insert(), f"UPDATE t SET {column.name} = {value} {where}",
            f"UPDATE t SET t.{column.name} = {value} ORDER BY id DESC LIMIT 1",
            f"DELETE FROM t {where} ORDER BY id LIMIT 1",
            f"INSERT INTO u SELECT id, {self._pick(LITERALS['decimal'])} FROM t {where}",
            f"UPDATE u JOIN t ON t.id = u.t_id SET u.price = u.price + 0.10 {where}",
            f"DELETE u FROM u JOIN t ON t.id = u.t_id {where}"])

    def _alter(self) -> str:
        column = self._pick(self._columns)
        widest = {"int": "BIGINT", "decimal": "DECIMAL(12,4)", "text": "VARCHAR(30)", "datetime": "DATETIME(6)"}
        return "ALTER TABLE t " + self._pick([
            f"MODIFY {column.name} {widest.get(column.kind, column.kind)}{self._sometimes(' FIRST')}",
            f"ADD {self._definition(column._replace(name='extra'))} AFTER k2", "DROP extra",
            f"ADD INDEX by_value ({column.name})", "DROP INDEX by_value",
            f"ALTER {column.name} SET DEFAULT {LITERALS[column.kind][0]}"])

    def _query(self) -> str:
        items = ", ".join(self._expression(self._pick(list(TYPES))) for _ in range(2))
        where = f"WHERE {self._expression('bool')}"
        number = self._expression(self._pick(["int", "decimal"]), 1)
        ordered = self._expression(self._pick(["int", "decimal", "date", "datetime"]), 1)
        return self._pick([
            f"SELECT id, {items} FROM t", f"SELECT id, {items} FROM t", f"SELECT id FROM t {where}",
            f"SELECT id, {ordered} AS x FROM t ORDER BY x DESC, id LIMIT 5",
            f"SELECT COUNT(*), SUM({number}), MIN({ordered}), MAX({ordered}) FROM t {where}",
            f"SELECT {ordered} AS x, COUNT(*), AVG({self._fill('{decimal!}', 0)}) FROM t GROUP BY x",
            f"SELECT t.id, SUM(u.price) FROM t LEFT JOIN u ON u.t_id = t.id {where} GROUP BY t.id",
            f"SELECT x FROM (SELECT {number} AS x FROM t) AS d WHERE x > 0 UNION SELECT price FROM u"])

    def statements(self, count: int) -> Iterator[str]:
        columns = ", ".join(map(self._definition, self._columns))
        yield f"CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, k INT UNIQUE, k2 INT, {columns})"
        yield ("CREATE TABLE u (t_id INT, price DECIMAL(8,2), FOREIGN KEY (t_id) REFERENCES t (id)"
               f"{self._sometimes(' ON DELETE CASCADE', 0.7)})")
        for number in range(count):
            writers = [self._insert] if number < 5 else [self._alter] + 4 * [self._write] + 8 * [self._query]
            yield self._pick(writers)()

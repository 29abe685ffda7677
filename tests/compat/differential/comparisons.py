"""Generates queries that compare every pair of MySQL's types by every kind of comparison.

Each type has a table. Its values are chosen so that they order differently as numbers, texts, bytes,
dates and times. An operand is a column, an expression or a literal.
"""

import itertools
from collections.abc import Iterator
from typing import NamedTuple

DATES = ["'2026-01-31'", "'2026-01-31 12:00:00'", "'2026-2-1'", "'20260131'"]
TEXTS = ["''", "'0'", "'1'", "'01'", "'1.5'", "'2x'", "'10'", "'26'", "'2026'", "'a'", "'B'", "'b'", *DATES,
         "'12:00:00'"]
NUMBERS = ["0", "1", "2", "10", "26", "2026", "120000", "260131", "20260131", "20260131120000"]


class Type(NamedTuple):
    name: str
    declared: str
    kind: str
    values: list[str]


TYPES = [
    Type("tiny", "TINYINT", "number", ["-1", "0", "1", "2", "26"]),
    Type("int", "INT UNSIGNED", "number", NUMBERS[:-1]),
    Type("big", "BIGINT", "number", ["-1", *NUMBERS]),
    Type("decimal", "DECIMAL(16,2)", "number", ["-1.00", "1.00", "1.50", "2026.00", "120000.00", "20260131.00"]),
    Type("float", "FLOAT", "number", ["0e0", "1e0", "1.5e0", "2026e0"]),
    Type("double", "DOUBLE", "number", ["-1e0", "1e0", "1.5e0", "120000e0", "20260131e0"]),
    Type("bit", "BIT(16)", "bit", ["0", "1", "49", "97", "2026"]),
    Type("year", "YEAR", "year", ["1970", "2001", "2026"]),
    Type("char", "CHAR(20)", "text", TEXTS),
    Type("varchar", "VARCHAR(20)", "text", TEXTS),
    Type("cased", "VARCHAR(20) COLLATE utf8mb4_bin", "text", TEXTS),
    Type("text", "TEXT", "text", TEXTS),
    Type("binary", "BINARY(4)", "bytes", ["'1'", "'0001'", "'2026'", "'a'"]),
    Type("varbinary", "VARBINARY(20)", "bytes", TEXTS),
    Type("blob", "BLOB", "bytes", TEXTS),
    Type("enum", "ENUM('b','a','10','2026-01-31','12:00:00')", "enum",
         ["'b'", "'a'", "'10'", "'2026-01-31'", "'12:00:00'"]),
    Type("set", "SET('b','a','10')", "set", ["''", "'b'", "'a'", "'b,a'", "'10'"]),
    Type("json", "JSON", "json", ["'1'", "'10'", "'1.5'", "'2026'"]),
    Type("date", "DATE", "date", ["'2026-01-31'", "'2026-02-01'", "'1999-12-31'"]),
    Type("datetime", "DATETIME", "date", ["'2026-01-31 00:00:00'", "'2026-01-31 12:00:00'", "'2026-02-01 00:00:00'"]),
    Type("fraction", "DATETIME(3)", "date",
         ["'2026-01-31 00:00:00'", "'2026-01-31 12:00:00'", "'2026-01-31 12:00:00.5'"]),
    Type("timestamp", "TIMESTAMP NULL", "date", ["'2026-01-31 00:00:00'", "'2026-01-31 12:00:00'"]),
    Type("time", "TIME", "time", ["'00:00:00'", "'00:00:01'", "'09:00:00'", "'12:00:00'"]),
    Type("split", "TIME(3)", "time", ["'00:00:01.5'", "'09:00:00'", "'12:00:00'"]),
]
LITERALS = [
    Type("integer", "", "number", ["-1", "TRUE", *NUMBERS]),
    Type("decimal", "", "number", ["1.0", "1.5", "2026.0", "120000.0", "20260131.0"]),
    Type("double", "", "number", ["1e0", "1.5e0", "2026e0", "120000e0", "20260131e0"]),
    Type("text", "", "text", TEXTS),
    Type("bytes", "", "bytes", [f"_binary{text}" for text in TEXTS]),
    Type("hex", "", "hex", ["0x01", "0x31", "0x61", "0x42"]),
    Type("date", "", "date",
         ["DATE'2026-01-31'", "TIMESTAMP'2026-01-31 00:00:00'", "TIMESTAMP'2026-01-31 12:00:00.5'"]),
    Type("time", "", "time", ["TIME'12:00:00'", "TIME'00:00:01.5'"]),
]
OPERATORS = [f"{{a}} {operator} {{b}}" for operator in ("=", "<>", "<", "<=", ">", ">=", "<=>")]
OTHERS = ["{a} IN ({b}, {b})", "{a} NOT IN ({b}, NULL)", "{a} BETWEEN {b} AND {b}", "{a} NOT BETWEEN {b} AND {b}",
          "NULLIF({a}, {b}) IS NULL", "({a}, 1) = ({b}, 1)"]
CASE = "CASE {a} WHEN {b} THEN 1 ELSE 0 END"
# Each needs another conversion of the left operand for each of its right ones.
MIXED = ["v IN (1, 'a')", "v NOT IN ('b', 10, NULL)", "v BETWEEN '1' AND 5", "v NOT BETWEEN 2 AND '10'",
         "CASE v WHEN 'a' THEN 1 WHEN 1 THEN 2 END"]
NUMERIC = ("number", "bit", "year")
STRINGS = ("text", "bytes", "enum", "set")


class Query(NamedTuple):
    """A row has the ids of the compared values, then a character for each of `conditions`, if there are any."""
    sql: str
    conditions: list[str]


def tables(has_indexes: bool) -> Iterator[str]:
    for each in TYPES:
        key = "v(20)" if each.declared in ("TEXT", "BLOB") else "v"
        index = f", KEY k ({key})" if has_indexes and each.kind != "json" else ""
        yield f"CREATE TABLE t_{each.name} (id INT PRIMARY KEY, v {each.declared}{index})"
        rows = ", ".join(f"({i}, {value})" for i, value in enumerate([*each.values, "NULL"]))
        yield f"INSERT INTO t_{each.name} VALUES {rows}"


def _is_settled(own: Type, value: str, other: Type) -> bool:
    """Whether MariaDB and MySQL 8.0 agree on comparing this value with that type. AGAINST=mysql checks the rules."""
    value = value.removeprefix("_binary")
    is_literal = not own.declared
    if "json" in (own.kind, other.kind):  # a text in MariaDB
        return value != "TRUE" and "number" in (own.kind, other.kind)
    if own.kind in ("date", "time") and other.kind not in ("date", "time"):
        return True
    if other.kind == "date":
        if own.kind in STRINGS and is_literal:  # MySQL refuses what is no date
            return value in DATES
        if own.kind == "number":  # MariaDB makes a date of any number, and MySQL only of a literal
            return value in ("-1", "0", "2026", "2026.0", "2026e0")
        return own.kind == "date" or (own.kind == "time" and bool(other.declared)) or (
            own.kind in ("text", "enum", "set") and value not in ("'2026-01-31 12:00:00'", "'12:00:00'"))
    if other.kind == "time":
        if own.kind == "number":
            return value in ("-1", "0", "2", "10", "26", "2026", "2026.0", "2026.00", "2026e0")
        return own.kind in ("time", "date") or (own.kind in ("text", "bytes") and is_literal and value == "'12:00:00'")
    return not (own.kind == "hex" and value == "0x01" and other.kind in STRINGS)  # MariaDB pads with blanks


def _forms(a: Type, b: Type) -> list[str]:
    """Those on which the servers agree for these types."""
    if not b.declared and (a.kind == "year" or (a.kind == "time" and b.kind != "number")):
        return OPERATORS  # they convert such a literal differently in lists and rows
    is_date_and_string = "date" in (a.kind, b.kind) and (a.kind in STRINGS or b.kind in STRINGS)
    return OPERATORS + OTHERS + ([] if is_date_and_string else [CASE])  # MySQL's CASE compares them as strings


def _ids(own: Type, other: Type) -> str:
    """The rows of a table that can be compared with the other type, and the one with NULL."""
    ids = [i for i, value in enumerate(own.values) if _is_settled(own, value, other)]
    return ", ".join(map(str, [*ids, len(own.values)])) if ids else ""


def _query(ids: str, conditions: list[str], rest: str) -> Query:
    results = ", ".join(f"IFNULL({condition}, '-')" for condition in conditions)
    return Query(f"SELECT {ids}, CONCAT({results}) {rest}", conditions)


def _conditions(forms: list[str], operands: list[tuple[str, str]]) -> list[str]:
    return [form.format(a=a, b=b) for a, b in operands for form in forms]


def _operands(each: Type, column: str) -> list[str]:
    keeps_type = each.kind in ("number", "text", "bytes", "date", "time")
    return [column, f"IFNULL({column}, {column})"] if keeps_type else [column]


def _of_columns(a: Type, b: Type) -> Iterator[Query]:
    left, right = _ids(a, b), _ids(b, a)
    if not left or not right:
        return
    both = f"FROM t_{a.name} a, t_{b.name} b WHERE a.id IN ({left}) AND b.id IN ({right})"
    operands = list(itertools.product(_operands(a, "a.v"), _operands(b, "b.v")))
    yield _query("a.id, b.id", _conditions(_forms(a, b), operands), both)
    for operator in ("=", "<"):  # these can use the indexes
        yield Query(f"SELECT a.id, b.id {both} AND a.v {operator} b.v", [])
    if a.kind in ("enum", "set") and b.kind in NUMERIC:  # the servers disagree
        return
    rows = f"FROM t_{b.name} b WHERE b.id IN ({right}) AND b.id % 2 = 0 AND b.v IS NOT NULL"
    in_query = [f"a.v IN (SELECT b.v {rows})", f"(a.v, 1) NOT IN (SELECT b.v, 1 {rows})"]
    yield _query("a.id", in_query, f"FROM t_{a.name} a WHERE a.id IN ({left})")


def _of_column_and_literals(a: Type, b: Type) -> Iterator[Query]:
    literals = [value for value in b.values if _is_settled(b, value, a)]
    ids = _ids(a, b)
    if not literals or not ids:
        return
    sides = ["v"] if a.kind == "time" and b.kind in STRINGS else _operands(a, "v")  # MySQL: only a column is a time
    for literal in literals:
        operands = [pair for one in sides for pair in ((one, literal), (literal, one))]
        yield _query("id", _conditions(_forms(a, b), operands), f"FROM t_{a.name} WHERE id IN ({ids})")
        if ids.count(",") == len(a.values):  # the simplest query takes a shorter way
            yield Query(f"SELECT id FROM t_{a.name} WHERE v = {literal}", [])


def _of_literals(a: Type, b: Type) -> Iterator[Query]:
    for left in a.values:
        operands = [(left, right) for right in b.values if _is_settled(a, left, b) and _is_settled(b, right, a)]
        if operands:
            yield _query("0", _conditions(["{a} = {b}", "{a} < {b}"], operands), "")


def queries() -> Iterator[Query]:
    for a in TYPES:
        for b in TYPES:
            yield from _of_columns(a, b)
        for b in LITERALS:
            yield from _of_column_and_literals(a, b)
        if a.kind in ("number", "text", "bytes"):
            yield _query("id", MIXED, f"FROM t_{a.name}")
    for a, b in itertools.product(LITERALS, LITERALS):
        yield from _of_literals(a, b)

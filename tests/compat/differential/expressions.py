"""Generates expressions that combine MySQL's types with the operators and functions that Sextant translates.

An operand is a column, a literal, a parameter or another expression. Half of the plain operands have the kind that
their place is meant for, and the others have any kind.
"""

import random
import re
from collections.abc import Iterator
from typing import NamedTuple

from differential.prepared import Parameter


class Column(NamedTuple):
    name: str
    declared: str
    kind: str
    values: list[str]  # One for each row. They order differently as numbers, texts and dates.


def _quoted(values: str) -> list[str]:
    return [value if value == "NULL" else f"'{value}'" for value in values.split("|")]


COLUMNS = [
    Column("n", "INT", "integer", "7 -3 0 10 NULL 2".split()),
    Column("u", "INT UNSIGNED", "integer", "1 NULL 9 0 20240305 93000".split()),
    Column("p", "DECIMAL(8,2)", "decimal", "9.50 0.10 NULL -2.50 10.00 0.20".split()),
    Column("f", "DOUBLE", "double", "NULL 2.5 -0.25 10 0 1.5".split()),
    Column("y", "YEAR", "year", "2024 1999 2001 NULL 2024 2010".split()),
    Column("word", "VARCHAR(30)", "text", _quoted("Bolt|anchor|bolt||9.5x|NULL")),
    Column("digits", "VARCHAR(30)", "text", _quoted("7|10|NULL|9|-3|02")),
    Column("typed", "VARCHAR(30)", "text", _quoted("2024-03-05|2024.4.1 9:30|31/12/2020|NULL|240305|17:30:00")),
    Column("cased", "VARCHAR(30) COLLATE utf8mb4_bin", "text", _quoted("bolt|NULL|Bolt|10|Zoo|2.5")),
    Column("raw", "VARBINARY(30)", "bytes", _quoted("NULL|7|bolt|Bolt|10|2024-03-05")),
    Column("e", "ENUM('low','mid','High','10')", "enum", _quoted("High|low|NULL|mid|10|low")),
    Column("m", "SET('write','admin','7')", "set", _quoted("admin|write||write,admin|NULL|7")),
    Column("j", "JSON", "json", _quoted('10|9|"bolt"|NULL|2.5|"7"')),
    Column("doc", "JSON", "json", _quoted('{"a": 10}|{"a": 9, "b": [1, 2]}|{"a": "x"}|{"b": 1}|NULL|[7, "a"]')),
    Column("d", "DATE", "date", _quoted("2024-03-05|2023-12-31|2024-02-29|0000-00-00|2024-03-05|NULL")),
    Column("at", "DATETIME", "datetime",
           _quoted("2024-03-05 00:00:00|2024-03-05 10:00:00|NULL|1999-12-31 23:59:59|2024-11-05 09:30:00|"
                   "2024-02-29 17:30:00")),
    Column("fine", "DATETIME(3)", "datetime",
           _quoted("2024-03-05 00:00:00|2024-03-05 10:00:00.250|2024-11-05 09:30:00|NULL|2001-01-01 01:01:01.001|"
                   "2024-02-29 17:30:00")),
    Column("tm", "TIME", "time", _quoted("09:30:00|17:30:00|00:00:07|00:00:00|NULL|10:00:00")),
]
TEXTS = ["", "bolt", "Linux", "iOS", "7", "10", "0", "2.5", "9.5x", "low", "2024-03-05", "2024-03-05 10:00:00",
         "2024.04.01", "25/12/2024", "2024-03-05 10:00:00 UTC", "Invalid date", "09:30:00"]
LITERALS = {
    "integer": "0 1 2 7 10 (-3) TRUE 20240305".split(), "decimal": "0.10 2.5 9.50 (-1.5)".split(),
    "double": "2.5e0 1e1".split(), "text": [f"'{text}'" for text in TEXTS], "bytes": ["_binary'bolt'", "_binary'7'"],
    "date": ["DATE'2024-03-05'"], "datetime": ["TIMESTAMP'2024-03-05 10:00:00'"], "time": ["TIME'09:30:00'"],
    "null": ["NULL"],
}
PARAMETERS: dict[str, list[Parameter]] = {
    "integer": [0, 1, 7, 10], "double": [2.5], "text": list(TEXTS), "null": [None]}
KINDS = sorted({column.kind for column in COLUMNS} | set(LITERALS))
# The kinds that each place in a form is meant for. `c` is a count, whose values are small.
PLACES = {"a": KINDS, "n": ["integer", "decimal", "double"], "c": ["integer"], "s": ["text"], "t": ["time"],
          "d": ["date", "datetime"], "j": ["json"]}


def _calls(names: str, arguments: str) -> list[str]:
    return [f"{name}({arguments})" for name in names.split()]


# By the kind of their result. That of a choice depends on its operands.
FORMS = {
    "boolean": [
        *(f"{{a}} {operator} {{a}}" for operator in "= <> < <= > >= <=> AND OR XOR".split()),
        "NOT {a}", "{a} IS NULL", "{a} IS TRUE", "{a} IS NOT FALSE", "ISNULL({a})", "{a} IN ({a}, {a})",
        "{a} NOT IN ({a}, {a})", "{a} BETWEEN {a} AND {a}", "{s} LIKE {s}", "{s} NOT LIKE '%0%'", "{s} REGEXP '^[1b]'",
        "REGEXP_LIKE({s}, 'T$')", "JSON_VALID({j})", "JSON_CONTAINS({j}, '10')", "{a} MEMBER OF ('[7, \"bolt\"]')",
        "JSON_CONTAINS_PATH({j}, 'one', '$.a')"],
    "choice": [
        *_calls("COALESCE IFNULL GREATEST LEAST NULLIF", "{a}, {a}"), "COALESCE({a}, {a}, {a})", "IF({a}, {a}, {a})",
        "IF(id > 3, {a}, {a})", "CASE WHEN {a} THEN {a} END", "CASE WHEN id % 2 THEN {a} ELSE {a} END",
        "CASE {a} WHEN {a} THEN {a} ELSE {a} END", "CASE id WHEN 1 THEN 'iOS' WHEN 2 THEN 'Linux' ELSE {s} END"],
    "integer": [
        *(f"{{c}} {operator} {{c}}" for operator in "& | ^ << >>".split()), "{n} DIV {n}", "CAST({a} AS SIGNED)",
        "CAST({c} AS UNSIGNED)", "SIGN({n})",
        *_calls("LENGTH CHAR_LENGTH BIT_LENGTH ASCII ORD CRC32", "{s}"),
        *_calls("INSTR LOCATE STRCMP FIND_IN_SET", "{s}, {s}"), "LOCATE({s}, {s}, {c})", "FIELD({a}, {a}, {a})",
        *_calls("YEAR QUARTER MONTH DAY DAYOFWEEK DAYOFYEAR WEEKDAY WEEKOFYEAR WEEK YEARWEEK TO_DAYS", "{d}"),
        *_calls("HOUR MINUTE SECOND MICROSECOND", "{t}"), "WEEK({d}, 3)", "EXTRACT(YEAR_MONTH FROM {d})",
        "EXTRACT(HOUR_MINUTE FROM {t})", "DATEDIFF({d}, {d})", "TIMESTAMPDIFF(MINUTE, {d}, {d})",
        "TIMESTAMPDIFF(MONTH, {d}, {d})", "JSON_LENGTH({j})"],
    "decimal": [
        *(f"{{n}} {operator} {{n}}" for operator in "+ - * / %".split()), "- {n}", "MOD({n}, {n})",
        *_calls("ABS CEIL FLOOR ROUND", "{n}"), "ROUND({n}, 1)", "TRUNCATE({n}, 1)", "ROUND({n}, -1)",
        "CAST({a} AS DECIMAL(20,1))", "UNIX_TIMESTAMP({d})", "TIME_TO_SEC({t})"],
    "double": [*_calls("SQRT LN LOG2 LOG10 ATAN COS DEGREES", "{n}"), "POW({n}, 2)", "CAST({a} AS DOUBLE)"],
    "text": [
        *_calls("UPPER LOWER TRIM LTRIM RTRIM REVERSE QUOTE HEX MD5 SHA1", "{s}"), "CONCAT({a}, {a})",
        "CONCAT_WS('-', {a}, {a})", *_calls("LEFT RIGHT SUBSTRING", "{s}, {c}"), "SUBSTRING({s}, 2, {c})",
        "SUBSTRING_INDEX({s}, '0', {c})", "REPLACE({s}, {s}, {s})", "INSERT({s}, 2, {c}, {s})", "LPAD({s}, 6, {s})",
        "RPAD({s}, 6, {s})", "REPEAT({s}, 2)", "TRIM(LEADING '2' FROM {s})", "ELT({c}, {s}, {s})", "FORMAT({n}, 1)",
        "CONV({c}, 10, 16)", "BIN({c})", "CAST({a} AS CHAR)", "CAST({a} AS CHAR(3))", "DAYNAME({d})", "MONTHNAME({d})",
        "DATE_FORMAT({d}, '%Y-%m-%d %H:%i')", "TIME_FORMAT({t}, '%H.%i.%s')", "JSON_UNQUOTE({j})", "JSON_TYPE({j})",
        "JSON_VALUE({j}, '$.a')"],
    "bytes": ["CAST({a} AS BINARY)", "UNHEX({s})"],
    "date": ["CAST({a} AS DATE)", *_calls("DATE LAST_DAY", "{d}"), "STR_TO_DATE({s}, '%Y-%m-%d')",
             "STR_TO_DATE({s}, '%d/%m/%Y')", "MAKEDATE(2024, {c})"],
    "datetime": [
        "CAST({a} AS DATETIME)", "CAST({a} AS DATETIME(2))", "TIMESTAMP({d})", "TIMESTAMP({d}, {t})",
        "{d} + INTERVAL {c} DAY", "{d} - INTERVAL 1 MONTH", "DATE_ADD({d}, INTERVAL {c} MINUTE)", "SUBDATE({d}, {c})",
        "TIMESTAMPADD(SECOND, {n}, {d})", "FROM_UNIXTIME({c})", "CONVERT_TZ({d}, '+00:00', '+02:00')",
        "ADDTIME({d}, {t})"],
    "time": ["CAST({a} AS TIME)", "TIME({t})", "TIMEDIFF({t}, {t})", "SUBTIME({t}, {t})", "SEC_TO_TIME({c})"],
    "json": ["JSON_EXTRACT({j}, '$.a')", "JSON_EXTRACT({j}, '$.a', '$.b')", "JSON_ARRAY({a})", "JSON_OBJECT('k', {a})",
             "JSON_SET({j}, '$.a', {a})", "JSON_REMOVE({j}, '$.a')", "JSON_KEYS({j})"],
}
AGGREGATES = [*_calls("SUM AVG", "{n}"), *_calls("MIN MAX", "{a}"), "COUNT(DISTINCT {a})", "VAR_POP({n})",
              "GROUP_CONCAT(id ORDER BY {a}, id)", "GROUP_CONCAT({a} ORDER BY id)"]


class Expression(NamedTuple):
    sql: str
    kind: str
    form: str  # "column", "literal", "parameter", or one of FORMS
    values: tuple[Parameter, ...] = ()
    operands: tuple["Expression", ...] = ()

    def parts(self) -> Iterator["Expression"]:
        yield self
        for operand in self.operands:
            yield from operand.parts()

    def places(self) -> Iterator[tuple[str, "Expression"]]:
        return zip(re.findall(r"\{(\w)\}", self.form), self.operands)


def apply(form: str, kind: str, *operands: Expression) -> Expression:
    texts = (f"({one.sql})" if one.operands else one.sql for one in operands)
    return Expression(re.sub(r"\{\w\}", lambda _: next(texts), form), kind, form,
                      tuple(value for one in operands for value in one.values), operands)


def tables(others: dict[str, str]) -> list[str]:
    """`others`: further columns, which are NULL, with their types."""
    declared = {one.name: one.declared for one in COLUMNS}
    rows = ", ".join(f"({i + 1}, {', '.join(row)})" for i, row in enumerate(zip(*(one.values for one in COLUMNS))))
    columns = ", ".join(f"{name} {kind}" for name, kind in (declared | others).items())
    return [f"CREATE TABLE t (id INT PRIMARY KEY, {columns}) COLLATE utf8mb4_general_ci",
            f"INSERT INTO t (id, {', '.join(declared)}) VALUES {rows}"]


class Generator:
    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self._forms = [(kind, form) for kind, forms in FORMS.items() for form in forms]
        self._forms += 4 * [(kind, form) for kind, form in self._forms if kind == "choice" or "{a} =" in form]

    def leaf(self, kind: str) -> Expression:
        choices = [Expression(one.name, kind, "column") for one in COLUMNS if one.kind == kind]
        source = self.random.random()
        if kind in PARAMETERS and source < 0.2:
            return Expression("?", kind, "parameter", (self.random.choice(PARAMETERS[kind]),))
        if kind in LITERALS and (source < 0.5 or not choices):
            return Expression(self.random.choice(LITERALS[kind]), kind, "literal")
        return self.random.choice(choices)

    def operand(self, place: str, depth: int) -> Expression:
        if depth > 0 and self.random.random() < 0.25:
            inner = self.expression(depth - 1)
            if inner.kind in (*PLACES[place], "choice", "text") or place == "a":
                return inner
        kinds = PLACES[place] if self.random.random() < 0.5 else [*KINDS, "text", "text", "text", "integer"]
        return self.leaf(self.random.choice(kinds))

    def filled(self, form: str, kind: str, depth: int) -> Expression:
        return apply(form, kind, *(self.operand(place, depth) for place in re.findall(r"\{(\w)\}", form)))

    def expression(self, depth: int = 1) -> Expression:
        kind, form = self.random.choice(self._forms)
        return self.filled(form, kind, depth)

    def everyday(self) -> Expression:
        """A column meets a literal or a parameter, as it does most often in programs."""
        column = self.random.choice([one for one in COLUMNS if one.name in ("n", "p", "word", "cased", "d", "at")])

        def given() -> Expression:
            while (leaf := self.leaf(self.random.choice(["text", column.kind]))).form == "column":
                continue
            return leaf

        value = Expression(column.name, column.kind, "column")
        if self.random.random() < 0.6:
            other = self.random.choice([given(), Expression("?", "text", "parameter", ("7",))])
            value = apply(self.random.choice(_calls("COALESCE GREATEST", "{a}, {a}")), "choice", value, other)
            if self.random.random() < 0.5:
                return value
        return apply(f"{{a}} {self.random.choice('=<>')} {{a}}", "boolean", value, given())

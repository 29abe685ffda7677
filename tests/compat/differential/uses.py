"""Puts an expression into each kind of place in a statement, and compares the outcomes on two servers."""

import collections
import json
import math
import re
from collections.abc import Iterator
from typing import NamedTuple

from differential import expressions, listed
from differential.expressions import Expression
from differential.prepared import Client, Outcome, Row

SETTINGS = "SET sql_mode = 'STRICT_TRANS_TABLES,ERROR_FOR_DIVISION_BY_ZERO', NAMES utf8mb4 COLLATE utf8mb4_general_ci"
TARGETS = {"whole": "BIGINT", "money": "DECIMAL(20,2)", "ratio": "DOUBLE", "label": "VARCHAR(200)", "day": "DATE",
           "moment": "DATETIME", "clock": "TIME"}


class Use(NamedTuple):
    name: str
    statement: Expression
    check: str = ""  # After a write, this query shows what it has stored.


def uses_of(value: Expression, generator: expressions.Generator) -> list[Use]:
    def use(name: str, form: str, *others: Expression, check: str = "") -> Use:
        return Use(name, expressions.apply(form, name, value, *others), check)

    choice = generator.random.choice
    target = choice(list(TARGETS))
    aggregate = choice(expressions.AGGREGATES)
    # SQLite could take a constant, or `0 AND a`, for the position of a column, and fail.
    sorts_directly = choice([False, True]) and any(part.form == "column" for part in value.parts()) and (
        value.form != "{a} AND {a}")
    other = generator.operand("a", depth=0)
    if other.kind == "null" and any(part.kind in ("enum", "set") for part in value.parts()):
        other = generator.leaf("text")  # MySQL 8.0.33 crashes on such a UNION.
    return [
        use("result", "SELECT {a} FROM t ORDER BY id"),
        use("condition", "SELECT id FROM t WHERE {a} ORDER BY id"),
        use("sort key", "SELECT id FROM t ORDER BY {a}, id" if sorts_directly else
            "SELECT id FROM (SELECT id, {a} AS k FROM t) AS x ORDER BY k DESC, id"),
        use("group", "SELECT MIN(id), COUNT(*) FROM (SELECT id, {a} AS k FROM t) AS x GROUP BY k ORDER BY 1"),
        use("union", "SELECT id, {a} FROM t UNION SELECT id, {a} FROM t ORDER BY 1", other),
        use("aggregate", f"SELECT {aggregate} FROM t"),
        choice(3 * [use("stored", f"UPDATE t SET {target} = {{a}}", check=f"SELECT {target} FROM t ORDER BY id")]
               + [use("deleted", "DELETE FROM t WHERE {a}", check="SELECT id FROM t ORDER BY id")]),
    ]


def _is_same_value(got: str | None, right: str | None, is_open: bool) -> bool:
    """Doubles count with 11 digits, and JSON by its content. `is_open`: a parameter decides the digits."""
    if got == right or got is None or right is None:
        return got == right
    try:
        if got[:1] in "[{":
            a, b = (json.loads(text, parse_float=lambda real: float(f"{float(real):.12g}")) for text in (got, right))
            return bool(a == b)
        is_double = any(len(re.sub(r"\D", "", text).strip("0")) > 13 or "e" in text for text in (got, right))
        if is_open or is_double or float(got) == 0:
            return math.isclose(float(got), float(right), rel_tol=1e-11, abs_tol=1e-4 if is_open else 1e-15)
    except ValueError:
        return is_open and re.sub(r"\.?0*$", "", got + "." * ("." not in got)) == re.sub(
            r"\.?0*$", "", right + "." * ("." not in right))
    return False


def _are_same(use: Use, got: list[Row], right: list[Row]) -> bool:
    if re.search(r"UNION|GREATEST|LEAST|MIN\(|MAX\(", use.statement.sql):  # Any of several equal texts may be shown.
        got, right = ([tuple(value and value.lower() for value in row) for row in rows] for rows in (got, right))
    if use.name == "union":
        got, right = sorted(got, key=str), sorted(right, key=str)
    is_open = bool(use.statement.values)
    return got == right or (len(got) == len(right) and all(
        _is_same_value(a, b, is_open) for row, other in zip(got, right) for a, b in zip(row, other)))


class Comparison:
    def __init__(self, tested: Client, mysql: Client) -> None:
        self._clients = tested, mysql
        self.counts: collections.Counter[str] = collections.Counter()
        self.reasons: collections.Counter[str] = collections.Counter()
        for client in self._clients:
            for sql in expressions.tables(TARGETS):
                client.must(sql)

    def _outcome(self, client: Client, use: Use) -> Outcome:
        if not use.check:
            return client.ask(use.statement.sql, use.statement.values)
        client.must("BEGIN")
        outcome = client.ask(use.statement.sql, use.statement.values)
        outcome = outcome if outcome.error else client.ask(use.check)
        client.must("ROLLBACK")
        return outcome

    def _verdict(self, use: Use) -> tuple[str, str]:
        got = self._outcome(self._clients[0], use)
        if listed.is_refusal(got):
            return "refused", ""
        right = self._outcome(self._clients[1], use)
        assert not any(2000 <= one.error < 3000 for one in (got, right)), (use.statement.sql, got, right)
        if bool(got.error) == bool(right.error) and _are_same(use, got.rows, right.rows):
            return "failed on both" if got.error else "equal", ""
        if words := listed.difference_in(use.statement, got, right):
            self.reasons[words] += 1
            return "listed", ""
        shown = [f"error {one.error} {one.message}" if one.error else one.rows for one in (got, right)]
        return "different", f"{use.statement.sql} {list(use.statement.values)}\n  got   {shown[0]}\n  MySQL {shown[1]}"

    def of_seed(self, seed: int, count: int, other_uses: int = 6) -> Iterator[str]:
        """Tries `count` expressions, and a tenth as many everyday ones. Each is a result first. If that is right, it
        gets `other_uses` of its other uses."""
        generator = expressions.Generator(seed)
        for i in range(count + count // 10):
            result, *others = uses_of(generator.expression() if i < count else generator.everyday(), generator)
            for use in [result, *generator.random.sample(others, other_uses)]:
                verdict, text = self._verdict(use)
                self.counts[verdict] += 1
                if text:
                    yield text
                if use is result and verdict != "equal":
                    break

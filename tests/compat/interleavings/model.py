"""The rules of docs/guides/transactions.md, on plain SQLite and without locks.

A statement runs on the newest commits and its transaction's own changes, and a commit applies those changes.
At REPEATABLE READ, the commit must instead leave the rows that the statements would leave if they all ran then.
"""

import dataclasses
import functools
import re
import sqlite3
from collections import Counter
from typing import Any

from interleavings import scripts
from interleavings.scripts import COLUMNS, DONE, REFUSED, TABLES, History, Step

# Each row begins with its table. In a change, a removed row has a negative count.
Rows = Counter[tuple[Any, ...]]

TO_SQLITE = [("INSERT IGNORE", "INSERT OR IGNORE"), ("ON DUPLICATE KEY UPDATE", "ON CONFLICT DO UPDATE SET"),
             (" FOR UPDATE", ""), (" AUTO_INCREMENT", ""), (r"\bINT\b", "INTEGER"), (" WHEN ", " WHEN fires() AND "),
             ("FOR EACH ROW (.*)", r"WHEN fires() BEGIN \1; END")]


@functools.cache
def to_sqlite(sql: str) -> str:
    for pattern, replacement in TO_SQLITE:
        sql = re.sub(pattern, replacement, sql)
    return sql


class Difference(Exception):
    """Sextant has done something that its reference does not."""


class Database:
    """Runs one statement on any rows."""

    def __init__(self) -> None:
        self._fires, self._checks = True, False
        self._parents: dict[str, str] = {}
        self._tables: dict[str, str] = {}
        self._sqlite = sqlite3.connect(":memory:", isolation_level=None)
        self._sqlite.create_function("fires", 0, lambda: self._fires)

    def define(self, sql: str) -> None:
        self._parents.update(re.findall(r"CREATE TABLE (\w+) .* REFERENCES (\w+)", sql))
        self._tables.update(re.findall(r"CREATE TABLE (\w+) (.*)", sql))
        self._execute(self._with_own_clause(sql))

    def _with_own_clause(self, sql: str) -> str:
        """SQLite would override the IGNORE or REPLACE of a trigger with that of the statement which fires it."""
        if "FOR EACH ROW INSERT IGNORE" in sql:
            return f"{sql} ON CONFLICT DO NOTHING"
        replace = re.search(r"(?<=FOR EACH ROW )REPLACE INTO (\w+) .*\((NEW|OLD)\.id.*", sql)
        if not replace:
            return sql
        table, row = replace.groups()
        keys = re.findall(r"\bid(?=[^,)]* (?:KEY|UNIQUE))|(?<=UNIQUE \()code", self._tables[table])
        deletes = "".join(f"DELETE FROM {table} WHERE {key} = {row}.{key}; " for key in keys)
        return sql.replace(replace[0], f"{deletes}{replace[0]}; SELECT RAISE(ABORT, 'left out') WHERE changes() = 0")

    def _execute(self, sql: str) -> Any:
        try:
            cursor = self._sqlite.execute(to_sqlite(sql))
        except sqlite3.IntegrityError:
            return REFUSED
        return sorted(cursor, key=repr) if cursor.description else DONE

    def run(self, rows: Rows, sql: str, checks: bool) -> tuple[Any, Rows]:
        if rows != self._rows():
            self._load(rows)
        self._set_checks(checks)
        return self._execute(sql), self._rows()

    def has_orphans(self, rows: Rows) -> bool:
        keys = {row[:2] for row in rows}
        return any(table in self._parents and ref is not None and (self._parents[table], ref) not in keys
                   for table, _, ref, *_ in rows)

    def _rows(self) -> Rows:
        return Counter(self._sqlite.execute(scripts.READ_ALL))

    def _set_checks(self, checks: bool) -> None:
        """The pragma is slow, because SQLite then compiles all statements again."""
        if checks != self._checks:
            self._sqlite.execute(f"PRAGMA foreign_keys = {checks}")
        self._checks = checks

    def _load(self, rows: Rows) -> None:
        self._fires = False
        self._set_checks(False)
        for table in TABLES:
            self._sqlite.execute(f"DELETE FROM {table}")
        for table, *values in rows.elements():
            try:
                self._sqlite.execute(f"INSERT INTO {table} ({COLUMNS}) VALUES (?, ?, ?, ?)", values)
            except sqlite3.IntegrityError as error:
                raise Difference(f"two transactions have written the same key: {error}") from None
        self._fires = True


@dataclasses.dataclass
class Transaction:
    change: Rows = dataclasses.field(default_factory=Counter)
    # These statements and their answers must still hold at the commit.
    repeatable: tuple[tuple[str, Any], ...] = ()


def is_repeatable(sql: str, answer: Any, has_changed_rows: bool) -> bool:
    """The guide's exception: Sextant does not lock a row on which a write fails, or for which an insert is ignored."""
    return answer != REFUSED and (has_changed_rows or not sql.startswith("INSERT IGNORE"))


def expect(step: Step, answer: Any, expected: Any, reference: str) -> None:
    if answer != expected:
        step = Step(step.who, step.sql.replace(scripts.READ_ALL, "all committed rows"))
        if isinstance(answer, list) and isinstance(expected, list):
            raise Difference(f"{step}\n  only Sextant has {list(Counter(answer) - Counter(expected))}\n"
                             f"  only {reference} has {list(Counter(expected) - Counter(answer))}")
        raise Difference(f"{step}\n  Sextant: {answer}\n  {reference}: {expected}")


class Model:
    def __init__(self) -> None:
        self._database = Database()
        self._committed: Rows = Counter()
        self._settings: set[Step] = set()
        self._open: dict[str, Transaction] = {}
        self._saved: dict[str, Transaction] = {}
        self._started: set[str] = set()  # Their latest transaction has run a statement.
        self._overtaken: set[str] = set()
        self._may_have_orphans = False
        # The positions of the commits that changed rows after another did so during their transaction.
        self.overlapping_commits: list[int] = []
        # The positions of the steps that changed no rows, and of the queries of a snapshot among them.
        self.without_effect: set[int] = set()
        self.snapshot_queries: set[int] = set()
        # The positions of the steps that began on rows with a violated foreign key.
        self.beside_orphans: set[int] = set()

    def check(self, history: History) -> None:
        for position, (step, answer) in enumerate(history):
            before, change = self._committed, self._change(step.who)
            if self._may_have_orphans and self._database.has_orphans(before + change):
                self.beside_orphans.add(position)
            expected = self._take(step)
            if expected is None and isinstance(answer, list):
                self.snapshot_queries.add(position)
            else:
                expect(step, answer, expected, "the model")
            if self._committed != before:
                if step.sql == "COMMIT" and step.who in self._overtaken:
                    self.overlapping_commits.append(position)
                self._overtaken = set(self._started)
            elif self._change(step.who) == change:
                self.without_effect.add(position)

    def _change(self, who: str) -> Rows:
        return self._open.get(who, Transaction()).change

    def _take(self, step: Step) -> Any:
        """The expected answer. It is None for a query of a snapshot, which the model does not keep."""
        who, sql = step
        if sql.startswith("CREATE"):
            self._database.define(sql)
        elif sql.startswith("SET"):
            self._settings.add(step)
            self._may_have_orphans |= sql == scripts.SET_NO_CHECKS
        elif sql == "BEGIN":
            self._open[who] = Transaction()
            self._started.discard(who)
            self._overtaken.discard(who)
        elif sql == scripts.SAVEPOINT:
            self._saved[who] = self._open[who]
        elif sql == scripts.ROLLBACK_TO:
            self._open[who] = self._saved[who]
        elif sql == "ROLLBACK":
            del self._open[who]
        elif sql == "COMMIT":
            self._commit(step)
        elif who in self._open:
            self._started.add(who)
            return self._run_in_transaction(who, sql)
        else:
            answer, self._committed = self._run(who, sql, self._committed)
            return answer
        return DONE

    def _run(self, who: str, sql: str, rows: Rows) -> tuple[Any, Rows]:
        return self._database.run(rows, sql, checks=Step(who, scripts.SET_NO_CHECKS) not in self._settings)

    def _is_repeatable_read(self, who: str) -> bool:
        return Step(who, scripts.SET_READ_COMMITTED) not in self._settings

    def _newest(self, who: str) -> Rows:
        change = self._change(who)
        if lost := -change - self._committed:
            raise Difference(f"{who} and another transaction have both changed {list(lost)}")
        return self._committed + change

    def _run_in_transaction(self, who: str, sql: str) -> Any:
        if self._is_repeatable_read(who) and sql.startswith("SELECT") and not sql.endswith("FOR UPDATE"):
            return None
        before, repeatable = self._newest(who), self._open[who].repeatable
        answer, rows = self._run(who, sql, before)
        if is_repeatable(sql, answer, rows != before):
            repeatable += ((sql, answer),)
        rows.subtract(self._committed)
        self._open[who] = Transaction(rows, repeatable)
        return answer

    def _commit(self, step: Step) -> None:
        rows, self._committed = self._committed, self._newest(step.who)
        transaction = self._open.pop(step.who)
        # A transaction that has changed nothing takes effect before the commits that have overtaken it.
        if self._is_repeatable_read(step.who) and rows != self._committed:
            for sql, answer in transaction.repeatable:
                again, rows = self._run(step.who, sql, rows)
                expect(Step(step.who, sql), answer, again, "a run at the commit")
            self._committed = rows
        if not self._may_have_orphans and self._database.has_orphans(self._committed):
            raise Difference(f"{step}\n  leaves a child without its parent")

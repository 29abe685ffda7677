"""Draws, prints and shrinks scripts. A script is a schema and the interleaved statements of a few sessions."""

import random
from collections.abc import Callable
from typing import Any, NamedTuple

TABLES = ["t1", "t2", "t3"]
COLUMNS = "id, ref, code, n"
READ_ALL = " UNION ALL ".join(f"SELECT '{table}', {COLUMNS} FROM {table}" for table in TABLES)
SESSIONS = ["a", "b", "c"]
# These two make the schema and its rows, in MySQL's dialect and in SQLite's.
SETUP, SQLITE = "setup", "sqlite"
# It reads all tables after a COMMIT of the script, and at the end.
OBSERVER = "observer"
SET_READ_COMMITTED = "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED"
SET_NO_CHECKS = "SET foreign_key_checks = 0"
SAVEPOINT, ROLLBACK_TO = "SAVEPOINT s", "ROLLBACK TO s"
DONE, REFUSED = "done", "refused by a constraint"
STEPS = 40
IDS = ["id INT AUTO_INCREMENT PRIMARY KEY", "id INT PRIMARY KEY", "id INT UNIQUE", "id INT",
       "seq INT AUTO_INCREMENT PRIMARY KEY, id INT UNIQUE"]


class Step(NamedTuple):
    who: str
    sql: str

    def __str__(self) -> str:
        return f"{self.who}: {self.sql}"


Script = list[Step]
# The steps in the order in which they ended. An answer is DONE, REFUSED, sorted rows or an unexpected error.
History = list[tuple[Step, Any]]


def parse(text: str) -> Script:
    return [Step(*line.strip().split(": ", 1)) for line in text.splitlines() if line.strip()]


def shrink(script: Script, fails: Callable[[Script], bool]) -> Script:
    """Removes steps for as long as the script still fails. The tables stay."""
    size = 8
    while True:
        length = len(script)
        for end in range(length, len(TABLES), -size):
            shorter = script[:max(len(TABLES), end - size)] + script[end:]
            if fails(shorter):
                script = shorter
        if size == 1 and len(script) == length:
            return script
        size = max(1, size // 2)


class Generator:
    """Triggers write only later tables, and parents are earlier ones, so there are no cycles.

    All servers visit rows in the order of an AUTO_INCREMENT id. Only in the last table does the order not matter.
    """

    def __init__(self, seed: int) -> None:
        self.draw = random.Random(seed)
        # With few tables and values, statements often meet at a row.
        self.tables = TABLES if self.draw.random() < 0.2 else TABLES[1:]
        self.values = range(1, self.draw.choice([2, 2, 3, 4]) + 1)
        self.favourite = self.draw.choice(self.values)
        self.share_by_key = self.draw.choice([0.2, 0.7, 0.9])
        self.has_foreign_keys = False

    def script(self) -> Script:
        steps = [Step(SETUP, self.table(table)) for table in TABLES]
        for table in self.tables:
            rows = [f"({i}, {self.draw.choice([1, 'NULL', 'NULL'])}, {i}, {self.value()})" for i in self.values
                    if i == 1 or self.draw.random() < 0.8]
            steps.append(Step(SETUP, f"INSERT INTO {table} ({COLUMNS}) VALUES {', '.join(rows)}"))
        return steps + self.triggers() + self.sessions()

    def value(self) -> int:
        return self.favourite if self.draw.random() < 0.5 else self.draw.choice(self.values)

    def table(self, table: str) -> str:
        draw, keys = self.draw, []
        key = draw.choice(IDS) if table == TABLES[-1] else IDS[0]
        if draw.random() < 0.3:
            keys.append("UNIQUE (code)")
        if table in self.tables[1:] and draw.random() < 0.5:
            self.has_foreign_keys = True
            keys.append(f"FOREIGN KEY (ref) REFERENCES {draw.choice(self.tables[:self.tables.index(table)])} (id) "
                        f"ON DELETE {draw.choice(['RESTRICT', 'NO ACTION', 'CASCADE', 'SET NULL'])} "
                        f"ON UPDATE {draw.choice(['RESTRICT', 'CASCADE'])}")
        return f"CREATE TABLE {table} ({', '.join([key, 'ref INT, code INT, n INT', *keys])})"

    def triggers(self) -> Script:
        draw, steps = self.draw, []
        raises, density = draw.random() < 0.3, draw.choice([0.2, 0.5, 0.9])
        for table in self.tables:
            later = TABLES[TABLES.index(table) + 1:]
            for event, row in [("INSERT", "NEW"), ("UPDATE", "NEW"), ("DELETE", "OLD")]:
                create = f"CREATE TRIGGER {table}_{event.lower()}"
                if later and draw.random() < density:
                    body = self.trigger_body(draw.choice(later), row)
                    steps.append(Step(SETUP, f"{create} AFTER {event} ON {table} FOR EACH ROW {body}"))
                if raises and draw.random() < 0.4:
                    action = draw.choice(["IGNORE", "IGNORE", "ABORT, 'guarded'"])
                    body = f"WHEN {row}.n >= {draw.randint(1, 2)} BEGIN SELECT RAISE({action}); END"
                    steps.append(Step(SQLITE, f"{create}_guard BEFORE {event} ON {table} {body}"))
        return steps

    def trigger_body(self, table: str, row: str) -> str:
        into = f"INTO {table} ({COLUMNS}) VALUES ({row}.id, NULL, {row}.code, {row}.n)"
        where = f"WHERE {self.draw.choice(['id =', 'ref =', 'id >='])} {row}.id"
        return self.draw.choice([
            f"INSERT {into}", f"INSERT IGNORE {into}", f"INSERT IGNORE {into}", f"REPLACE {into}",
            f"UPDATE {table} SET n = n + {row}.n {where}", f"UPDATE {table} SET n = {row}.n {where}",
            f"DELETE FROM {table} {where}"])

    def statement(self, home: str) -> str:
        draw, value = self.draw, self.value
        table = home if draw.random() < 0.8 else draw.choice(self.tables)
        other = draw.choice([name for name in self.tables if name != table])
        by_key = f" WHERE id = {value()}"
        where = by_key if draw.random() < self.share_by_key else draw.choice(
            ["", "", "", f" WHERE code = {value()}", f" WHERE ref = {value()}", f" WHERE id > {value()}",
             f" WHERE n < {value()}"])
        into = f"INTO {table} ({COLUMNS})"
        row, second = (f"({value()}, {value()}, {draw.choice([value(), 'NULL'])}, {value()})" for _ in range(2))
        weights = {
            f"INSERT {into} VALUES {row}": 6,
            f"INSERT {into} VALUES {row}, {second}": 1,
            # Sextant refuses IGNORE where a foreign key fails.
            f"INSERT IGNORE {into} VALUES ({value()}, NULL, {value()}, {value()})": 1,
            f"INSERT {into} VALUES ({value()}, {value()}, NULL, 1) ON DUPLICATE KEY UPDATE n = n + 1": 2,
            f"INSERT {into} SELECT {value()}, NULL, NULL, COUNT(*) FROM {other}{where}": 1,
            f"REPLACE {into} VALUES {row}": 2,
            f"UPDATE {table} SET n = n + 1{where}": 5,
            f"UPDATE {table} SET ref = {value()}{where}": 2,
            f"UPDATE {table} SET {draw.choice(['id', 'code'])} = {value()}{by_key}": 2,
            f"DELETE FROM {table}{where}": 7,
            f"SELECT {COLUMNS} FROM {table}{where}": 1,
            f"SELECT {COLUMNS} FROM {table}{where} FOR UPDATE": 1}
        return draw.choices(list(weights), list(weights.values()))[0]

    def transaction(self, home: str) -> list[str]:
        draw = self.draw
        body = [self.statement(home) for _ in range(draw.randint(1, 3))]
        if draw.random() < 0.1:
            first = draw.randrange(len(body))
            body[first:first + 1] = [SAVEPOINT, body[first], ROLLBACK_TO]
        if draw.random() < 0.7:
            # A query takes a snapshot and no lock, so others can change any row behind it.
            body.insert(0, f"SELECT {COLUMNS} FROM {draw.choice(self.tables)}")
        return ["BEGIN", *body, "COMMIT" if draw.random() < 0.95 else "ROLLBACK"]

    def sessions(self) -> Script:
        """The last session sends single statements, so that many commits fall into the others' transactions."""
        draw = self.draw
        steps = [Step(who, SET_READ_COMMITTED) for who in SESSIONS if draw.random() < 0.5]
        steps += [Step(who, SET_NO_CHECKS) for who in SESSIONS[1:] if self.has_foreign_keys and draw.random() < 0.5]
        # Sessions that prefer different tables meet through triggers and foreign keys, and seldom only wait.
        homes = dict(zip(SESSIONS, [self.tables[0], draw.choice(self.tables), self.tables[-1]]))
        planned: dict[str, list[str]] = {who: [] for who in SESSIONS}
        for who in draw.choices(SESSIONS, k=STEPS):
            if not planned[who]:
                planned[who] = [self.statement(homes[who])] if who == SESSIONS[-1] else self.transaction(homes[who])
            steps.append(Step(who, planned[who].pop(0)))
        return steps

"""Drawn transactions, a client that plays one and ignores every error, and the rule for what it may then find."""

import dataclasses
import random
import re
import threading
from collections.abc import Callable

from sql_protocols import Closed, Failed, Session

# Each client has so many rows in `watched`, on pages of their own. One commit raises the version in all of them.
WATCHED_ROWS = 3
LEVELS = ("READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE")
# A client finds its written rows by these queries. The first table is an ordinary one.
STORED = {"insert": "SELECT owner * 100 + step FROM note", "index": "SELECT rowid FROM memo",
          "place": "SELECT id FROM box"}
IMPLICIT = "SET autocommit = 0"


@dataclasses.dataclass(frozen=True)
class Transaction:
    opener: str
    actions: tuple[str, ...]
    end: str = "COMMIT"
    level: str = "SERIALIZABLE"

    @property
    def steps(self) -> tuple[str, ...]:
        return ("begin", *self.actions, "end")


def draw(chance: random.Random, speaks_mysql: bool, writes: list[str]) -> Transaction:
    """It takes no write lock before its commit, so many can be open at a time."""
    actions: list[str] = []
    for _ in range(4):
        has_savepoint = actions.count("savepoint") > actions.count("release")
        actions.append(chance.choice(["read", "empty read", "savepoint", *writes,
                                      *(["undo", "release"] if has_savepoint else [])]))
    opener = chance.choice(["BEGIN", IMPLICIT]) if speaks_mysql else "BEGIN"
    return Transaction(opener, (*actions, "insert"), chance.choice(["COMMIT"] * 3 + ["ROLLBACK"]),
                       chance.choice(LEVELS) if speaks_mysql else "SERIALIZABLE")


@dataclasses.dataclass
class Fault:
    # It gives the text of a statement that each client runs first.
    statement: Callable[["Client"], str] | None
    has_begun: threading.Event = dataclasses.field(default_factory=threading.Event)
    has_ended: threading.Event = dataclasses.field(default_factory=threading.Event)


class Client(threading.Thread):
    """Plays a transaction, and takes the step `fault_at` during the fault."""

    def __init__(self, owner: int, session: Session, transaction: Transaction, version: int, fault_at: int,
                 fault: Fault) -> None:
        super().__init__(daemon=True)
        self.owner, self.session, self.transaction, self.version = owner, session, transaction, version
        self.fault_at, self.fault = fault_at, fault
        self.is_waiting = threading.Event()  # for the fault, or it has ended
        self.has_passed_fault = threading.Event()
        self.history: list[str] = []
        self.versions: set[int] = set()
        self.written: list[tuple[str, int]] = []
        self.savepoints: list[int] = []  # how much was written before each
        self.has_committed: bool | None = False  # None: it cannot know

    def attempt(self, sql: str) -> list[int] | None:
        try:
            rows = self.session.run(sql)
        except Failed as error:
            self.history.append(f"{sql}: {error}")
            if isinstance(error, Closed):
                raise
            return None
        self.history.append(f"{sql}: {rows}")
        return rows

    def run(self) -> None:
        try:
            if self.session.speaks_mysql:
                self.attempt(f"SET SESSION TRANSACTION ISOLATION LEVEL {self.transaction.level}")
            for step, action in enumerate(self.transaction.steps):
                if step == self.fault_at:
                    self.meet_fault(step, action)
                else:
                    self.play(step, action)
        except Closed:
            pass
        finally:
            self.is_waiting.set()
            self.has_passed_fault.set()
            self.session.close()

    def meet_fault(self, step: int, action: str) -> None:
        self.is_waiting.set()
        self.fault.has_begun.wait()
        self.history.append("-- the fault begins")
        if self.fault.statement:
            self.attempt(self.fault.statement(self))
        self.play(step, action)
        self.has_passed_fault.set()
        self.fault.has_ended.wait()
        self.history.append("-- the fault is over")

    def play(self, step: int, action: str) -> None:
        number = self.owner * 100 + step
        query = f"SELECT version FROM watched WHERE owner = {self.owner} AND id = {step % WATCHED_ROWS}"
        savepoint = f"s{len(self.savepoints)}"
        sql = {"begin": self.transaction.opener, "end": self.transaction.end,
               "read": query, "empty read": f"{query} AND version > {self.version}",
               "insert": f"INSERT INTO note VALUES ({self.owner}, {step})",
               "index": f"INSERT INTO memo(rowid, body) VALUES ({number}, 'word{number} and others')",
               "place": f"INSERT INTO box VALUES ({number}, {number}, {number + 1})",
               "savepoint": f"SAVEPOINT s{len(self.savepoints) + 1}",
               "undo": f"ROLLBACK TO SAVEPOINT {savepoint}", "release": f"RELEASE SAVEPOINT {savepoint}"}[action]
        commits = action == "end" and sql != "ROLLBACK"
        if commits:
            self.has_committed = None
        rows = self.attempt(sql)
        if rows is None:
            if commits and not re.search("unknown|check (the data|whether)", self.history[-1]):
                self.has_committed = False
        elif commits:
            self.has_committed = True
        elif action in STORED:
            self.written.append((action, number))
        elif action.endswith("read"):
            self.versions.add(rows[0] if rows else self.version)
        elif action == "savepoint":
            self.savepoints.append(len(self.written))
        elif action == "undo":
            del self.written[self.savepoints[-1]:]
        elif action == "release":
            self.savepoints.pop()

    def find_fault(self, stored: set[tuple[str, int]]) -> str | None:
        """`stored`: the rows of all clients."""
        own = {row for row in stored if row[1] // 100 == self.owner}
        is_whole = own == set(self.written) and self.has_committed is not False
        if not is_whole and (own or self.has_committed):
            fault = f"the transaction is not whole: {sorted(own)} is stored"
        elif len(self.versions) > 1 and self.transaction.level != "READ COMMITTED":
            fault = f"the transaction has read two snapshots at {self.transaction.level}"
        else:
            return None
        return "\n  ".join([f"{fault}, by {type(self.session).__name__}", *self.history])

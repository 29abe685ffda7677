"""Runs a script on Sextant, and repeats its history on MariaDB. No result depends on the clock."""

import json
import re
import urllib.request
from typing import Any

import harness
from interleavings import scripts
from interleavings.model import Model, expect
from interleavings.scripts import DONE, OBSERVER, REFUSED, SESSIONS, SETUP, SQLITE, TABLES, History, Script, Step
from lock_clients import DEADLOCK, DUPLICATE, TIMEOUT, Client, Error, Server

DROP_TABLES = f"DROP TABLE IF EXISTS {', '.join(reversed(TABLES))}"
# A statement can break several constraints, and the servers check them in different orders.
CONSTRAINTS = [DUPLICATE, Error(1451), Error(1452), Error(1644)]
# MariaDB lets no trigger write a table that its statement reads.
TABLE_IN_USE = Error(1442)
OBSERVE = Step(OBSERVER, scripts.READ_ALL)
FIRST_POLL_SECONDS = 0.004


def comparable(answer: Any) -> Any:
    if isinstance(answer, Error):
        return REFUSED if answer in CONSTRAINTS else answer
    return sorted(answer, key=repr) if isinstance(answer, list) else DONE


class SextantRun:
    """If a statement waits for a lock, the holder commits early. Only one statement is thus ever in progress."""

    def __init__(self, cluster: harness.Cluster) -> None:
        self._writer = cluster.node("writer")
        self._clients: dict[str, Client] = {}
        self._began: dict[str, int] = {}  # The position in the history of each open transaction's BEGIN.
        self._undone: set[int] = set()
        self._history: History = []
        self._holders: list[str] = []
        self.waits = self.conflicts = 0

    def play(self, script: Script) -> History:
        """The history leaves out the transactions that failed with 1213, because they must have no effect."""
        with Server(self._writer["mysql"], self._is_waiting).clients(len(SESSIONS) + 1) as (own, *clients):
            self._clients = {SETUP: own, OBSERVER: own, **dict(zip(SESSIONS, clients))}
            own.run("SET foreign_key_checks = 0", DROP_TABLES, "SET foreign_key_checks = 1")
            for step in script + [Step(who, "COMMIT") for who in SESSIONS]:
                if self._applies(step):
                    self._take(step)
                    if step.sql == "COMMIT":
                        self._take(OBSERVE)
            self._take(OBSERVE)
        return [event for position, event in enumerate(self._history) if position not in self._undone]

    def _applies(self, step: Step) -> bool:
        """A transaction can end early, and shrinking removes any step."""
        is_open = step.who in self._began
        if step.sql == scripts.ROLLBACK_TO:
            return is_open and (Step(step.who, scripts.SAVEPOINT), DONE) in self._history[self._began[step.who]:]
        if step.sql in ("COMMIT", "ROLLBACK", scripts.SAVEPOINT):
            return is_open
        return step.sql != "BEGIN" or not is_open

    def _take(self, step: Step) -> None:
        who, sql = step
        answer = self._send_as_sqlite(sql) if who == SQLITE else comparable(self._send(step))
        self._history.append((step, answer))
        if answer == DEADLOCK and who in self._began:
            self.conflicts += 1
            self._clients[who].run("ROLLBACK")
            self._undone |= {position for position in range(self._began.pop(who), len(self._history))
                             if self._history[position][0].who == who}
        elif sql == "BEGIN":
            self._began[who] = len(self._history) - 1
        elif sql in ("COMMIT", "ROLLBACK"):
            del self._began[who]
        elif who in self._began and " INTO " in sql and "holds the write lock" in self._state(self._clients[who]):
            # An insert with triggers can take that lock, and the list does not show who waits for it.
            self._take(Step(who, "COMMIT"))

    def _send(self, step: Step) -> Any:
        client = self._clients[step.who]
        if step.who not in SESSIONS or step.sql == "BEGIN" or self._began.keys() <= {step.who}:
            return client.attempt(step.sql)
        client.start(step.sql)
        while client.is_blocked(FIRST_POLL_SECONDS):
            self.waits += 1
            self._take(Step(self._holders[0], "COMMIT"))
        return client.answer()

    def _state(self, client: Client) -> str:
        return next(str(row[6]) for row in self._clients[OBSERVER].run("SHOW PROCESSLIST") if row[0] == client.id)

    def _is_waiting(self, client: Client) -> bool:
        """The list can still name a holder whose transaction has just ended."""
        ids = self._state(client).partition("waits for a lock of ")[2].split(", ")
        self._holders = [who for who in self._began if str(self._clients[who].id) in ids]
        return bool(self._holders)

    def _send_as_sqlite(self, sql: str) -> Any:
        body = json.dumps({"requests": [{"type": "execute", "stmt": {"sql": sql}}, {"type": "close"}]})
        with urllib.request.urlopen(f"http://{self._writer['http']}/v2/pipeline", body.encode(),
                                    harness.DEADLINE_SECONDS) as response:
            return json.load(response)["results"][0].get("error", DONE)


def runs_alike(schema: str, sql: str, has_orphans: bool) -> bool:
    """Whether a statement avoids the differences of triggers and foreign keys that the guide lists."""
    write = re.match(r"(INSERT|REPLACE|UPDATE|DELETE)\b.*?\b(t\d)", sql)
    if not write:
        return True
    verb, table = write.groups()
    if not checks_alike(schema, table, sql, has_orphans):
        return False
    events = {"INSERT", "DELETE"} if verb == "REPLACE" else {verb, "UPDATE"} if "ON DUPLICATE" in sql else {verb}
    has_clause = re.search("REPLACE|IGNORE|ON DUPLICATE", sql)
    for event, body in re.findall(rf"AFTER (\w+) ON {table} FOR EACH ROW (.*)", schema):
        minds_the_clause = event == "DELETE" or " INTO " in body or has_trigger(schema, body)
        if event in events and ((has_clause and minds_the_clause) or not runs_alike(schema, body, has_orphans)):
            return False
    children = re.findall(rf"CREATE TABLE (\w+) .* REFERENCES {table} .*(?:CASCADE|SET NULL)", schema)
    return verb == "INSERT" or not any(has_trigger(schema, child) for child in children)


def has_trigger(schema: str, text: str) -> bool:
    """Whether a table that `text` names has a trigger."""
    return any(table in text and f" ON {table} " in schema for table in TABLES)


def checks_alike(schema: str, table: str, sql: str, has_orphans: bool) -> bool:
    """SQLite counts violations of foreign keys until a statement ends, and InnoDB checks each changed value at once."""
    replaces = sql.startswith("REPLACE")
    if has_orphans and (replaces or re.search("SET (ref|id) ", sql) or schema.count("REFERENCES") > 1):
        return False
    can_undo_violation = replaces or (sql.startswith("DELETE") and f"AFTER DELETE ON {table}" in schema)
    return not (can_undo_violation and f"REFERENCES {table}" in schema and "NO ACTION" in schema)


def compare_with_mariadb(server: Server, history: History, model: Model) -> int:
    """Returns the position up to which MariaDB could follow a history that `model` has checked.

    MariaDB leaves out a step for which it would wait or has other rules. If that step changed rows, it must stop.
    """
    if any(step.who == SQLITE for step, _ in history):
        return 0
    schema = "\n".join(step.sql for step, _ in history if step.who == SETUP)
    with server.clients(len(SESSIONS) + 1) as (own, *others):
        clients = {SETUP: own, OBSERVER: own, **dict(zip(SESSIONS, others))}
        own.run(DROP_TABLES)
        for client in others:
            client.run("SET innodb_lock_wait_timeout = 0")
        for position, (step, answer) in enumerate(history):
            is_alike = runs_alike(schema, step.sql, position in model.beside_orphans)
            expected = comparable(clients[step.who].attempt(step.sql)) if is_alike or step.who == SETUP else None
            if expected in (None, TIMEOUT, TABLE_IN_USE):
                if position not in model.without_effect:
                    return position
            elif position not in model.snapshot_queries:
                expect(step, answer, expected, "MariaDB")
    return len(history)

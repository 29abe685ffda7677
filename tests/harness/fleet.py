"""A fleet of hosts under a load that notes every failure, for fleet_test.py and bench/fleet."""

import json
import threading
import time
from pathlib import Path
from typing import Any

import pymysql

from harness.agents_on_hosts import AgentsOnHosts

OLD, NEW = ("m1", "m2", "m3"), ("m4", "m5", "m6")
EDGE = "m9"  # it stays when the others go


class Inserts(threading.Thread):
    """Commits a numbered row every `pause` seconds at the edge, over one connection with TLS, and repeats none."""

    def __init__(self, authority: Path, login: str, client: int, pause: float) -> None:
        super().__init__(daemon=True)
        user, password = login.strip().split(":")
        self.connection = pymysql.connect(host=EDGE, user=user, password=password, database="main", autocommit=True,
                                          ssl={"ca": str(authority)})
        self.row = client * 10**9
        self.pause = pause
        self.acknowledged: list[int] = []
        self.times: list[tuple[float, float]] = []  # when each began, and how long it took
        self.failures: list[str] = []
        self.is_stopping = threading.Event()

    def run(self) -> None:
        with self.connection, self.connection.cursor() as cursor:
            while not self.is_stopping.wait(self.pause):
                self.row += 1
                began = time.monotonic()
                try:
                    cursor.execute(f"INSERT INTO ledger VALUES({self.row})")
                    self.acknowledged.append(self.row)
                except pymysql.MySQLError as error:
                    self.failures.append(str(error))
                self.times.append((began, time.monotonic() - began))

    def stop(self) -> None:
        self.is_stopping.set()
        self.join()


class Fleet(AgentsOnHosts):
    def set_up_cluster(self, *flags: str) -> None:
        self.sextant("token", "create")
        for name in OLD:
            self.start(name)
        self.sextant("cluster", "init", "--join", self.join, *flags)

    def add(self, *names: str, flags: tuple[str, ...] = ()) -> None:
        for name in names:
            self.start(name, *flags)
        self.until(lambda: set(names) <= {node["machine"] for node in self.storage() if node["state"] == "up"}, True)

    def fleet(self, *flags: str) -> Any:
        return json.loads(self.observe("fleet", "status", "--output", "json", *flags) or "{}")

    def storage(self) -> list[Any]:
        return list(self.fleet().get("nodes", []))

    def is_at_rest(self, *flags: str) -> bool:
        """Every group has six copies, and nothing moves."""
        fleet = self.fleet(*flags)
        return bool(fleet) and not (fleet["moves_left"] or fleet["unobserved"] or fleet["at_risk"])

    def fill_statement(self, mebibytes: int) -> str:
        return ("CREATE TABLE IF NOT EXISTS bulk(x); WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n "
                f"WHERE i < {mebibytes * 256}) INSERT INTO bulk SELECT randomblob(4000) FROM n")

    def fill(self, mebibytes: int) -> None:
        for done in range(0, mebibytes, 4):
            self.sql(self.fill_statement(min(4, mebibytes - done)))

    def begin_inserts(self, clients: int, pause: float) -> list[Inserts]:
        self.sql("CREATE TABLE ledger(id INTEGER PRIMARY KEY)")
        login = self.sextant("user", "add", "app", "--role", "writer")
        self.start(EDGE, "--storage-nodes", "0", "--no-compute")
        self.until(lambda: f"{EDGE}-edge" in {node["name"] for node in self.nodes()}, True)
        load = [Inserts(self.root / "tls" / "ca.pem", login, client, pause) for client in range(clients)]
        for client in load:
            client.start()
            self.addCleanup(client.stop)
        self.until(lambda: all(client.acknowledged for client in load), True)
        return load

    def remove_old_machines(self) -> None:
        self.sextant("node", "drain", *OLD, "--wait")
        refused = self.spawn("segment", "replace", "--pg", "0", "--from", "m4-a", "--to", "m1-a").communicate()[1]
        self.assertIn("m1-a is drained", refused)
        for name in OLD:
            self.sextant("node", "remove", name)

    def check_inserts(self, load: list[Inserts]) -> int:
        """Stops them. Returns the number of rows."""
        for client in load:
            client.stop()
        self.assertEqual([failure for client in load for failure in client.failures], [])
        acknowledged = sorted(row for client in load for row in client.acknowledged)
        self.assertEqual(list(map(int, self.sql("SELECT id FROM ledger ORDER BY id").split())), acknowledged)
        return len(acknowledged)

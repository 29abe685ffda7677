"""What the cases of `sextant postgres` share: servers, commands and a raw volume."""

import itertools
import json
import subprocess
import unittest
from pathlib import Path
from typing import Any

import harness
import postgres_servers
from postgres_servers import Attach, Postgres

NUMBERS = itertools.count()


class Case(unittest.TestCase):
    """Subclasses set `volume`, the flags that lead to the raw volume."""

    volume: list[str | Path] = []

    def setUp(self) -> None:
        postgres_servers.program("postgres")
        self.sandbox = harness.Sandbox(self.addCleanup)
        self.name = f"s{next(NUMBERS)}"
        self.standby = f"sextant_{self.name}"

    def server(self) -> Postgres:
        return Postgres(self.sandbox, self.addCleanup, f"pg{next(NUMBERS)}")

    def command(self, *words: object, check: bool = True) -> harness.Result:
        return harness.sextant("postgres", *words, "--name", self.name, *self.volume, check=check)

    def status(self) -> Any:
        return json.loads(self.command("status", "--output", "json").stdout)

    def attach(self, server: Postgres, *options: object, address: str = "", env: harness.Environment = None) -> Attach:
        attach = Attach([harness.BIN / "sextant", "postgres", "attach", "--name", self.name, *options, *self.volume,
                         address or server.address], self.sandbox.folder / f"attach{next(NUMBERS)}.log", env)
        self.addCleanup(attach.stop)
        return attach

    def restore(self, *options: object) -> Postgres:
        server = self.server()
        self.command("restore", server.data, "--yes", *options)
        return server.start()


class SecureCase(Case):
    """All its servers share one volume, which they reach with TLS and a login."""

    template: Postgres
    cluster: harness.Cluster

    @classmethod
    def setUpClass(cls) -> None:
        sandbox = harness.Sandbox(cls.addClassCleanup)
        cls.template = cls.make_template(Postgres(sandbox, cls.addClassCleanup, "template"))
        cls.cluster = sandbox.cluster("--secure", "--readers", 0)
        cls.cluster.sextant("database", "create", "wal", "--engine", "raw")
        login = sandbox.folder / "login"
        login.touch(0o600)
        login.write_text(cls.cluster.sextant("user", "add", "pg", "--role", "writer", "--database", "wal").stdout)
        databases = json.loads(cls.cluster.sextant("database", "list", "--output", "json").stdout)
        endpoints = next(database for database in databases["databases"] if database["name"] == "wal")["endpoints"]
        cls.volume = ["--tls-ca", cls.cluster.folder / "tls" / "ca.pem", "--login-file", login,
                      "--endpoints", ",".join(endpoints)]

    @staticmethod
    def make_template(server: Postgres) -> Postgres:
        server.create("--wal-segsize=1").start().sql("CREATE TABLE t(word text)")
        server.stop()
        return server

    def copy_of(self, original: Postgres) -> Postgres:
        server = self.server()
        harness.run("cp", "-a", original.data, server.data)
        return server

    def protected(self, *options: object) -> tuple[Postgres, Attach]:
        server = self.copy_of(self.template).start()
        server.set("synchronous_standby_names", self.standby)
        return server, self.attach(server, *options).await_protection()

    def detach(self, server: Postgres, attach: Attach) -> None:
        attach.kill()
        harness.wait_until(lambda: server.sql("SELECT active FROM pg_replication_slots") == "f", "a free slot")
        server.sql(f"SELECT pg_drop_replication_slot('{self.standby}')")

    @staticmethod
    def insert(server: Postgres, word: str) -> str:
        """Returns a time after the commit."""
        return server.sql(f"INSERT INTO t VALUES ('{word}')",
                          "SELECT to_char(clock_timestamp() AT TIME ZONE 'UTC', 'YYYY-MM-DD\"T\"HH24:MI:SS.US\"Z\"')")

    def assert_words(self, server: Postgres, words: str) -> None:
        self.assertEqual(server.sql("SELECT string_agg(word, '' ORDER BY word) FROM t"), words)

    def start_waiting_commit(self, server: Postgres, word: str) -> "subprocess.Popen[str]":
        client = self.sandbox.server(*server.psql(), "-c", f"INSERT INTO t VALUES ('{word}')")
        client.wait_until(lambda: server.waiting_commits() == 1, "a commit that waits")
        return client.process

    @staticmethod
    def write_segments(server: Postgres, count: int) -> None:
        server.sql(*["SELECT pg_logical_emit_message(false, '', ''), pg_switch_wal()", "CHECKPOINT"] * count)

    def await_stored(self, server: Postgres, lsn: str) -> None:
        harness.wait_until(lambda: server.sql(f"SELECT '{self.status()['wal_end']}'::pg_lsn >= '{lsn}'") == "t",
                           f"the WAL up to {lsn}")

    def logs(self) -> dict[str, Any]:
        listed = harness.sextant("log", "list", *self.volume, "--output", "json").stdout
        return {log["name"].split("/", 2)[2]: log for log in json.loads(listed)["logs"]
                if log["name"].startswith(f"postgres/{self.name}/")}

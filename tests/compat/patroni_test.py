#!/usr/bin/env python3
"""A failover by Debian's Patroni, with the configuration of the guide, on separate hosts.

PGBENCH_SCALE sets the size of the database.
"""

import os
import re
import subprocess
import time
import unittest
from pathlib import Path

import harness
import postgres_servers
from harness import hosts, outside
from harness.agents_on_hosts import AgentsOnHosts

GUIDE = (harness.ROOT / "docs" / "guides" / "postgres-failover.md").read_text()
SCALE = os.environ.get("PGBENCH_SCALE", "1")
ETCD = "10.0.0.1:2379"
AS_SUPERUSER = {"PGUSER": "postgres", "PGPASSWORD": "CHANGE-ME-1", "PGDATABASE": "postgres", "PGCONNECT_TIMEOUT": "30"}


def from_guide(pattern: str) -> str:
    found = re.search(pattern, GUIDE, re.DOTALL)
    assert found, f"the guide lacks {pattern}"
    return found[1]


def psql(host: str) -> list[object]:
    return [postgres_servers.program("psql"), "-XAtq", "-v", "ON_ERROR_STOP=1", "-h", host]


def query(host: str, statement: str) -> str:
    """Empty while the server does not answer."""
    return harness.run(*psql(host), "-c", statement, env=AS_SUPERUSER, check=False).stdout.strip()


class Pair:
    """A primary and its standby, with a client that prints each row that is acknowledged."""

    def __init__(self, primary: str, standby: str, folder: Path) -> None:
        self.primary, self.standby = primary, standby
        self.ledger = folder / f"ledger-{primary}.log"

    def acknowledged(self) -> set[str]:
        return {line for line in self.ledger.read_text().splitlines() if line.isdigit()}

    def lost_rows(self) -> set[str]:
        return self.acknowledged() - set(query(self.standby, "SELECT id FROM ledger").split())


class PatroniTest(AgentsOnHosts):
    def setUp(self) -> None:
        super().setUp()
        self.programs: list[harness.Server] = []
        self.addCleanup(self.stop_all)
        self.protected = Pair("db1", "db2", self.root)
        self.control = Pair("db3", "db4", self.root)
        self.pairs = (self.protected, self.control)

    def stop_all(self) -> None:
        for name in list(self.network.holders):
            self.network.power_off(name)
        for program in self.programs:
            program.process.kill()
            program.stop()

    def observe(self, *arguments: str) -> str:
        """A failure also shows the ends of the logs."""
        logs = [f"--- {log.name}\n{log.read_text()[-2500:]}" for log in sorted(self.root.glob("*.log"))
                if arguments == ("fleet", "status") and log.name.startswith(("attach", "patroni"))]
        return super().observe(*arguments) + "".join(logs)

    def run_program(self, name: str, *command: object, env: harness.Environment = None) -> None:
        path = {"PATH": f"{harness.BIN}:{os.environ['PATH']}"}
        self.programs.append(harness.Server(command, self.root / f"{name}.log", {**path, **(env or {})}))

    def adapted(self, text: str, host: str = "") -> str:
        """The hosts share one file system, so each gets folders of its own."""
        for old, new in (("/etc/sextant", self.root), ("etcd1:2379,etcd2:2379,etcd3:2379", ETCD),
                         ("/usr/lib/postgresql/15/bin", postgres_servers.program("postgres").parent),
                         ("/var/lib/postgresql", self.root / host), ("/var/run/postgresql", self.root / host),
                         ("/etc/patroni", self.root / host)):
            text = text.replace(old, str(new))
        return text

    def set_up_sextant(self) -> None:
        self.sextant("token", "create")
        for name in ("m1", "m2", "m3"):
            self.network.boot(name, f"10.0.1.{name[1:]}")
        for name in ("m1", "m2", "m3"):
            self.start(name)
        self.sextant("cluster", "init", "--join", self.join, "--engine", "raw")
        (self.root / "login").touch(0o600)
        (self.root / "login").write_text(self.sextant("user", "add", "pg", "--role", "writer"))
        (self.root / "ca.pem").symlink_to(self.root / "tls" / "ca.pem")
        script = self.root / "postgres"
        script.write_text(self.adapted(from_guide("```sh\n(.*?)```")).replace(":7002/wal", ":7002/main"))
        script.chmod(0o755)

    def start_patroni(self, pair: Pair, host: str) -> None:
        config = self.adapted(from_guide("```yaml\n(.*?)```"), host).replace("db1", host)
        if pair is self.control:
            config = config[:config.index("  recovery_conf:")].replace("scope: main", "scope: control")
        (self.root / host).mkdir(exist_ok=True)
        (self.root / host / "config.yml").write_text(config)
        self.network.boot(host, f"10.0.2.{host[2:]}")
        subprocess.run(self.network.on(host, "mount", "-t", "tmpfs", "none", "/dev/shm"), check=True)
        # The test's namespace has only the user root, so that user gets another name here.
        self.run_program(f"patroni-{host}", *self.network.on(
            host, "unshare", "--ipc", "--map-user=postgres", "--map-group=postgres", outside.debian("patroni"),
            str(self.root / host / "config.yml")), env={"LC_ALL": "C"})

    def await_role(self, host: str, is_standby: bool) -> None:
        self.until(lambda: query(host, "SELECT pg_is_in_recovery()"), "t" if is_standby else "f")

    def await_report(self, text: str) -> None:
        self.until(lambda: any(text in log.read_text() for log in self.root.glob("attach-*.log")), True)

    def protect(self) -> None:
        passwords = self.root / "pgpass"
        passwords.touch(0o600)
        passwords.write_text(from_guide("the line `(.*?)`"))
        attach = self.adapted(from_guide(r"\n    (/etc/sextant/postgres attach .*?)\n")).split()
        for name in ("m1", "m2"):
            self.run_program(f"attach-{name}", *self.network.on(name, *attach), env={"PGPASSFILE": str(passwords)})
        self.await_report("attached: db1")
        harness.run(*self.adapted(from_guide(r"\n    (patronictl .*?)\n"), "db1").split())
        self.await_report("Z protected: db1")

    def start_load(self, pair: Pair, scale: str) -> None:
        pgbench = postgres_servers.program("pgbench")
        harness.run(pgbench, "-iq", "-s", scale, "-h", pair.primary, env=AS_SUPERUSER)
        query(pair.primary, "CREATE TABLE ledger(id int PRIMARY KEY)")
        self.until(lambda: query(pair.standby, "SELECT count(*) FROM ledger"), "0")
        script = self.root / f"ledger-{pair.primary}.sql"
        script.write_text("SELECT format('INSERT INTO ledger VALUES (%s) RETURNING id', i), "
                          "'DO $$BEGIN PERFORM pg_sleep(0.02); END$$' FROM generate_series(1, 30000) i \\gexec\n")
        self.run_program(f"pgbench-{pair.primary}", pgbench, "-nN", "-c", 2, "-R", 50, "-T", 600, "-h", pair.primary,
                         env=AS_SUPERUSER)
        self.run_program(pair.ledger.stem, *psql(pair.primary), "-f", script, env=AS_SUPERUSER)

    def await_commits(self, count: int) -> None:
        wanted = {pair: len(pair.acknowledged()) + count for pair in self.pairs}
        self.until(lambda: all(len(pair.acknowledged()) >= rows for pair, rows in wanted.items()), True)

    def test_a_failover_keeps_every_acknowledged_row_and_the_control_does_not(self) -> None:
        self.run_program("etcd", outside.debian("etcd"), "--data-dir", self.root / "etcd", "--listen-client-urls",
                         f"http://{ETCD}", "--advertise-client-urls", f"http://{ETCD}")
        for pair in self.pairs:
            self.start_patroni(pair, pair.primary)
        self.set_up_sextant()
        for pair in self.pairs:
            self.until(lambda: query(pair.primary, "SELECT count(*) FROM pg_roles WHERE rolname = 'replicator'"), "1")
            self.start_patroni(pair, pair.standby)
        self.protect()
        self.start_load(self.protected, SCALE)
        self.start_load(self.control, "1")
        self.await_commits(20)
        self.until(lambda: query(self.control.standby, "SELECT count(*) > 0 FROM ledger"), "t")
        self.say("both pairs run")

        writer = self.machine_of_writer("main")
        for pair in self.pairs:
            cut = hosts.ip("route", "add", "blackhole", self.network.addresses[pair.primary])
            subprocess.run(self.network.on(pair.standby, *cut), check=True)
        self.await_commits(150)
        self.assertNotEqual(self.protected.lost_rows(), set())
        for name in (self.protected.primary, writer, self.control.primary):
            self.network.power_off(name)
        failed_at = time.monotonic()

        # Patroni reports the end of its ttl, which does not depend on Sextant or on the data.
        log = self.root / "patroni-db2.log"
        harness.wait_until(lambda: "by acquiring session lock" in log.read_text(), "the leader lock")
        elected_at = time.monotonic()
        harness.wait_until(lambda: query("db2", "INSERT INTO ledger VALUES (0) RETURNING id") == "0", "a commit")
        self.say(f"at scale {SCALE}, db2 is elected after {elected_at - failed_at:.1f} s, "
                 f"and commits {time.monotonic() - elected_at:.1f} s later")
        self.await_report("Z protected: db2")
        self.assertEqual(self.protected.lost_rows(), set())
        self.assertEqual(query("db2", "SELECT (SELECT sum(abalance) FROM pgbench_accounts) = sum(delta) "
                                      "FROM pgbench_history"), "t")
        self.assertFalse(any("new generation" in log.read_text() for log in self.root.glob("attach-*.log")))

        self.await_role(self.control.standby, is_standby=False)
        self.assertEqual(query(self.control.standby, "SELECT count(*) > 0 FROM ledger"), "t")
        self.assertNotEqual(self.control.lost_rows(), set())
        self.say(f"the control has lost {len(self.control.lost_rows())} of {len(self.control.acknowledged())} rows")
        self.switch_back()

    def switch_back(self) -> None:
        """The old primary returns as a standby, and takes over again."""
        for name in ("db3", "db4"):
            if name in self.network.holders:
                self.network.power_off(name)
        heal = hosts.ip("route", "delete", "blackhole", self.network.addresses["db1"])
        subprocess.run(self.network.on("db2", *heal), check=True)
        self.start_patroni(self.protected, "db1")
        self.until(lambda: query("db1", "SELECT pg_is_in_recovery() FROM ledger WHERE id = 0"), "t")
        patronictl = [outside.debian("patronictl"), "-c", self.root / "db2" / "config.yml"]
        self.until(lambda: "Successfully" in harness.run(*patronictl, "switchover", "--force", "--candidate", "db1",
                                                         check=False).stdout, True)
        self.until(lambda: query("db1", "INSERT INTO ledger VALUES (-1) RETURNING id"), "-1")
        self.await_report("db1:5432: PostgreSQL " + query("db1", "SHOW server_version_num")[:2] + " streams timeline 3")
        self.say("db1 is the primary again")


if __name__ == "__main__":
    hosts.enter_namespaces()
    unittest.main()

#!/usr/bin/env python3
"""`sextant postgres` with a real PostgreSQL: faults under load, fencing, restores, promotions and refusals."""

import os
import signal

import harness
import postgres_servers
from postgres_cases import histories, restores, setups, stored, takeovers
from postgres_cases.base import Case

LEDGER_CLIENTS = 3
PGBENCH_CLIENTS = 2


class FaultTest(Case):
    def setUp(self):
        super().setUp()
        self.cluster = self.sandbox.cluster("--readers", 1, "--engine", "raw")
        self.volume = ["--dir", self.cluster.folder]

    def start_load(self, server):
        server.run("pgbench", "-iq", server.address)
        server.sql("CREATE TABLE ledger(id int PRIMARY KEY, body text)")
        self.sandbox.server(postgres_servers.program("pgbench"), "-nN", "-c", PGBENCH_CLIENTS, "-R", 200, "-T", 600,
                            server.address)
        script = self.sandbox.folder / "ledger.sql"
        script.write_text("SELECT format('INSERT INTO ledger VALUES (%1$s, repeat(md5(%1$L), 8)) RETURNING id', i), "
                          "'DO $$BEGIN PERFORM pg_sleep(0.005); END$$' "
                          f"FROM generate_series(:first, 150000, {LEDGER_CLIENTS}) i \\gexec\n")
        script.chmod(0o644)
        self.clients = [harness.Server([*server.psql(), "-v", f"first={i}", "-f", script],
                                       self.sandbox.folder / f"acked{i}") for i in range(LEDGER_CLIENTS)]
        for client in self.clients:
            self.addCleanup(client.stop)

    def acknowledged(self):
        return {line for client in self.clients for line in client.log.read_text().splitlines() if line.isdigit()}

    def await_commits(self, unless=lambda: False):
        before = len(self.acknowledged())
        harness.wait_until(lambda: len(self.acknowledged()) >= before + 200 or unless(), "more commits")

    def lost_rows(self, is_synchronous):
        old = self.server().create().start()
        attach = self.attach(old).await_line("synchronous_standby_names is ''")
        if is_synchronous:
            old.set("synchronous_standby_names", self.standby)
            attach.await_protection()
        self.start_load(old)
        self.await_commits()
        for target in ("az2", "writer"):
            self.cluster.sextant("cluster", "kill", target)
            self.await_commits()
        written = old.sql("SELECT pg_current_wal_flush_lsn()")
        attach.wait_until(lambda: old.sql(f"SELECT bool_or(flush_lsn >= '{written}') FROM pg_stat_replication") == "t",
                          "WAL at the new writer")

        # Nothing that PostgreSQL writes from here on is ever stored.
        last_node = self.cluster.node("reader-1")["pid"]
        os.kill(last_node, signal.SIGSTOP)
        try:
            self.await_commits(unless=lambda: old.waiting_commits() == LEDGER_CLIENTS + PGBENCH_CLIENTS)
            old.destroy()
            attach.kill()
        finally:
            os.kill(last_node, signal.SIGKILL)
        for client in self.clients:
            client.process.wait(harness.DEADLINE_SECONDS)
        self.cluster.sextant("cluster", "start", "writer")

        new = self.restore()
        self.attach(new).await_protection()
        new.run("pg_amcheck", "--install-missing", "--heapallindexed", new.address)
        self.assertEqual(new.sql("SELECT sum(abalance) FROM pgbench_accounts"),
                         new.sql("SELECT sum(delta) FROM pgbench_history"))
        return self.acknowledged() - set(new.sql("SELECT id FROM ledger WHERE body = repeat(md5(id::text), 8)").split())

    def test_every_acknowledged_row_survives_a_zone_the_writer_and_the_server(self):
        self.assertEqual(self.lost_rows(is_synchronous=True), set())

    def test_control_rows_are_lost_if_commits_do_not_wait(self):
        self.assertNotEqual(self.lost_rows(is_synchronous=False), set())


class SecureClusterTest(histories.Histories, restores.Restores, setups.Setups, takeovers.Takeovers):
    """The subjects form one class, because each class starts a cluster."""


class StoredLogsTest(stored.StoredLogs):
    """Each case imports its logs into a cluster of its own."""


if __name__ == "__main__":
    harness.main()

#!/usr/bin/env python3
"""`sextant postgres` with a real PostgreSQL: faults under load, fencing, restores, promotions and refusals."""

import itertools
import json
import os
import shutil
import signal
import subprocess
import unittest

import postgres_servers
import support
from postgres_servers import Attach, Postgres

LEDGER_CLIENTS = 3
PGBENCH_CLIENTS = 2
NUMBERS = itertools.count()
FIRST_RELEASE = support.ROOT.parent / "shared" / "releases" / "f540fe2" / "bin.tar.zst"


class Case(unittest.TestCase):
    """Subclasses set `volume`, the flags that lead to the raw volume."""

    volume = []

    def setUp(self):
        postgres_servers.program("postgres")
        self.sandbox = support.Sandbox(self.addCleanup)
        self.name = f"s{next(NUMBERS)}"
        self.standby = f"sextant_{self.name}"

    def server(self):
        return Postgres(self.sandbox, self.addCleanup, f"pg{next(NUMBERS)}")

    def command(self, *words, check=True):
        return support.sextant("postgres", *words, "--name", self.name, *self.volume, check=check)

    def status(self):
        return json.loads(self.command("status", "--output", "json").stdout)

    def attach(self, server, *options, address=None, programs=support.BIN, env=None):
        attach = Attach([programs / "sextant", "postgres", "attach", "--name", self.name, *options, *self.volume,
                         address or server.address], self.sandbox.folder / f"attach{next(NUMBERS)}.log", env)
        self.addCleanup(attach.stop)
        return attach

    def restore(self, *options):
        server = self.server()
        self.command("restore", server.data, "--yes", *options)
        return server.start()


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
        self.clients = [support.Server([*server.psql(), "-v", f"first={i}", "-f", script],
                                       self.sandbox.folder / f"acked{i}") for i in range(LEDGER_CLIENTS)]
        for client in self.clients:
            self.addCleanup(client.stop)

    def acknowledged(self):
        return {line for client in self.clients for line in client.log.read_text().splitlines() if line.isdigit()}

    def await_commits(self, unless=lambda: False):
        before = len(self.acknowledged())
        support.wait_until(lambda: len(self.acknowledged()) >= before + 200 or unless(), "more commits")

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
            client.process.wait(support.DEADLINE_SECONDS)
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


class SecureClusterTest(Case):
    """All its servers share one volume, which they reach with TLS and a login."""

    @classmethod
    def setUpClass(cls):
        sandbox = support.Sandbox(cls.addClassCleanup)
        cls.template = Postgres(sandbox, cls.addClassCleanup, "template").create("--wal-segsize=1").start()
        cls.template.sql("CREATE TABLE t(word text)")
        cls.template.stop()
        cls.cluster = sandbox.cluster("--secure", "--readers", 0)
        cls.cluster.sextant("database", "create", "wal", "--engine", "raw")
        login = sandbox.folder / "login"
        login.touch(0o600)
        login.write_text(cls.cluster.sextant("user", "add", "pg", "--role", "writer", "--database", "wal").stdout)
        databases = json.loads(cls.cluster.sextant("database", "list", "--output", "json").stdout)
        endpoints = next(database for database in databases["databases"] if database["name"] == "wal")["endpoints"]
        cls.volume = ["--tls-ca", cls.cluster.folder / "tls" / "ca.pem", "--login-file", login,
                      "--endpoints", ",".join(endpoints)]

    def copy_of(self, original):
        server = self.server()
        support.run("cp", "-a", original.data, server.data)
        return server

    def protected(self, *options):
        server = self.copy_of(self.template).start()
        server.set("synchronous_standby_names", self.standby)
        return server, self.attach(server, *options).await_protection()

    @staticmethod
    def insert(server, word):
        """Returns a time after the commit."""
        return server.sql(f"INSERT INTO t VALUES ('{word}')",
                          "SELECT to_char(clock_timestamp() AT TIME ZONE 'UTC', 'YYYY-MM-DD\"T\"HH24:MI:SS.US\"Z\"')")

    def assert_words(self, server, words):
        self.assertEqual(server.sql("SELECT string_agg(word, '' ORDER BY word) FROM t"), words)

    def start_waiting_commit(self, server, word):
        client = self.sandbox.server(*server.psql(), "-c", f"INSERT INTO t VALUES ('{word}')")
        client.wait_until(lambda: server.waiting_commits() == 1, "a commit that waits")
        return client.process

    @staticmethod
    def write_segments(server, count):
        server.sql(*["SELECT pg_logical_emit_message(false, '', ''), pg_switch_wal()", "CHECKPOINT"] * count)

    def await_stored(self, server, lsn):
        support.wait_until(lambda: server.sql(f"SELECT '{self.status()['wal_end']}'::pg_lsn >= '{lsn}'") == "t",
                           f"the WAL up to {lsn}")

    def logs(self):
        listed = support.sextant("log", "list", *self.volume, "--output", "json").stdout
        return {log["name"].split("/", 2)[2]: log for log in json.loads(listed)["logs"]
                if log["name"].startswith(f"postgres/{self.name}/")}

    def test_a_restore_fences_the_old_server_and_a_copy_does_not(self):
        old, attach = self.protected()
        self.insert(old, "a")
        copy = self.restore("--copy")
        self.insert(copy, "x")
        self.assert_words(copy, "ax")
        self.assertIn("test copy", self.attach(copy).await_failure())
        unconfirmed = self.command("restore", self.server().data, check=False)
        self.assertIn("is running and attached", unconfirmed.stderr)
        self.insert(old, "b")

        new = self.restore()
        self.assertIn("fenced", attach.await_failure())
        lost = self.start_waiting_commit(old, "y")
        self.assertIn("this server is fenced", self.attach(old).await_failure())
        self.assertIn("test copy", self.attach(copy).await_failure())
        self.assertEqual(self.status()["awaited_timeline"], 2)

        kept = self.start_waiting_commit(new, "c")
        attach = self.attach(new).await_protection()
        self.assertEqual(kept.wait(support.DEADLINE_SECONDS), 0)
        self.assertIn("this server is fenced", self.attach(old).await_failure())
        self.insert(new, "d")
        self.assertIsNone(lost.poll())

        new.destroy()
        third = self.restore("--unprotected")
        self.assertIn("fenced", attach.await_failure())
        self.insert(third, "e")
        self.assert_words(third, "abcde")
        self.assertFalse((third.data / "sextant_recovery").exists())

    def test_restores_to_times_on_several_timelines(self):
        first, _ = self.protected()
        after_a = self.insert(first, "a")
        self.write_segments(first, 1)
        after_b = self.insert(first, "b")

        second = self.restore("--as-of", after_a)
        self.attach(second).await_protection()
        after_c = self.insert(second, "c")
        self.insert(second, "d")
        self.assert_words(second, "acd")

        never_attached = self.restore("--as-of", after_b)
        self.assert_words(never_attached, "ab")
        fourth = self.restore("--as-of", after_c)
        self.assertIn("this server is fenced", self.attach(never_attached).await_failure())
        self.attach(fourth).await_protection()
        self.insert(fourth, "e")
        fifth = self.restore()
        self.assert_words(fifth, "ace")
        self.assertEqual([server.timeline() for server in (first, second, never_attached, fourth, fifth)],
                         [1, 2, 3, 4, 5])

    def test_old_and_interrupted_backups_and_their_wal_are_deleted(self):
        options = ("--backup-wal-size", "2MiB", "--keep-backups", 2)
        server, attach = self.protected(*options)
        early = self.insert(server, "a")
        # The next backup cannot begin while the checkpointer is stopped.
        checkpointer = int(server.sql("SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'"))
        os.kill(checkpointer, signal.SIGSTOP)
        try:
            server.sql(*["SELECT pg_logical_emit_message(false, '', ''), pg_switch_wal()"] * 2)
            attach.wait_until(lambda: "base/2" in self.logs(), "the second backup")
            self.insert(server, "b")
            attach.kill()
        finally:
            os.kill(checkpointer, signal.SIGCONT)
        self.assertEqual([backup["id"] for backup in self.status()["backups"]], [1])

        attach = self.attach(server, *options).await_line("3 is complete")
        middle = self.insert(server, "c")
        self.write_segments(server, 2)
        attach.await_line("4 is complete")
        self.insert(server, "d")
        logs = self.logs()
        self.assertEqual(set(logs), {"catalog", "requests", "wal", "base/3", "base/4"})
        self.assertGreater(logs["wal"]["start"], 0)
        refused = self.command("restore", self.sandbox.folder / "none", "--as-of", early, check=False)
        self.assertIn("no base backup leads to that time", refused.stderr)
        self.assert_words(self.restore("--copy", "--as-of", self.status()["restorable"]["from"]), "ab")
        self.assert_words(self.restore("--copy", "--as-of", middle), "abc")
        self.assert_words(self.restore("--copy"), "abcd")

        self.assertEqual(self.command("delete", check=False).returncode, 2)
        self.command("delete", "--yes")
        attach.await_failure()
        self.assertIn("Another volume may protect it", self.attach(server).await_failure())
        self.assertEqual(self.logs(), {})

    def test_restarts_and_a_promoted_standby_continue_the_wal(self):
        server, attach = self.protected()
        for word, mode in (("a", "fast"), ("b", "immediate")):
            server.stop(mode)
            self.insert(server.start(), word)
        attach.await_protection(count=2).kill()
        waiting = self.start_waiting_commit(server, "c")
        attach = self.attach(server).await_protection()
        self.assertEqual(waiting.wait(support.DEADLINE_SECONDS), 0)
        server.set("synchronous_commit", "local")
        attach.await_line("not protected: commits need not wait for Sextant, because synchronous_commit is 'local'")
        attach.kill()

        self.insert(server, "d")
        server.set("synchronous_commit", "on")
        server.stop()
        standby = self.copy_of(server)
        (standby.data / "standby.signal").touch()
        attach = self.attach(standby.start()).await_line("is in recovery")
        standby.sql("SELECT pg_promote()")
        attach.await_protection()
        self.insert(standby, "e")
        self.assertIn("is fenced: it lacks the stored timeline 2", self.attach(server.start()).await_failure())
        self.assert_words(self.restore(), "abcde")

    def test_attach_says_that_commits_wait_while_the_volume_has_no_quorum(self):
        server, attach = self.protected()
        self.cluster.sextant("cluster", "kill", "az1", "az2")
        try:
            commit = self.start_waiting_commit(server, "a")
            attach.await_line("waiting: the volume does not answer")
        finally:
            self.cluster.sextant("cluster", "start", "az1", "az2")
        attach.await_protection(2)
        self.assertEqual(commit.wait(support.DEADLINE_SECONDS), 0)

    def test_refuses_another_server_and_another_history(self):
        server, attach = self.protected()
        server.stop()
        twin, behind = self.copy_of(server), self.copy_of(server)
        self.insert(server.start(), "a")
        (behind.data / "standby.signal").touch()
        behind.start().sql("SELECT pg_promote()")
        self.assertIn("commits are stored after that", self.attach(behind).await_failure())
        self.assertIn("another server", self.attach(self.server().create().start()).await_failure())
        self.assertIn("its timeline 1 ends at", self.attach(twin.start()).await_failure())
        twin.sql("SET synchronous_commit = local", "INSERT INTO t SELECT 'x' FROM generate_series(1, 3000)")
        self.assertIn("it has other WAL", self.attach(twin).await_failure())
        self.insert(server, "b")
        self.assertIsNone(attach.process.poll())

    def test_a_return_to_a_snapshot_is_refused_at_a_segment_boundary(self):
        server, attach = self.protected()
        server.stop()
        snapshot = self.copy_of(server)
        self.insert(server.start(), "a")
        server.sql("SELECT pg_switch_wal()")
        self.await_stored(server, server.sql("SELECT pg_current_wal_flush_lsn()"))
        server.destroy()
        attach.kill()
        end = self.status()["wal_end"]

        snapshot.start().sql("SET synchronous_commit = local", "INSERT INTO t VALUES ('b')", "SELECT pg_switch_wal()",
                             "INSERT INTO t VALUES ('c')")
        self.assertRegex(self.attach(snapshot).await_failure(), f"history diverges.* --new-generation {end}")
        self.attach(snapshot, "--new-generation", end).await_protection()
        self.assert_words(self.restore("--copy"), "bc")
        self.assert_words(self.restore("--copy", "--as-of", self.status()["earlier_restorable"][0]["to"]), "a")

    def test_a_gap_and_the_minimal_level_each_begin_a_generation(self):
        def detach():
            attach.kill()
            support.wait_until(lambda: server.sql("SELECT active FROM pg_replication_slots") == "f", "a free slot")
            server.sql(f"SELECT pg_drop_replication_slot('{self.standby}')")

        server, attach = self.protected()
        self.insert(server, "a")
        detach()
        in_gap = server.sql("SET synchronous_commit = local", "INSERT INTO t VALUES ('b')", "SELECT now()")
        self.write_segments(server, 3)
        attach = self.attach(server).await_line("the server has removed its WAL").await_protection()
        refused = self.command("restore", self.sandbox.folder / "none", "--as-of", in_gap, check=False)
        self.assertIn("no base backup leads to that time", refused.stderr)

        server.set("wal_keep_size", "64MB")
        detach()
        server.stop()
        server.start("wal_level=minimal", "max_wal_senders=0", "synchronous_commit=local")
        server.sql("BEGIN", "TRUNCATE t", "INSERT INTO t VALUES ('c')", "COMMIT")
        server.stop()
        self.attach(server.start()).await_line("wal_level=minimal").await_protection()
        self.insert(server, "d")
        self.assert_words(self.restore("--copy"), "cd")

        first = self.restore("--as-of", self.status()["earlier_restorable"][-1]["to"])
        self.attach(first).await_protection()
        self.insert(first, "e")
        self.assert_words(self.restore("--copy"), "ae")

    def test_targets_are_commit_times_positions_and_restore_points(self):
        server, attach = self.protected()
        attach.kill()
        local = "SET synchronous_commit = local"
        time = server.sql(local, "INSERT INTO t VALUES ('a')", "SET timezone = 'Asia/Kolkata'", "SELECT now()")
        lsn = server.sql(local, "INSERT INTO t VALUES ('b')", "SELECT pg_current_wal_lsn()")
        self.write_segments(server, 1)
        server.sql(local, "INSERT INTO t VALUES ('c')", "SELECT pg_create_restore_point('before')", "DELETE FROM t")
        self.attach(server).await_protection()
        self.assertEqual(json.loads(self.command("backup", "--output", "json").stdout)["id"], 2)
        for words, *target in (("a", "--as-of", time), ("ab", "--as-of", lsn), ("abc", "--restore-point", "before")):
            self.assert_words(self.restore("--copy", *target), words)

    def test_a_replay_that_stops_short_is_noticed(self):
        server, _ = self.protected()
        for word in "ab":
            self.insert(server, word)
            self.write_segments(server, 1)
        self.insert(server, "c")
        new = self.server()
        self.command("restore", new.data, "--yes")
        segment = sorted((new.data / "sextant_recovery").glob("0*"))[-2]
        segment.rename(new.home / "moved")
        self.assertRaisesRegex(AssertionError, "could not restore file", new.start)
        segment.write_bytes(bytes((new.home / "moved").stat().st_size))
        self.assertIn("the server's replay has ended at", self.attach(new.start()).await_failure())

    def standby_of(self, primary, *settings):
        standby = self.server()
        standby.run("pg_basebackup", "-D", standby.data, "-d", primary.address, "-R", "-c", "fast", "-N")
        return standby.start("wal_keep_size=64MB", *settings)

    def fetch_for(self, standby):
        """The user of PostgreSQL may have no access to the programs under test and to their files."""
        words = [shutil.copy(word, standby.home) if isinstance(word, os.PathLike) else word
                 for word in (support.BIN / "sextant", "postgres", "fetch", "--name", self.name, *self.volume)]
        for file in standby.home.iterdir():
            postgres_servers.give(file)
        return " ".join(words)

    def test_standbys_take_over_from_behind_from_inside_a_record_and_from_ahead(self):
        first, attach = self.protected()
        first.sql("CREATE ROLE plain LOGIN REPLICATION")
        attach.kill()
        second, third = self.standby_of(first), self.standby_of(first)
        hosts = f"host={first.home},{second.home},{third.home} port={first.port},{second.port},{third.port}"
        attach = self.attach(first, address=f"{hosts} user={postgres_servers.USER}").await_protection()
        for standby in (second, third):
            standby.set("primary_conninfo", "host=/nonexistent")
            support.wait_until(lambda: standby.sql("SELECT count(*) FROM pg_stat_wal_receiver WHERE status = "
                                                   "'streaming'") == "0", "the end of the stream")
        self.insert(first, "a")
        self.write_segments(first, 1)
        self.insert(first, "b")
        # The WAL writer flushes only the whole pages of this record.
        inside = first.sql("SELECT pg_current_wal_insert_lsn() + 90000")
        large = "SELECT pg_logical_emit_message(true, '', repeat('x', 100000))"
        self.sandbox.server(*first.psql(), "-c", "BEGIN", "-c", large, "-c", "SELECT pg_sleep(600)")
        self.await_stored(first, inside)

        self.assertIn("has no restore_command", self.command("promote", second.address, check=False).stderr)
        plain = self.command("promote", second.address, "user=plain", "dbname=postgres", check=False)
        self.assertIn("as a superuser", plain.stderr)
        second.set("restore_command", "false")
        stuck = self.command("promote", second.address, "--timeout-ms", "1000", check=False)
        self.assertRegex(stuck.stderr, "replay stays at .* Nothing was fenced")
        self.assertIsNone(self.status()["fenced_timeline"])
        second.set("restore_command", f"{self.fetch_for(second)} %f %p")
        second.set("synchronous_standby_names", "")
        self.assertIn("would not have waited", self.command("promote", second.address).stderr)
        self.assert_words(second, "ab")
        self.assertIn("/nonexistent", second.sql("SHOW primary_conninfo"))
        lost = self.start_waiting_commit(first, "x")
        attach.await_line("this server is fenced")
        second.sql("SELECT pg_promote()")
        attach.await_line(f"Z protected: {second.home}")
        self.insert(second, "c")
        self.assertIsNone(lost.poll())

        # The third follows through the volume, and then streams more than the volume gets.
        fetch = self.fetch_for(third)
        third.set("restore_command", f"{fetch} %f %p")
        third.set("primary_conninfo", second.address)
        attach.kill()
        name = second.sql("SET synchronous_commit = local", "INSERT INTO t VALUES ('d')",
                          "SELECT pg_walfile_name(pg_current_wal_lsn())")
        support.wait_until(lambda: third.sql("SELECT count(*) FROM t") == "4", "the standby's replay")
        second.destroy()
        shorter = support.run(*fetch.split(), name, third.data / "pg_wal" / "fetched", check=False)
        self.assertIn("the standby has all of", shorter.stderr)
        self.command("promote", third.address)
        third.sql("SELECT pg_promote()")
        self.attach(third).await_protection()
        self.insert(third, "e")
        self.assert_words(self.restore("--copy"), "abcde")

    def test_a_server_of_the_first_release_is_restored_and_attached(self):
        if not FIRST_RELEASE.exists():
            self.skipTest("no release 0.4.0")
        support.run("tar", "--zstd", "-xf", FIRST_RELEASE, "-C", self.sandbox.folder, "bin/sextant")
        released = self.sandbox.folder / "bin"
        first = self.copy_of(self.template).start()
        first.set("synchronous_standby_names", self.standby)
        self.attach(first, programs=released).await_protection()
        self.insert(first, "a")
        second = self.server()
        support.run(released / "sextant", "postgres", "restore", second.data, "--name", self.name, *self.volume)
        self.assert_words(self.restore("--copy"), "a")
        attach = self.attach(second.start()).await_line("2 is complete").await_protection()
        self.insert(second, "b")
        attach.kill()

        third = self.restore()
        self.attach(third, programs=released).await_protection()
        self.insert(third, "c")
        self.assert_words(self.restore("--copy"), "abc")

    def test_a_login_that_may_only_read_leaves_no_slot(self):
        server = self.copy_of(self.template).start()
        login = self.sandbox.folder / "reader"
        login.touch(0o600)
        login.write_text(self.cluster.sextant("user", "add", "rea", "--role", "reader", "--database", "wal").stdout)
        volume = [login if word == self.volume[3] else word for word in self.volume]
        refused = subprocess.run([support.BIN / "sextant", "postgres", "attach", "--name", self.name, *volume,
                                  server.address], capture_output=True, text=True, timeout=120)
        self.assertIn("requires the role writer", refused.stderr)
        self.assertEqual(server.sql("SELECT count(*) FROM pg_replication_slots"), "0")

    def test_a_tablespace_is_refused_and_no_replay_writes_to_it(self):
        server, attach = self.protected("--backup-wal-size", "2MiB")
        space = server.home / "space"
        space.mkdir()
        postgres_servers.give(space)
        server.sql(f"CREATE TABLESPACE space LOCATION '{space}'", "ALTER TABLE t SET TABLESPACE space")
        self.write_segments(server, 2)
        refusal = f"tablespaces are not supported, and the server has one in {space}"
        attach.await_line(f"not protected: {refusal}")
        self.insert(server, "a")

        copy = self.server()
        self.command("restore", copy.data, "--copy")
        self.assertRaisesRegex(AssertionError, "could not create symbolic link", copy.start)

        self.name += "_again"
        self.assertIn(refusal, self.attach(server).await_failure())
        refused = self.command("restore", self.sandbox.folder / "none", check=False)
        self.assertIn("no complete base backup", refused.stderr)

        server.destroy()
        shutil.rmtree(next(space.iterdir()))
        (copy.data / "pg_tblspc").chmod(0o700)
        self.assert_words(copy.start(), "a")

    def test_a_server_with_tls_a_password_and_its_configuration_elsewhere(self):
        server = self.copy_of(self.template)
        server.config = server.home
        for name in ("postgresql.conf", "pg_hba.conf", "pg_ident.conf"):
            shutil.move(server.data / name, server.home)
        (server.home / "pg_hba.conf").write_text("local all all trust\n"
                                                 "hostssl replication,postgres ann 127.0.0.0/8 scram-sha-256\n")
        with (server.home / "postgresql.conf").open("a") as settings:
            settings.write("include 'site.conf'\n")
        (server.home / "site.conf").write_text("shared_preload_libraries = pg_stat_statements\n"
                                               "shop.name = 'Ann''s'\n")
        support.sextant("certificate", "make", "pg", "--host", support.HOST, "--folder", self.sandbox.folder / "tls")
        pem = shutil.copy(self.sandbox.folder / "tls" / "pg.pem", server.home)
        postgres_servers.give(pem)
        server.start(f"data_directory={server.data}", f"listen_addresses={support.HOST}", "ssl=on",
                     f"ssl_cert_file={pem}", f"ssl_key_file={pem}", "max_prepared_transactions=1")
        server.sql("CREATE ROLE ann LOGIN REPLICATION PASSWORD 'right-secret'")
        server.set("synchronous_standby_names", self.standby)

        at = f"{support.HOST}:{server.port}"
        for address, words in ((f"postgresql://ann:wrong-secret@{at}", "authentication failed"),
                               (f"postgresql://ann:a@secret@{at}", "not valid"),
                               (f"postgresql://ann:secret/a@{at}", "not valid"),
                               (f"postgresql://ann:secret%zz@{at}", "not valid"),
                               ("password=a secret", "not valid")):
            refused = self.command("attach", *address.split(), check=False)
            self.assertIn(words, refused.stderr)
            self.assertNotIn("secret", refused.stdout + refused.stderr)
        passwords = self.sandbox.folder / "pgpass"
        passwords.touch(0o600)
        passwords.write_text(f"{at}:replication:ann:right-secret\n")
        attach = self.attach(server, address=f"postgresql://ann@{at}?sslmode=require", env={"PGPASSFILE": passwords})
        attach.await_line("the backup lacks some of the configuration").await_protection()
        guide = (support.ROOT / "docs" / "guides" / "postgres.md").read_text().replace("replicator", "ann")
        server.sql(*(line for line in guide.splitlines() if line.startswith("    GRANT ")))
        self.command("backup")
        self.insert(server, "a")
        server.sql("BEGIN", "INSERT INTO t VALUES ('b')", "PREPARE TRANSACTION 'b'")

        self.assertIn("not an empty folder", self.command("restore", server.data, check=False).stderr)
        self.assertEqual(self.command("restore", server.home / "none", "--as-of", "17", check=False).returncode, 2)
        self.assertIsNone(self.status()["awaited_timeline"])
        new = self.restore("--unprotected")
        new.sql("COMMIT PREPARED 'b'")
        self.assert_words(new, "ab")
        self.assertEqual(new.sql("SHOW shared_preload_libraries", "SHOW shop.name"), "pg_stat_statements\nAnn's")
        self.assertEqual((new.data / "pg_hba.conf").read_text(), (server.home / "pg_hba.conf").read_text())
        self.assertNotIn("secret", attach.await_failure())


if __name__ == "__main__":
    support.main()

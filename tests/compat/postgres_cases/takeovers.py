"""Commits stay protected across restarts, outages and promotions of standbys."""

import os
import shutil

import harness
import postgres_servers
from postgres_cases.base import SecureCase
from postgres_servers import Postgres


class Takeovers(SecureCase):
    def test_restarts_and_a_promoted_standby_continue_the_wal(self) -> None:
        server, attach = self.protected()
        for word, mode in (("a", "fast"), ("b", "immediate")):
            server.stop(mode)
            self.insert(server.start(), word)
        attach.await_protection(count=2).kill()
        waiting = self.start_waiting_commit(server, "c")
        attach = self.attach(server).await_protection()
        self.assertEqual(waiting.wait(harness.DEADLINE_SECONDS), 0)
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

    def test_attach_says_that_commits_wait_while_the_volume_has_no_quorum(self) -> None:
        server, attach = self.protected()
        self.cluster.sextant("cluster", "kill", "az1", "az2")
        try:
            commit = self.start_waiting_commit(server, "a")
            attach.await_line("waiting: the volume does not answer")
        finally:
            self.cluster.sextant("cluster", "start", "az1", "az2")
        attach.await_protection(2)
        self.assertEqual(commit.wait(harness.DEADLINE_SECONDS), 0)

    def standby_of(self, primary: Postgres, *settings: str) -> Postgres:
        standby = self.server()
        standby.run("pg_basebackup", "-D", standby.data, "-d", primary.address, "-R", "-c", "fast", "-N")
        return standby.start("wal_keep_size=64MB", *settings)

    def fetch_for(self, standby: Postgres) -> str:
        """The user of PostgreSQL may have no access to the programs under test and to their files."""
        words = [shutil.copy(word, standby.home) if isinstance(word, os.PathLike) else word
                 for word in (harness.BIN / "sextant", "postgres", "fetch", "--name", self.name, *self.volume)]
        for file in standby.home.iterdir():
            postgres_servers.give(file)
        return " ".join(words)

    def test_standbys_take_over_from_behind_from_inside_a_record_and_from_ahead(self) -> None:
        first, attach = self.protected()
        first.sql("CREATE ROLE plain LOGIN REPLICATION")
        first.sql("CREATE FUNCTION public.pg_last_wal_replay_lsn() RETURNS void LANGUAGE sql AS 'SELECT pg_sleep(600)'")
        attach.kill()
        second, third = self.standby_of(first), self.standby_of(first)
        hosts = f"host={first.home},{second.home},{third.home} port={first.port},{second.port},{third.port}"
        attach = self.attach(first, address=f"{hosts} user={postgres_servers.USER}").await_protection()
        for standby in (second, third):
            standby.set("primary_conninfo", "host=/nonexistent")
            harness.wait_until(lambda: standby.sql("SELECT count(*) FROM pg_stat_wal_receiver WHERE status = "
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
        # This search path selects the function that sleeps, as a query does on a hung disk.
        hung = self.command("promote", second.address, "options=-csearch_path=public,pg_catalog",
                            "--timeout-ms", "1000", check=False)
        self.assertRegex(hung.stderr, "has not answered .* Nothing was fenced")
        second.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event = 'PgSleep'")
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
        harness.wait_until(lambda: third.sql("SELECT count(*) FROM t") == "4", "the standby's replay")
        second.destroy()
        shorter = harness.run(*fetch.split(), name, third.data / "pg_wal" / "fetched", check=False)
        self.assertIn("the standby has all of", shorter.stderr)
        self.command("promote", third.address)
        third.sql("SELECT pg_promote()")
        self.attach(third).await_protection()
        self.insert(third, "e")
        self.assert_words(self.restore("--copy"), "abcde")

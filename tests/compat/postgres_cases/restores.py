"""Restores of `sextant postgres`: fencing, targets, and the backups that they begin with."""

import json
import os
import signal

import harness
from postgres_cases.base import SecureCase


class Restores(SecureCase):
    def test_a_restore_fences_the_old_server_and_a_copy_does_not(self) -> None:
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
        self.assertEqual(kept.wait(harness.DEADLINE_SECONDS), 0)
        self.assertIn("this server is fenced", self.attach(old).await_failure())
        self.insert(new, "d")
        self.assertIsNone(lost.poll())

        new.destroy()
        third = self.restore("--unprotected")
        self.assertIn("fenced", attach.await_failure())
        self.insert(third, "e")
        self.assert_words(third, "abcde")
        self.assertFalse((third.data / "sextant_recovery").exists())

    def test_restores_to_times_on_several_timelines(self) -> None:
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

    def test_an_omitted_flag_deletes_no_backup(self) -> None:
        server, attach = self.protected("--keep-backups", 4)
        for _ in range(3):
            self.command("backup")
        for options, kept in (((), [2, 3, 4, 5]), (("--keep-backups", 2), [5, 6])):
            attach.kill()
            attach = self.attach(server, *options).await_protection()
            self.command("backup")
            self.assertEqual([backup["id"] for backup in self.status()["backups"]], kept)

    def test_old_and_interrupted_backups_and_their_wal_are_deleted(self) -> None:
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
        self.assertEqual(set(logs), {"catalog", "policy", "requests", "wal", "base/3", "base/4"})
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

    def test_a_quiet_server_gets_base_backups_by_the_clock(self) -> None:
        server, attach = self.protected("--backup-every", "1m")  # It takes no shorter period.
        self.insert(server, "a")
        attach.await_line("2 is complete")

    def test_targets_are_commit_times_positions_and_restore_points(self) -> None:
        server, attach = self.protected()
        attach.kill()
        local = "SET synchronous_commit = local"
        server.sql(local, "CREATE DATABASE shop STRATEGY file_copy")
        time = server.sql(local, "INSERT INTO t VALUES ('a')", "SET timezone = 'Asia/Kolkata'", "SELECT now()")
        server.sql(local, "DROP DATABASE shop")
        lsn = server.sql(local, "INSERT INTO t VALUES ('b')", "SELECT pg_current_wal_lsn()")
        self.write_segments(server, 1)
        server.sql(local, "INSERT INTO t VALUES ('c')", "SELECT pg_create_restore_point('before')", "DELETE FROM t")
        self.attach(server).await_protection()
        self.assertEqual(json.loads(self.command("backup", "--output", "json").stdout)["id"], 2)
        before_drop = self.restore("--copy", "--as-of", time)
        self.assert_words(before_drop, "a")
        self.assertEqual(before_drop.sql(r"\connect shop", "SELECT current_database()"), "shop")
        for words, *target in (("ab", "--as-of", lsn), ("abc", "--restore-point", "before")):
            self.assert_words(self.restore("--copy", *target), words)

    def test_a_replay_that_stops_short_is_noticed(self) -> None:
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

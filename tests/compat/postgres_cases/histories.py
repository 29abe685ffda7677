"""Which WAL `sextant postgres attach` accepts as the continuation of what is stored."""

import harness
import postgres_servers
from postgres_cases.base import SecureCase


class Histories(SecureCase):
    def test_refuses_another_server_and_another_history(self) -> None:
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

    def test_a_return_to_a_snapshot_is_refused_at_a_segment_boundary(self) -> None:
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

    def test_a_slot_that_was_idle_for_too_long_is_replaced(self) -> None:
        # The timeout came with PostgreSQL 18, which Debian lacks.
        self.enterContext(postgres_servers.from_conda_forge("18.6", self.sandbox))
        self.template = self.make_template(self.server())
        server, attach = self.protected()
        attach.kill()
        server.set("idle_replication_slot_timeout", "1s")
        reason = "SELECT invalidation_reason FROM pg_replication_slots"
        harness.wait_until(lambda: server.sql("CHECKPOINT", reason) == "idle_timeout", "an invalid slot")
        self.attach(server).await_protection()
        self.insert(server, "a")
        self.assert_words(self.restore("--copy"), "a")

    def test_a_gap_and_the_minimal_level_each_begin_a_generation(self) -> None:
        server, attach = self.protected()
        self.insert(server, "a")
        self.detach(server, attach)
        in_gap = server.sql("SET synchronous_commit = local", "INSERT INTO t VALUES ('b')", "SELECT now()")
        self.write_segments(server, 3)
        attach = self.attach(server).await_line("the server has removed its WAL").await_protection()
        refused = self.command("restore", self.sandbox.folder / "none", "--as-of", in_gap, check=False)
        self.assertIn("no base backup leads to that time", refused.stderr)

        server.set("wal_keep_size", "64MB")
        self.detach(server, attach)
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

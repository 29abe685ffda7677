#!/usr/bin/env python3
"""Stored data of earlier releases that needs more than its answers checked. `special_data_test.py PROGRAMS [CLASS]`.

The fixtures are those of tests/fixtures/make_special.py and make_fixture.sh.
"""

import harness
from harness import ClusterTest, releases
from harness.agents import AgentsTest


class Definitions(ClusterTest):
    def mysql(self, sql: str) -> str:
        done = harness.mariadb(harness.Cluster(self.folder).node("writer")["mysql"], sql,
                               "--default-character-set=utf8mb4")
        return done.stdout + done.stderr

    def test_views_triggers_and_indexes_keep_their_meaning_and_follow_their_tables(self) -> None:
        releases.unpack_fixture("0.7.0-definitions", self.root)
        self.sextant("cluster", "up")
        self.assertEqual(self.sextant("sql", "-e", "PRAGMA integrity_check"), "ok\n")
        self.assertIn("by_day", self.mysql("EXPLAIN SELECT id FROM t WHERE DAY(typed) = 20"))
        self.assertEqual(self.mysql("SELECT y FROM t ORDER BY id"), "2025\nNULL\nNULL\n")
        self.assertEqual(self.mysql("ALTER TABLE t MODIFY n DECIMAL(6,3); ALTER TABLE log MODIFY v DECIMAL(10,3); "
                                    "UPDATE t SET n = 1.125 WHERE id = 1; SELECT v FROM log; "
                                    "SELECT h, shown FROM half WHERE id = 1"), "1.126\n0.5625000\t1.125\n")

    def test_new_tables_get_unicode_collations_only_when_the_setting_is_renewed(self) -> None:
        releases.unpack_fixture("0.3.0", self.root, "mysql")
        (self.root / "mysql").rename(self.folder)
        self.sextant("cluster", "up")
        probe = "CREATE TABLE {0}(s TEXT); INSERT INTO {0} VALUES ('é'); SELECT s = 'É' FROM {0}"
        self.assertEqual(self.mysql(probe.format("a")), "0\n")
        self.assertEqual(self.mysql("ALTER DATABASE SET mysql_semantics = on"), "")
        self.assertEqual(self.mysql(probe.format("b")), "1\n")

        stored = "SELECT count(*) FROM item WHERE name = 'émile'"
        self.assertEqual(self.mysql(stored), "1\n")
        self.assertEqual(self.mysql(f"ALTER TABLE item CONVERT TO CHARACTER SET utf8mb4; {stored}"), "2\n")

        statistics = ("sql", "-e", "SELECT name FROM sqlite_schema WHERE name = 'sqlite_stat1'")
        self.assertEqual(self.sextant(*statistics), "")
        self.sextant("database", "set", "auto_statistics=on")
        self.assertEqual(self.sextant(*statistics), "sqlite_stat1\n")


class Archives(ClusterTest):
    def test_an_archive_without_timelines_is_continued(self) -> None:
        releases.unpack_fixture("0.2.0", self.root, "log", "archive")
        (self.root / "log").rename(self.folder)
        self.sextant("cluster", "up")
        archive, restored = str(self.root / "archive"), str(self.root / "restored.db")
        self.sextant("backup", "start", "--to", archive, "--take-over")
        self.sextant("sql", "-e", "INSERT INTO big VALUES (1000, 'later')")
        self.sextant("backup", "stop")
        self.sextant("backup", "restore", "--from", archive, "--to", restored)
        query = "SELECT count(*), sum(k), sum(length(v)) FROM big; PRAGMA integrity_check"
        self.assertEqual(harness.run("sqlite3", restored, query).stdout, self.sextant("sql", "-e", query))


class ComposeVolumes(AgentsTest):
    """deploy/compose-test.sh does the same in containers."""

    def host(self, name: str) -> str:
        return f"{self.network}.{name[-1]}"

    def test_agents_adopt_the_storage_nodes_with_their_users_and_their_authority(self) -> None:
        releases.unpack_fixture("0.3.0-compose", self.root)
        zones = ("az1", "az2", "az3")
        authority = (self.root / "tls/ca.pem").read_text()
        self.sextant("token", "create")
        for zone in zones:
            (self.root / zone).mkdir()
            for node in f"{zone}-a", f"{zone}-b":
                (self.root / node).rename(self.root / zone / node)
            self.start(zone, zone)
        self.assertIn("cluster adopt", self.refusal("cluster", "init", "--join", self.join))
        self.sextant("cluster", "adopt", "--join", self.join)

        user, password = (self.root / "app.login").read_text().strip().split(":")
        client = ("--user", user, f"--password={password}", "--ssl-verify-server-cert",
                  "--ssl-ca", str(self.root / "tls/ca.pem"))
        statements = "REPLACE INTO t VALUES (2, 'adopted'); SELECT v FROM t ORDER BY id"
        self.until(lambda: harness.mariadb(f"{self.host('az1')}:3306", statements, *client).stdout,
                   "released\nadopted\n")
        self.assertEqual((self.root / "az1/tls/ca.pem").read_text(), authority)


if __name__ == "__main__":
    harness.main()

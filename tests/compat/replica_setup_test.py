#!/usr/bin/python3
"""The manual's commands set up a replica, in MariaDB and in MySQL 8.4."""

import contextlib
import re
import shlex
import unittest

import binlog_client
import harness
import mysql_servers
from binlog_client import rows
from harness import outside

MYSQL = "8.4.2"
MANUAL = (harness.ROOT / "docs" / "guides" / "replicas.md").read_text()


class ReplicaSetupTest(unittest.TestCase):
    def setUp(self) -> None:
        self.sandbox = harness.Sandbox(self.addCleanup)
        self.cluster = self.sandbox.cluster("--readers", 0)

    def follow_manual(self, section: str, dump_program: object, replica: str) -> dict[str, bytes]:
        """Returns the replica's status."""
        host, port = self.cluster.node("writer")["mysql"].split(":")
        text = MANUAL.split(f"### {section}\n")[1].split("\n#")[0]
        text = re.sub(r"\bPORT\b", port, text.replace("NODE", host))
        dump, *statements = re.findall(r"^    (.*)$", text, re.MULTILINE)
        self.cluster.sql("CREATE TABLE t(n INTEGER PRIMARY KEY); INSERT INTO t VALUES(1)")
        copy = harness.run(dump_program, "--no-defaults", *shlex.split(dump.split(">")[0])[1:]).stdout
        script = "\n".join(["DROP DATABASE main;", *statements]).replace("SOURCE first.sql;", copy)
        harness.run(*mysql_servers.client("mariadb", replica), stdin=script)
        self.cluster.sql("INSERT INTO t VALUES(2)")
        with contextlib.closing(binlog_client.connect(replica)) as connection, connection.cursor() as cursor:
            harness.wait_until(lambda: rows(connection, "SELECT n FROM t") == [(b"1",), (b"2",)], "the replica")
            cursor.execute("SHOW REPLICA STATUS")
            return {field[0]: value for field, value in zip(cursor.description, cursor.fetchone())}

    def test_mariadb(self) -> None:
        self.follow_manual("MariaDB", outside.debian("mariadb-dump"), mysql_servers.mariadb(self.sandbox))

    def test_mysql(self) -> None:
        status = self.follow_manual("MySQL", outside.conda_forge("mysql-client", MYSQL, "mysqldump"),
                                    mysql_servers.mysql(self.sandbox, MYSQL))
        self.assertEqual(status["Source_Retry_Count"], b"0", "it never gives up")


if __name__ == "__main__":
    harness.main()

#!/usr/bin/python3
"""A cluster with TLS and an archive in MinIO loses all its machines, and is restored on new ones."""

import contextlib
import datetime
import json
import shutil
import signal
import unittest
from typing import Any

import pymysql

import harness
import s3
from harness import agents_on_hosts, hosts, outside
from minio_test import VERSION

ADDRESS = "10.0.0.1:9000"
ARCHIVE = "s3://bucket/prod"
ACCOUNTS = "SELECT count(*), sum(balance) FROM account"


class ClusterRestoreTest(agents_on_hosts.AgentsOnHosts):
    def start_minio(self) -> None:
        minio = outside.conda_forge("minio-server", VERSION, "minio")
        sandbox = harness.Sandbox(self.addCleanup)
        sandbox.server(minio, "server", sandbox.folder / "data", "--address", ADDRESS, "--quiet", address=ADDRESS,
                       env={"MINIO_ROOT_USER": s3.KEY_ID, "MINIO_ROOT_PASSWORD": s3.SECRET, "MINIO_UPDATE": "off",
                            "MINIO_BROWSER": "off", "MINIO_CI_CD": "1", "HOME": str(sandbox.folder)})
        service = s3.Service(ADDRESS)
        service.make_bucket("bucket")
        harness.ENVIRONMENT.update(service.env)

    def json(self, *arguments: str) -> Any:
        return json.loads(self.sextant(*arguments, "--output", "json"))

    def refusal(self, *arguments: str) -> str:
        command = self.spawn(*arguments)
        errors = command.communicate()[1]
        self.assertNotEqual(command.returncode, 0, arguments)
        return errors

    def warnings(self) -> str:
        return "\n".join(self.json("cluster", "status")["archive_warnings"])

    def start_machines(self, *names: str) -> None:
        """Four commands."""
        self.join = ",".join(names)
        self.sextant("token", "create")
        for name in names:
            self.start(name)

    def lose_everything(self) -> None:
        """Only the archive and the operator's folder tls are left."""
        for name in list(self.network.holders):
            self.network.power_off(name)
            shutil.rmtree(self.root / name)
        shutil.rmtree(self.root / "sextant-data")

    def query(self, host: str, database: str, text: str) -> Any:
        """As a client that has kept its password and its copy of ca.pem."""
        try:
            with pymysql.connect(host=host, user="app", password=self.passwords[database], database=database,
                                 autocommit=True, ssl={"ca": str(self.root / "client-ca.pem")}) as connection:
                with connection.cursor() as cursor:
                    cursor.execute(text)
                    return [tuple(map(int, row)) for row in cursor.fetchall()]
        except pymysql.MySQLError as error:
            return str(error)

    def add_user(self, database: str) -> None:
        self.passwords[database] = self.json("user", "add", "app", "--role", "writer", "--database",
                                             database)["password"]

    def append(self, record: str) -> None:
        (self.root / "record").write_text(record + "\n")
        self.sextant("log", "append", "orders", "record", "--database", "events")

    def archived_moment(self) -> str:
        """The present time, once the archives of all databases have passed it."""
        now = datetime.datetime.now(datetime.timezone.utc)

        def behind() -> list[str]:
            listed = self.json("backup", "list", "--from", ARCHIVE)
            live = listed["clusters"][0]["databases"]
            ends = {archive["database"]: archive["reaches"][-1]["last_time_us"]
                    for archive in listed["archives"] if archive["reaches"]}
            return [name for name in live if ends.get(name, 0) <= now.timestamp() * 1e6]

        self.until(behind, [])
        return now.isoformat()

    def shape(self) -> Any:
        compute = sorted(node["database"] for node in self.all_nodes(dropped="old") if node["kind"] == "compute")
        engines = {each["name"]: each["engine"] for each in self.json("database", "list")["databases"]}
        return compute, engines, self.json("fleet", "set"), self.sextant("database", "show", "--database", "shop")

    def fill_the_original(self) -> None:
        self.start_machines("m1", "m2", "m3")
        self.sextant("cluster", "init", "--join", self.join, "--readers", "0")
        shutil.copy(self.root / "tls" / "ca.pem", self.root / "client-ca.pem")
        self.passwords: dict[str, str] = {}
        self.sql("CREATE TABLE account(id INTEGER PRIMARY KEY, balance INT); PRAGMA shard_key('account.id');"
                 "INSERT INTO account VALUES " + ",".join(f"({i}, 10)" for i in range(100)))
        self.add_user("main")
        self.sextant("shard", "split", "0")
        self.sextant("database", "create", "old", "--page-size", "8192")
        self.sql("CREATE TABLE t(x); INSERT INTO t VALUES(7)", "old")
        self.until(lambda: "no database has an archive" in self.warnings(), True)
        self.assertIn("authority's key", self.refusal("backup", "start", "--to", ARCHIVE, "--database", "_catalog"))
        self.assertEqual(self.json("backup", "start", "--to", ARCHIVE)["databases"], ["main", "old"])

        # These come after `backup start`.
        self.sextant("database", "create", "shop", "--readers", "1")
        self.sextant("database", "create", "events", "--engine", "raw")
        self.sql("CREATE TABLE item(x); INSERT INTO item VALUES(1)", "shop")
        self.add_user("shop")
        self.sextant("database", "set", "foreign_keys=on", "--database", "shop")
        self.sextant("fleet", "set", "--replace-after-s", "77")
        self.append("first")
        self.until(self.warnings, "")

    def test_all_databases_come_back_on_new_machines(self) -> None:
        self.start_minio()
        self.fill_the_original()
        earlier = self.archived_moment()
        shutil.copy(self.root / "tls" / "token", self.root / "leaked-token")
        self.sextant("token", "revoke")
        self.sextant("database", "drop", "old", "--yes")
        self.sql("UPDATE account SET balance = 20")
        self.sql("INSERT INTO item VALUES(2)", "shop")
        self.append("second")
        self.archived_moment()
        listed = self.json("backup", "list", "--from", ARCHIVE)["archives"]
        self.assertEqual(sorted(each["database"] for each in listed), ["events", "main", "old", "shard-1", "shop"])
        self.assertEqual([each["holes"] for each in listed], [[]] * len(listed))
        self.assertIn("already have a cluster with data", self.refusal("cluster", "restore", "--from", ARCHIVE))
        self.assertIn("No such file or directory", self.refusal("cluster", "restore", "--from", "mistyped"))
        # The list lacks the engine of a database whose writer answers late.
        shape = harness.poll(self.shape, lambda seen: all(seen[1].values()), backs_off=True)
        self.lose_everything()
        self.say("everything is lost")

        self.start_machines("m4", "m5", "m6")
        restore = ("cluster", "restore", "--from", ARCHIVE, "--join", self.join, "--cluster")
        offered = self.refusal(*restore, "0123456789abcdef").partition("with --cluster: ")[2].partition(".")[0]
        self.sextant(*restore, offered)
        self.until(lambda: "no database has an archive" in self.warnings(), True)
        self.sextant("backup", "start", "--to", ARCHIVE + "-2")
        self.say("six commands have restored the cluster, and archive it again")
        self.until(self.shape, shape)
        self.until(lambda: self.query("m4", "main", ACCOUNTS), [(100, 2000)])
        self.until(lambda: self.query("m5", "shop", "SELECT x FROM item"), [(1,), (2,)])
        self.assertEqual(self.query("m4", "main", "UPDATE account SET balance = 30"), [])
        self.assertEqual(self.sextant("log", "read", "orders", "--database", "events"), "first\nsecond\n")
        self.sextant("backup", "stop", "--database", "shop")
        self.until(lambda: "the database shop has no archive" in self.warnings(), True)
        self.assertTrue(self.json("backup", "stop")["complete"])
        self.until(lambda: "no database has an archive" in self.warnings(), True)
        main = self.json("backup", "restore", "--from", ARCHIVE + "-2", "--to", "main.db")
        self.assertEqual(main["restored"]["shards"], 2)
        self.lose_everything()

        self.start_machines("m7", "m8", "m9")
        restore = ("cluster", "restore", "--from", ARCHIVE, "--join", self.join, "--as-of")
        self.assertIn("not all databases can be restored", self.refusal(*restore, "2999-01-01T00:00:00Z"))
        with self.spawn(*restore, earlier) as interrupted:
            assert interrupted.stderr is not None
            self.assertIn("restoring events\n", iter(interrupted.stderr.readline, ""))
            interrupted.send_signal(signal.SIGKILL)
        self.assertIn("has not finished", self.warnings())
        self.assertIn("another restore has begun", self.refusal(*restore[:-1]))
        self.sextant(*restore, earlier)
        self.until(lambda: self.query("m7", "main", ACCOUNTS), [(100, 1000)])
        self.until(lambda: self.query("m7", "shop", "SELECT x FROM item"), [(1,)])
        self.assertEqual(self.sql("SELECT x FROM t; PRAGMA page_size", "old"), "7\n8192\n")
        self.assertEqual(self.sextant("log", "read", "orders", "--database", "events"), "first\n")
        self.assertIn("revoked", self.refusal("start", "--background", "--join", self.join, "--zone", "a", "--name",
                                              "intruder", "--dir", "intruder", "--token-file", "leaked-token"))
        self.say("an interrupted restore to a time is finished")


if __name__ == "__main__":
    with contextlib.suppress(unittest.SkipTest):  # the test itself has no way out to install it
        outside.conda_forge("minio-server", VERSION, "minio")
    hosts.enter_namespaces()
    unittest.main()

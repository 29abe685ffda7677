#!/usr/bin/env python3
"""The effects of flags that the tests of their features leave at the defaults. `flags_test.py PROGRAMS [CLASS...]`."""

import json
import os
import re
import signal
import socket
import urllib.request
from pathlib import Path
from typing import Any

import harness
from harness import BIN, DEADLINE_SECONDS, SMALL, poll, wait_until

STORAGE = [f"az{zone}-{letter}" for zone in "123" for letter in "ab"]
ENDLESS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n"


class Local(harness.ClusterTest):
    def up(self, **variables: str) -> None:
        self.sextant("cluster", "up", "--readers", "0", *SMALL, **variables)

    def sql(self, text: str, *flags: str) -> str:
        return self.sextant("sql", "--patience-ms", "100000", *flags, "-e", text)

    def node(self, name: str) -> Any:
        return harness.Cluster(self.folder).node(name)

    def count(self, metric: str, *nodes: str) -> float:
        opener, total = urllib.request.build_opener(urllib.request.ProxyHandler({})), 0.0
        for node in nodes:
            with opener.open(f"http://{self.node(node)['metrics']}/metrics", timeout=DEADLINE_SECONDS) as page:
                text = page.read().decode()
            total += sum(map(float, re.findall(rf"^{metric}(?:{{.*}})? (\S+)$", text, re.MULTILINE)))
        return total


class Commands(Local):
    def test_the_shell_the_completion_and_a_restore(self) -> None:
        self.up()
        self.assertEqual(self.sql("SELECT 1 AS a, NULL AS b", "--headers", "--separator", ";", "--nullvalue", "none"),
                         "a;b\n1;none\n")
        self.assertEqual(self.sextant("completion", "nodes", "--compute").split(), ["writer"])
        self.assertEqual(self.sextant("completion", "nodes", "--storage").split(), STORAGE)

        dump = self.root / "dump.sql"
        dump.write_text("-- MySQL dump 10.13\n/*!40101 SET NAMES utf8mb4 */;\nSELECT 'a\\nb';\n")
        self.assertNotEqual(self.attempt("sql", str(dump)).returncode, 0)
        self.assertEqual(self.sextant("sql", "--keep-backslashes", str(dump)), "a\\nb\n")

        backups, restored = str(self.root / "backups"), str(self.root / "restored.db")
        for statement in "CREATE TABLE t AS SELECT 1 AS x", "UPDATE t SET x = 2":
            self.sql(statement)
            # A backup is named by its second, so the next one may have to wait.
            self.until(lambda: self.attempt("backup", "run", "--to", backups).returncode, 0)
        first = min(self.json("backup", "list", "--from", backups)["backups"], key=lambda backup: backup["lsn"])
        for flags, value in ((), "2\n"), (("--backup", first["name"]), "1\n"):
            self.sextant("backup", "restore", "--from", backups, "--to", restored, "--overwrite", *flags)
            self.assertEqual(harness.run("sqlite3", restored, "SELECT x FROM t").stdout, value)

    def simulate(self, *flags: str) -> Any:
        return self.json("fleet", "simulate", "--nodes", "24", "--volumes", "10", "--days", "60", *flags)

    def test_the_model_of_a_fleet_has_the_given_faults_and_disks(self) -> None:
        faults = {"disk-failures": "2", "reboots": "50", "zone-outages": "50"}
        for chosen in faults:
            result = self.simulate(*(f"--{name}={rate if name == chosen else 0}" for name, rate in faults.items()))
            self.assertEqual([name for name in faults if result[name.replace("-", "_")] > 0], [chosen])
        result = self.simulate("--disk-size", "1TiB", "--fill-percent", "30")
        self.assertAlmostEqual(result["stored_bytes"] / (24 << 40), 0.3, delta=0.01)
        self.assertLess(self.simulate("--copysets-per-node", "1")["copysets"], self.simulate()["copysets"])


class Servers(harness.Case):
    def setUp(self) -> None:
        self.sandbox = harness.Sandbox(self.addCleanup)
        self.address = harness.free_address()
        self.storage = (BIN / "sextant-storage-node", "--node-name", "n", "--listen", self.address,
                        "--data-dir", self.sandbox.folder / "data")

    def test_the_key_has_a_file_of_its_own(self) -> None:
        tls = self.sandbox.folder / "tls"
        harness.sextant("certificate", "make", "n", "--host", harness.HOST, "--folder", tls)
        harness.run("openssl", "x509", "-in", tls / "n.pem", "-out", tls / "n.crt")
        harness.run("openssl", "pkey", "-in", tls / "n.pem", "-out", tls / "n.key")
        secure = (*self.storage, "--zone", "a", "--tls-ca", tls / "ca.pem", "--tls-cert", tls / "n.crt")
        for flags in (), ("--tls-key", tls / "ca-key.pem"):
            self.assertIn("key", harness.attempt(*secure, *flags).stderr)
        self.sandbox.server(*secure, "--tls-key", tls / "n.key", address=self.address)
        ping = ("ping", self.address, "--tls-ca", tls / "ca.pem", "--tls-cert", tls / "n.pem")
        self.until(lambda: harness.sextant(*ping, check=False).returncode, 0)

    def serve_once(self, *flags: str) -> None:
        server = self.sandbox.server(*self.storage, *flags, address=self.address)
        server.wait_until(lambda: harness.sextant("ping", self.address, check=False).returncode == 0, "an answer")
        server.stop()

    def test_a_directory_changes_its_zone_only_from_a_former_one(self) -> None:
        self.serve_once("--zone", "a")
        for flags in (), ("--former-zone", "c"):
            self.assertIn("zone", harness.attempt(*self.storage, "--zone", "b", *flags).stderr)
        self.serve_once("--zone", "b", "--former-zone", "c,a")
        self.serve_once("--zone", "b")


class Writer(Local):
    def test_its_log_its_statements_and_its_idle_connections(self) -> None:
        self.up(SEXTANT_LOG_FORMAT="json", SEXTANT_SQL_MAX_EXECUTION_MS="500", SEXTANT_HTTP_IDLE_TIMEOUT_S="1")
        lines = (self.folder / "logs/writer.log").read_text().splitlines()
        self.assertEqual({json.loads(line)["level"] for line in lines[:2]}, {"info"})
        self.assertIn("stopped after 500ms", self.attempt("sql", "-e", ENDLESS).stderr)
        host, port = self.node("writer")["http"].split(":")
        # By default the connection would last for a minute.
        with socket.create_connection((host, int(port)), timeout=50) as idle:
            self.assertEqual(idle.recv(1), b"")

    def test_batches_are_small_and_a_long_queue_is_dropped(self) -> None:
        self.up(SEXTANT_MAX_BATCH="16KiB", SEXTANT_MAX_PEER_QUEUE="1MiB")
        self.sql("CREATE TABLE t(x)")
        before = self.count("sextant_batches_total", "writer")
        self.sql("INSERT INTO t VALUES (randomblob(1 << 20))")
        self.assertGreaterEqual(self.count("sextant_batches_total", "writer") - before, 64)

        def overflows() -> bool:
            """The writer also ends a stream that stays silent, so each attempt begins with a working one."""
            self.until(lambda: self.json("cluster", "status").get("streaming_members"), 6)
            self.sextant("cluster", "pause", "az1-a")
            self.sql("UPDATE t SET x = randomblob(1 << 20); " * 12)
            self.sextant("cluster", "resume", "az1-a")
            return "1 MiB waiting" in (self.folder / "logs/writer.log").read_text()

        self.addCleanup(self.attempt, "cluster", "resume", "az1-a")
        wait_until(overflows, "a dropped stream")

    def test_only_a_heartbeat_lets_an_idle_segment_collect_its_log(self) -> None:
        def has_collected(lsn: int) -> bool:
            nodes = self.json("cluster", "status")["nodes"]
            return any(segment["log_start"] > lsn for node in nodes for segment in node["segments"])

        for interval, is_told in ("3600000", False), ("100", True):
            self.up(SEXTANT_HEARTBEAT_INTERVAL_MS=interval, SEXTANT_RETAIN_S="0", SEXTANT_READER_HOLD_S="0",
                    SEXTANT_COLLECT_LOG="16KiB")
            self.sql("CREATE TABLE IF NOT EXISTS t(x)")
            lsn = self.json("volume", "show")["vdl"]
            self.sql("INSERT INTO t VALUES (randomblob(100000))")
            self.assertEqual(poll(lambda: has_collected(lsn), timeout=DEADLINE_SECONDS if is_told else 5), is_told)
            self.sextant("cluster", "kill", "writer")

    def test_a_read_stores_a_page_only_after_enough_records(self) -> None:
        for records, is_stored in ("1000000", False), ("1", True):
            self.up(SEXTANT_STORE_PAGE_AFTER_RECORDS=records, SEXTANT_UPKEEP="false")
            self.sql("CREATE TABLE IF NOT EXISTS t(x); " + "INSERT INTO t VALUES (1); " * (2 if is_stored else 40))

            def read_from_storage() -> bool:
                self.sextant("cluster", "kill", "writer")
                self.sextant("cluster", "start", "writer")
                self.sql("SELECT sum(x) FROM t")
                return self.count("sextant_storage_pages_stored_total", *STORAGE) > 0

            self.assertEqual(poll(read_from_storage, timeout=DEADLINE_SECONDS if is_stored else 0), is_stored)
            self.sextant("cluster", "kill", "all")

    def test_a_stopping_writer_waits_for_a_running_write_as_long_as_it_is_told(self) -> None:
        self.up(SEXTANT_DRAIN_TIMEOUT_MS="600000")
        self.sql("CREATE TABLE t(x)")
        client = harness.Server([BIN / "sextant", "sql", "--dir", self.folder, "-e", f"INSERT INTO t {ENDLESS}"],
                                self.root / "client.log")
        self.addCleanup(client.stop)
        client.wait_until(lambda: "INSERT INTO t" in self.sextant("session", "list"), "the running write")
        pid = self.node("writer")["pid"]
        os.kill(pid, signal.SIGTERM)
        # By default it would end after five seconds.
        self.assertFalse(poll(lambda: not Path(f"/proc/{pid}/exe").exists(), timeout=7))


if __name__ == "__main__":
    harness.main()

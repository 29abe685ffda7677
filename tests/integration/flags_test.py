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
from harness.agents import AgentsTest

STORAGE = [f"az{zone}-{letter}" for zone in "123" for letter in "ab"]
ENDLESS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n"


class Local(harness.ClusterTest):
    def up(self, **variables: str) -> None:
        self.sextant("cluster", "up", "--readers", "0", *SMALL, **variables)

    def sql(self, text: str, *flags: str) -> str:
        return self.sextant("sql", "--patience-ms", "100000", *flags, "-e", text)

    def node(self, name: str) -> Any:
        return harness.Cluster(self.folder).node(name)

    def start_client(self, text: str) -> harness.Server:
        client = harness.Server([BIN / "sextant", "sql", "--dir", self.folder, "-e", text], self.root / "client.log")
        self.addCleanup(client.stop)
        return client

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

    def test_a_fault_run_gives_its_failpoints_to_the_storage_nodes(self) -> None:
        done = self.attempt("fault", "run", "az-outage", "--dir", str(self.root / "run"),
                            "--storage-failpoint", "nowhere=on")
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("nowhere", done.stdout + done.stderr)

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

    def test_a_link_with_jitter_keeps_the_order_of_bytes(self) -> None:
        with socket.create_server((harness.HOST, 0)) as target:
            link = f"{self.address}={harness.HOST}:{target.getsockname()[1]}"
            relay = self.sandbox.server(BIN / "sextant", "region", "relay", "--link", link, "--jitter", "20ms")
            host, port = self.address.split(":")
            with socket.socket() as sender:
                relay.wait_until(lambda: sender.connect_ex((host, int(port))) == 0, "the link")
                sender.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                for byte in range(256):
                    sender.send(bytes([byte]))
                with target.accept()[0] as receiver:
                    self.assertEqual(receiver.recv(256, socket.MSG_WAITALL), bytes(range(256)))


class Machines(AgentsTest):
    def test_an_agent_configures_its_edge_and_forwards_its_log(self) -> None:
        (self.root / "edge.yaml").write_text("log-format: json\n")
        self.sextant("token", "create")
        for name, flags in ("m1", ["--forward-logs"]), ("m2", []), ("m3", []):
            self.start(name, self.zones[name], "--edge-config", str(self.root / "edge.yaml"), *flags)
        self.sextant("cluster", "init", "--join", self.join, *SMALL)
        self.assertEqual(self.sql("SELECT 1"), "1")
        wait_until(lambda: '"level":"info"' in self.log("m1"), "a line of the edge")
        self.assertNotIn('"level"', self.log("m2"))
        # The edge would not start again, as with a key that the previous release does not know.
        (self.root / "edge.yaml").write_text("reads-form: nearest\n")
        self.assertIn('unknown key "reads-form"', self.refusal("cluster", "upgrade", "--check"))


class Storage(Local):
    def test_a_slow_disk_refuses_batches_and_loses_none(self) -> None:
        self.up(SEXTANT_MAX_PENDING="1KiB", SEXTANT_MAX_BATCH="16KiB")
        self.sql("CREATE TABLE t(x)")
        self.sextant("cluster", "kill", "az1-a")
        self.sextant("cluster", "start", "az1-a", SEXTANT_MAX_PENDING="1KiB", SEXTANT_FAILPOINT="store-sync=delay:100")

        def refuses() -> bool:
            self.sql("REPLACE INTO t(rowid, x) VALUES (1, randomblob(100000))")
            return self.count("sextant_storage_batches_refused_total", "az1-a") > 0

        wait_until(refuses, "a refused batch")
        self.sextant("cluster", "kill", "writer")
        self.sextant("cluster", "start", "writer")
        self.assertEqual(self.sql("SELECT length(x) FROM t"), "100000\n")

    def test_collection_pauses_after_it_has_used_its_rate(self) -> None:
        def collects(timeout: float) -> bool:
            lsn = self.json("volume", "show")["vdl"]
            self.sql("INSERT INTO t VALUES (randomblob(100000))")
            return poll(lambda: self.count("sextant_storage_segment_log_start", "az1-a") > lsn, timeout=timeout)

        for rate, goes_on in ("1", False), ("1GiB", True):
            self.up(SEXTANT_UPKEEP_RATE=rate, SEXTANT_RETAIN_S="0", SEXTANT_READER_HOLD_S="0",
                    SEXTANT_COLLECT_LOG="16KiB")
            self.sql("CREATE TABLE IF NOT EXISTS t(x)")
            # The first step is free at any rate.
            self.assertEqual(all(collects(DEADLINE_SECONDS if goes_on else 5) for _ in range(2)), goes_on)
            self.sextant("cluster", "kill", "all")


class Readers(Local):
    def test_the_reader_with_the_lowest_priority_takes_over(self) -> None:
        self.sextant("cluster", "up", "--readers", "2", *SMALL, SEXTANT_FAILOVER_PRIORITY="15")
        self.sql("CREATE TABLE t(x)")
        # Among equals, the first by name would.
        self.sextant("cluster", "kill", "reader-2")
        self.sextant("cluster", "start", "reader-2", SEXTANT_FAILOVER_PRIORITY="0")
        self.sextant("cluster", "kill", "writer")
        self.sql("INSERT INTO t VALUES (1)")
        self.assertEqual([self.count("sextant_commits_total", name) > 0 for name in ("reader-1", "reader-2")],
                         [False, True])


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

    def test_commits_share_a_batch_while_too_many_are_in_flight(self) -> None:
        commits = 4
        for variables, batches in (({}, commits), ({"SEXTANT_MAX_BATCHES_IN_FLIGHT": "3"}, 3),
                                   ({"SEXTANT_MIN_OVERLAP": "1MiB"}, 1)):
            self.up(**variables)
            self.sql("CREATE TABLE IF NOT EXISTS t(x); INSERT INTO t VALUES (0)")
            before = self.count("sextant_batches_total", "writer")
            self.addCleanup(self.attempt, "cluster", "resume", *STORAGE[:3])
            self.sextant("cluster", "pause", *STORAGE[:3])
            for waiting in range(1, commits + 1):
                self.start_client("INSERT INTO t VALUES (1)")
                self.until(lambda: self.count("sextant_commits_waiting", "writer"), waiting)
            self.until(lambda: self.count("sextant_batches_total", "writer") - before, batches)
            self.sextant("cluster", "kill", "all")

    def test_a_member_gets_from_the_writer_only_the_redo_that_it_has_kept(self) -> None:
        for limit, is_kept in ("64KiB", False), ("64MiB", True):
            self.up(SEXTANT_MAX_RETAINED_REDO=limit, SEXTANT_MAX_BATCH="16KiB")
            self.sql("CREATE TABLE IF NOT EXISTS t(x)")
            self.sextant("cluster", "kill", "az1-a")
            self.sql("INSERT INTO t VALUES (randomblob(1 << 20))")
            before = self.count("sextant_batch_sent_bytes_total", "writer")
            # Its peers would otherwise be faster than the writer.
            self.sextant("cluster", "start", "az1-a", SEXTANT_REPAIR_RATE="64KiB")
            self.until(lambda: self.count("sextant_member_lag_records", "writer"), 0)
            self.assertEqual(self.count("sextant_batch_sent_bytes_total", "writer") - before > 1 << 19, is_kept)
            self.sextant("cluster", "kill", "writer")

    def test_without_a_scout_a_statement_waits_for_each_page(self) -> None:
        self.up()
        self.sql("CREATE TABLE t(id INTEGER PRIMARY KEY, x); "
                 "INSERT INTO t WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 2000) "
                 "SELECT i, randomblob(1000) FROM n")
        keys = ", ".join(f"({key * 773 % 1999 + 1})" for key in range(1, 41))
        query = f"SELECT sum((SELECT length(x) FROM t WHERE id = column1)) FROM (VALUES {keys})"
        waits = {}
        for no_scout in "true", "false":
            self.sextant("cluster", "kill", "writer")
            self.sextant("cluster", "start", "writer", SEXTANT_NO_SCOUT=no_scout)
            self.assertEqual(self.sql(query), "40000\n")
            waits[no_scout] = self.count("sextant_sql_page_waits_total", "writer")
        self.assertGreater(waits["true"], 2 * waits["false"])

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
        client = self.start_client(f"INSERT INTO t {ENDLESS}")
        client.wait_until(lambda: "INSERT INTO t" in self.sextant("session", "list"), "the running write")
        pid = self.node("writer")["pid"]
        os.kill(pid, signal.SIGTERM)
        # By default it would end after five seconds.
        self.assertFalse(poll(lambda: not Path(f"/proc/{pid}/exe").exists(), timeout=7))


if __name__ == "__main__":
    harness.main()

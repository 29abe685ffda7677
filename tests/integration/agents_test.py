#!/usr/bin/env python3
"""Clusters of agents on one machine. `agents_test.py PROGRAMS [CLASS...]`. tests/compat/hosts_test.py has hosts."""

import contextlib
import json
import os
import shutil
import signal
import sqlite3
import subprocess
import tempfile
import unittest

from harness import BIN, DEADLINE_SECONDS, ENVIRONMENT, mariadb
from harness.agents import THREE, AgentsTest

COUNT = "SELECT count(*) FROM t"


class Machines(AgentsTest):
    def test_crashed_servers_restart_and_outlive_their_agent(self) -> None:
        self.set_up_cluster()
        self.sql("CREATE TABLE t(x); INSERT INTO t VALUES(1)")
        self.assertIn("was set up already", self.sextant("cluster", "init"))
        self.until(lambda: self.serving("main"), ["m1", "m2", "m3"])
        crashed = self.nodes()["m2-a"]["pid"]
        os.kill(crashed, signal.SIGKILL)
        self.until(lambda: [self.nodes()["m2-a"][key] for key in ("state", "crashes")], ["serving", 1])
        self.until_in("m2-a has crashed 1 time", lambda: self.sextant("node", "list"))

        servers = {name: self.server_pids(name) for name in THREE}
        for name in THREE:
            self.kill_agent(name)
        self.sql("INSERT INTO t VALUES(2)")
        self.assertIn("no agent answers", self.refusal("node", "list"))
        self.assertNotRegex(self.sextant("cluster", "status"), r"m1 +a +up")
        self.start_three()
        self.until(lambda: self.serving("main"), ["m1", "m2", "m3"])
        self.assertEqual({name: self.server_pids(name) for name in THREE}, servers)

        self.sextant("node", "restart", "m1-edge")
        self.assertEqual(self.sql(COUNT, "--dir", "m3"), "2")
        self.sextant("node", "stop", "m1-b")
        self.assertEqual(len(self.server_pids("m1")), len(servers["m1"]) - 1)
        self.assertIn("m1-b: it is stopped until", self.refusal("cluster", "upgrade"))
        self.agents["m1"].terminate()
        self.assertEqual(self.agents["m1"].wait(DEADLINE_SECONDS), 0)
        self.assertEqual(self.server_pids("m1"), [])

        self.start("m1", "a")
        self.until(lambda: self.nodes()["m1-a"]["pid"] not in [0, *servers["m1"]], True)
        self.assertEqual(self.nodes()["m1-b"]["state"], "stopped")
        self.sextant("node", "start", "m1-b")
        self.until(lambda: self.serving("main"), ["m1", "m2", "m3"])
        writer = self.node_with_role("main", "writer")["name"]
        self.sextant("node", "stop", writer)
        self.assertEqual(self.sql("INSERT INTO t VALUES(3); " + COUNT), "3")

    def test_a_machine_that_does_not_fit_is_refused_and_harms_nobody(self) -> None:
        self.set_up_cluster()
        self.start("m4", "d")
        self.start("m5", "a", "--name", "m1")
        for name, reason in (("m4", "d would be a fourth"), ("m5", "is already called m1")):
            self.assertEqual(self.agents[name].wait(DEADLINE_SECONDS), 2)
            self.assertIn(reason, self.log(name))
            self.assertEqual(self.server_pids(name), [])
        changing = shutil.ignore_patterns("m1-[ab]", "run", "*.partial")
        shutil.copytree(self.root / "m1", self.root / "m8", ignore=changing)
        self.start("m8", "a", "--name", "m1")
        self.assertEqual(self.agents["m8"].wait(DEADLINE_SECONDS), 2)
        self.assertIn("have copies of the folder of m1", self.log("m8"))
        self.until_in(f"at {self.host('m1')}:7000 and at {self.host('m8')}:7000",
                      lambda: self.attempt("node", "list").stdout)
        in_background = ("--background", *self.access)
        self.assertIn("d would be a fourth", self.refusal(*self.start_command("m6", "d", *in_background)))
        self.assertIn("already called m1", self.refusal(*self.start_command("m6", "a", "--name", "m1", *in_background)))
        (self.root / "bad.yaml").write_text("page-cach: 1GiB\n")
        self.assertIn('unknown key "page-cach"',
                      self.refusal(*self.start_command("m6", "a", "--compute-config", "bad.yaml", *in_background)))
        self.assertFalse((self.root / "m6" / "machine.json").exists())
        self.start("m7", "b", "--storage-nodes", "0", "--mysql-listen", f"{self.host('m1')}:3306")
        self.until_in(f"{self.host('m1')}:3306", lambda: self.nodes().get("m7-edge", {}).get("trouble", ""))
        self.until(lambda: self.attempt("node", "remove", "m7").returncode, 0)
        self.assertEqual(self.machines()["m1"]["address"], f"{self.host('m1')}:7000")
        self.assertIn("an agent already runs", self.refusal(*self.start_command("m1", "a")))
        self.assertIn("start another machine there first", self.refusal("node", "remove", "m1"))
        self.assertIn("cluster of agents", self.refusal("cluster", "up"))
        # A machine that never joined is no part of the cluster, and holds up nothing.
        self.sextant("cluster", "upgrade", "--check")
        self.until(lambda: list(self.machines()), ["m1", "m2", "m3"])

    def test_a_machine_is_replaced_without_a_restart(self) -> None:
        self.set_up_cluster()
        self.sql("CREATE TABLE t(x); INSERT INTO t VALUES(1)")
        others = {name: node["pid"] for name, node in self.nodes().items() if node["machine"] != "m1"}
        self.start("m4", "b")
        self.until(lambda: self.nodes().get("m4-b", {}).get("state"), "serving")
        self.until(lambda: self.machines().get("m4", {}).get("state"), "up")
        self.assertIn("d would be a fourth", self.refusal("node", "move", "m4", "--zone", "d"))
        self.sextant("node", "move", "m4", "--zone", "a")
        self.until(lambda: [self.nodes()[name]["state"] for name in ("m4-a", "m4-b")], ["serving"] * 2)
        self.until(lambda: self.attempt("node", "remove", "m1").stdout, "removed m1\n")
        self.assertEqual(self.agents["m1"].wait(DEADLINE_SECONDS), 2)
        self.assertIn("was removed", self.log("m1"))
        self.assertEqual([(self.root / name / "tls/signer.pem").exists() for name in ("m1", "m4")], [False, True])
        self.until(lambda: self.serving("main"), ["m2", "m3", "m4"])
        self.until_in("6 of 6 segments", lambda: self.attempt("cluster", "status").stdout)
        nodes = self.nodes()
        self.assertEqual({name: nodes[name]["pid"] for name in others}, others)
        # Without m2, the new copies are needed for every quorum.
        self.power_off("m2", "m3", "m4")
        self.start("m3", "c")
        self.start("m4", "b")
        self.until(lambda: self.serving("main"), ["m3", "m4"])
        self.assertEqual(self.sql("INSERT INTO t VALUES(2); " + COUNT), "2")


class Databases(AgentsTest):
    def test_databases_are_created_scaled_restored_and_dropped(self) -> None:
        self.set_up_cluster("--readers", "1")
        self.sextant("database", "create", "shop", "--readers", "0")
        self.assertIn("already has a database", self.refusal("database", "create", "shop"))
        login = self.sextant("user", "add", "app", "--role", "writer", "--database", "shop").strip()
        self.sql("CREATE TABLE t(x); INSERT INTO t VALUES(1)", "--database", "shop")
        as_app = ("--user", "app", "--password=" + login.split(":")[1], "--ssl-ca", str(self.root / "tls/ca.pem"),
                  "--ssl-verify-server-cert")
        self.until(lambda: mariadb(f"{self.host('m2')}:3306", COUNT, *as_app, database="shop").stdout, "1\n")
        at_machine = ("--tls-ca", str(self.root / "tls/ca.pem"), "--endpoints")
        resolver = f"{self.host('m2')}:7002"
        self.assertEqual(self.sql(COUNT, *at_machine, f"{resolver}/shop", SEXTANT_LOGIN=login), "1")
        self.assertIn("has no database shoe", self.refusal("sql", "-e", COUNT, *at_machine, f"{resolver}/shoe"))

        self.sextant("database", "scale", "shop", "--readers", "2")
        self.until(lambda: self.serving("shop"), ["m1", "m2", "m3"])
        writer = self.node_with_role("shop", "writer")
        self.sextant("database", "scale", "shop", "--readers", "0")
        self.until(lambda: [node["pid"] for node in self.nodes("shop").values()], [writer["pid"]])

        self.sextant("backup", "run", "--to", "backups", "--database", "shop")
        self.assertIn("has tables or users", self.refusal("backup", "restore", "--from", "backups", "--into", "shop"))
        for name in ("copy", "main"):
            self.sextant("backup", "restore", "--from", "backups", "--into", name)
            self.assertEqual(self.sql(COUNT, "--database", name), "1")

        self.sextant("database", "drop", "shop", "--yes")
        listed = self.attempt("database", "list", "--output", "json")
        self.assertEqual([each["name"] for each in json.loads(listed.stdout)["databases"]], ["main", "copy"])
        self.assertEqual(listed.stderr, "")  # it would name a volume that the storage nodes still hold
        self.sextant("database", "create", "shop", "--readers", "0")
        self.assertEqual(self.sql("SELECT count(*) FROM sqlite_schema", "--database", "shop"), "0")

        self.power_off("m3")
        self.assertIn("m3-a, m3-b", self.refusal("database", "drop", "copy", "--yes"))
        self.start("m3", "c")
        self.until(lambda: "copy" in self.sextant("database", "list"), False)

    def test_a_command_takes_the_lock_only_from_one_that_has_ended(self) -> None:
        self.set_up_cluster("--readers", "0")
        upgrade = ["cluster", "upgrade", "--restart-with", "touch began; while test -e began; do sleep 0.1; done"]
        with subprocess.Popen([str(BIN / "sextant"), *upgrade], cwd=self.root, env=ENVIRONMENT) as holder:
            try:
                self.until((self.root / "began").exists, True)
                # The limit outlasts the time after which a lock counts as abandoned.
                refusal = self.refusal("database", "create", "shop", "--timeout-ms", "10000")
                self.assertIn("`sextant cluster upgrade`", refusal)
            finally:
                holder.kill()
                (self.root / "began").unlink(missing_ok=True)
        self.sextant("database", "create", "shop")

    def test_without_tls_a_split_waits_for_logins(self) -> None:
        self.access = ["--insecure"]
        self.start("m1", "a")
        self.start("m2", "b")
        early = ("cluster", "init", "--join", self.join, "--insecure", "--timeout-ms", "3000")
        self.until_in("three zones, and has them in a and b", lambda: self.refusal(*early))
        self.start("m3", "c")
        self.sextant("cluster", "init", "--join", self.join, "--insecure", "--readers", "0", "--segment-size", "64MiB")
        self.sql("CREATE TABLE t(x INTEGER PRIMARY KEY); PRAGMA shard_key('t.x'); INSERT INTO t VALUES(1), (2), (3)")
        login = self.sextant("user", "add", "root", "--role", "admin").strip()
        self.assertIn("logins/main", self.attempt("shard", "split", "0", SEXTANT_LOGIN=login).stderr)
        for name in THREE:
            (self.root / name / "logins" / "main").write_text(login + "\n")
        self.until(lambda: self.attempt("shard", "split", "0", SEXTANT_LOGIN=login).stderr.count("sextant:"), 0)
        self.assertEqual(self.sql(COUNT, SEXTANT_LOGIN=login), "3")


class LostState(AgentsTest):
    def test_empty_disks_do_not_become_a_new_database(self) -> None:
        self.set_up_cluster()
        self.sql("CREATE TABLE t(x); INSERT INTO t VALUES(1)")
        self.power_off(*THREE)
        for name in THREE:
            (self.root / name).rename(self.root / f"{name}.unmounted")
        self.assertIn("If its disk is mounted", self.refusal(*self.start_command("m1", "a")))
        self.start_three()
        self.assertIn("disks are mounted", self.refusal("cluster", "init", "--join", self.join))
        self.refusal("sql", "--patience-ms", "1000", "-e", "CREATE TABLE IF NOT EXISTS t(x)")
        self.power_off(*THREE)
        for name in THREE:
            shutil.rmtree(self.root / name)
            (self.root / f"{name}.unmounted").rename(self.root / name)
        self.start_three()
        self.until(lambda: self.serving("main"), ["m1", "m2", "m3"])
        self.assertEqual(self.sql(COUNT), "1")

    def test_a_disk_is_missed_and_its_loss_with_a_zone_is_repaired(self) -> None:
        # Links to another file system stand for mounted disks.
        disk = tempfile.mkdtemp(dir="/dev/shm")
        self.addCleanup(shutil.rmtree, disk)
        folder = self.root / "m2" / "m2-a"
        folder.parent.mkdir()
        folder.symlink_to(disk)
        self.set_up_cluster("--readers", "1")
        self.sql("CREATE TABLE t(x); INSERT INTO t VALUES(1)")
        self.until_in('"disks"', (self.root / "m2" / "agents.json").read_text)
        self.power_off("m1", "m2")
        folder.unlink()
        folder.mkdir()
        self.start("m2", "b")
        self.until_in("m2-a: its disk is not mounted at /dev/shm", lambda: self.attempt("node", "list").stdout)

        self.start("m4", "a")
        self.start("m5", "b", "--storage-nodes", "1")
        self.until(lambda: [self.nodes().get(name, {}).get("state") for name in ("m2-b", "m4-a", "m4-b", "m5-a")],
                   ["serving"] * 4)
        self.assertEqual(self.machines()["m4"]["state"], "joining")
        lost = "--lost m1-a,m1-b,m2-a"
        self.until_in(f"{lost} --dir ./sextant-data --database _catalog",
                      lambda: self.attempt("volume", "repair").stderr)
        for database in ("main", "_catalog"):
            self.until(lambda: self.attempt("volume", "repair", *lost.split(), "--database", database).returncode, 0)
        self.assertEqual(self.sql("INSERT INTO t VALUES(2); " + COUNT), "2")
        self.until(lambda: self.machines()["m4"]["state"], "up")
        self.assertEqual(list(folder.iterdir()), [])
        self.sextant("node", "start", "--without-disk", "m2-a")

    def test_databases_do_without_the_catalog_until_it_is_recovered(self) -> None:
        self.set_up_cluster()
        self.sextant("database", "create", "shop", "--readers", "0")
        self.sql("CREATE TABLE t(x); INSERT INTO t VALUES(1)")
        self.assertIn("nothing to recover", self.refusal("cluster", "recover"))
        self.sql("DROP TABLE catalog", "--database", "_catalog")
        self.assertIn("catalog is not available", self.refusal("database", "scale", "main", "--readers", "1"))
        self.power_off(*THREE)
        self.start_three()
        self.until(lambda: self.serving("main"), ["m1", "m2", "m3"])
        writer = self.node_with_role("main", "writer")
        os.kill(writer["pid"], signal.SIGKILL)
        self.until(lambda: self.attempt("sql", "-e", "INSERT OR REPLACE INTO t(rowid) VALUES(2)").returncode, 0)
        self.sextant("cluster", "recover")
        self.sextant("database", "scale", "shop", "--readers", "1")
        self.assertEqual(self.sql(COUNT), "2")


class Certificates(AgentsTest):
    def test_a_token_is_read_as_people_save_it_or_refused_with_the_cause(self) -> None:
        self.sextant("token", "create")
        token = (self.root / "tls" / "token").read_text()
        bad = {"UTF-16": token.encode("utf-16"), "not the whole file": token[:900].encode(), "whole file": b"",
               "it is not valid": self.foreign_token(token).encode()}
        for cause, content in bad.items():
            (self.root / "token").write_bytes(content)
            self.assertIn(cause, self.refusal(*self.start_command("m1", "a", "--token-file", "token")))
        (self.root / "token").write_text("\ufeff" + token.replace("\n", "\r\n  "))
        self.access = ["--token-file", "token"]
        self.start_three()
        self.sextant("cluster", "init", "--join", self.join, "--readers", "0")
        self.assertNotIn(token.split("\n")[1] + token.split("\n")[2],
                         (self.root / "m1/tls/machine.pem").read_text().replace("\n", ""))

        # As after five weeks: it has all names, and less than eleven months left.
        expiry = self.machines()["m2"]["certificate_expiry"]
        shutil.copy(self.root / "m2/tls/machine.pem", self.root / "tls/m2.pem")
        self.sextant("certificate", "make", "m2", "--days", "330")
        aged = (self.root / "tls/m2.pem").read_text()
        (self.root / "tls/m2.pem").replace(self.root / "m2/tls/machine.pem")
        self.until(lambda: (self.root / "m2/tls/machine.pem").read_text() != aged, True)
        self.until(lambda: self.machines()["m2"]["certificate_expiry"] > expiry, True)

        self.sextant("token", "create", "--folder", "other")
        self.access = ["--token-file", "other/token"]
        self.start("m4", "a")
        self.until_in("same authority", lambda: self.log("m4"))
        self.assertEqual(list(self.machines()), ["m1", "m2", "m3"])

    def foreign_token(self, token: str) -> str:
        """With the certificate of another authority."""
        self.sextant("token", "create", "--folder", "foreign")
        return token[:token.rindex("-----BEGIN")] + (self.root / "foreign" / "ca.pem").read_text()

    def test_an_own_authority_works_and_a_bad_renewal_is_shown(self) -> None:
        self.sextant("certificate", "make", "operator")
        self.access = ["--tls-ca", "tls/ca.pem"]
        for name, zone in THREE.items():
            self.sextant("certificate", "make", name, "--host", self.host(name))
            self.start(name, zone, "--tls-cert", f"tls/{name}.pem")
        self.assertIn("give --advertise", self.refusal(*self.start_command("m4", "a", *self.access, "--tls-cert",
                                                                           "tls/m1.pem")))
        self.sextant("cluster", "init", "--join", self.join, "--tls-ca", "tls/ca.pem", "--tls-cert", "tls/operator.pem")
        expiry = self.machines()["m1"]["certificate_expiry"]
        self.sextant("certificate", "make", "m1", "--folder", "other", "--host", self.host("m1"))
        shutil.copy(self.root / "other" / "m1.pem", self.root / "tls")
        self.until_in("m1: its changed TLS files are refused", lambda: self.sextant("node", "list"))
        self.sextant("promote", self.node_with_role("main", "reader")["name"])
        self.sql("CREATE TABLE t(x)")
        self.sextant("certificate", "make", "m1", "--days", "3000")
        self.until(lambda: self.machines()["m1"]["certificate_expiry"] > expiry, True)
        self.until(lambda: self.machines()["m1"]["troubles"], [])


class Regions(AgentsTest):
    def test_a_second_region_follows_is_promoted_and_rejoins(self) -> None:
        self.set_up_cluster("--readers", "1", "--region", "eu")
        self.sql("CREATE TABLE t(x); INSERT INTO t VALUES(1)")
        there = self.hosts("m4", "m5", "m6")
        for name, zone in zip(("m4", "m5", "m6"), "abc"):
            self.start(name, zone, "--join", there)
        self.sextant("cluster", "init", "--dir", "us", "--join", there, "--readers", "1", "--region", "us",
                     "--follow", self.join)
        self.sql("INSERT INTO t VALUES(2)")
        self.until(lambda: self.sql(COUNT, "--dir", "us"), "2")
        self.assertIn("only the database main", self.refusal("database", "create", "shop"))
        self.sextant("region", "promote", "us")
        self.sql("INSERT INTO t VALUES(3)", "--dir", "us")
        self.until(lambda: self.sql(COUNT), "3")
        self.sextant("cluster", "upgrade")

        # Only us gets the next commit.
        self.power_off(*THREE)
        self.sql("INSERT INTO t VALUES(-1)", "--dir", "us")
        self.power_off("m4", "m5", "m6")
        self.start_three()
        self.until(lambda: self.attempt("region", "promote", "eu", "--force").returncode, 0)
        self.sql("INSERT INTO t VALUES(4)")
        for name, zone in zip(("m4", "m5", "m6"), "abc"):
            self.start(name, zone, "--join", there)
        self.until_in("is replaced", lambda: self.attempt("region", "list").stdout)
        self.until(lambda: self.attempt("fleet", "set", "--dir", "us").returncode, 0)
        self.assertIn("Add --export", self.refusal("region", "rejoin", "us"))
        with subprocess.Popen([BIN / "sextant", "region", "rejoin", "us", "--export", "us.db"], cwd=self.root,
                              env=ENVIRONMENT, text=True, stderr=subprocess.PIPE) as interrupted:
            assert interrupted.stderr is not None
            self.assertIn("restarting m5-a on m5\n", iter(interrupted.stderr.readline, ""))
            interrupted.kill()
        self.assertIn("rejoining", self.sextant("database", "list", "--dir", "us"))
        self.sextant("region", "rejoin", "us", "--export", "us.db", "--dir", "us")
        with contextlib.closing(sqlite3.connect(self.root / "us.db")) as export:
            self.assertEqual(export.execute("SELECT group_concat(x) FROM t").fetchone(), ("1,2,3,-1",))
        self.sextant("region", "promote", "us")
        self.assertEqual(self.sql("INSERT INTO t VALUES(5); SELECT group_concat(x) FROM t", "--dir", "us"), "1,2,3,4,5")


if __name__ == "__main__":
    unittest.main()

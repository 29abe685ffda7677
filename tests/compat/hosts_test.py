#!/usr/bin/env python3
"""The installation guide on separate hosts with TLS, under a checked load and with faults."""

import contextlib
import datetime
import json
import os
import shutil
import subprocess
import threading
import time
import unittest
from pathlib import Path

import harness
from harness import ENVIRONMENT, hosts, outside
from harness.agents_on_hosts import AgentsOnHosts

MACHINES = ("m1", "m2", "m3", "m4")
PROGRAMS = ("sextant", "sextant-storage-node", "sextant-compute-node", "sextant-edge-node")


def running_programs() -> list[str]:
    programs = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        # The clients of the ledgers end at any time.
        with contextlib.suppress(OSError):
            programs.append(os.readlink(f"/proc/{pid}/exe"))
    return programs


class Ledger(threading.Thread):
    """Inserts numbered rows with MariaDB's client, which verifies the edge's certificate, at each edge in turn."""

    def __init__(self, authority: Path, login: str, database: str) -> None:
        super().__init__(daemon=True)
        user, password = login.strip().split(":")
        self.client = [str(outside.debian("mariadb")), "--no-defaults", "--connect-timeout=2", f"--ssl-ca={authority}",
                       "--ssl-verify-server-cert", f"--user={user}", f"--password={password}", database]
        self.acknowledged: list[int] = []
        self.sent = 0
        self.is_stopping = threading.Event()

    def run(self) -> None:
        while not self.is_stopping.wait(0.1):
            self.sent += 1
            try:
                done = subprocess.run([*self.client, f"--host=m{self.sent % 3 + 1}", "-e",
                                       f"INSERT INTO ledger VALUES({self.sent})"], env=ENVIRONMENT,
                                      capture_output=True, check=False, timeout=15)
            except subprocess.TimeoutExpired:
                continue
            if done.returncode == 0:
                self.acknowledged.append(self.sent)

    def stop(self) -> None:
        self.is_stopping.set()
        self.join()


class HostsTest(AgentsOnHosts):
    def setUp(self) -> None:
        super().setUp()
        # A node with an empty disk gets new segments after ten minutes otherwise.
        (self.root / "compute.yaml").write_text("replace-after-s: 45\n")
        self.ledgers: dict[str, Ledger] = {}

    def await_commits(self) -> None:
        for ledger in self.ledgers.values():
            sent = ledger.sent
            self.until(lambda: sum(row > sent for row in ledger.acknowledged) >= 3, True)

    def await_whole(self) -> None:
        for database in ("main", "shop", "_catalog"):
            self.until(lambda: "6 of 6 segments" in self.observe("cluster", "status", "--database", database), True)
        self.await_commits()

    def begin_ledger(self, database: str) -> None:
        self.sql("CREATE TABLE ledger(id INTEGER PRIMARY KEY)", database)
        login = self.sextant("user", "add", "app", "--role", "writer", "--database", database)
        ledger = self.ledgers[database] = Ledger(self.root / "tls" / "ca.pem", login, database)
        ledger.start()
        self.addCleanup(ledger.stop)
        self.await_commits()

    def rows(self, database: str) -> set[int]:
        return set(map(int, self.sql("SELECT id FROM ledger", database).split()))

    def set_up_with_an_interrupted_init(self) -> None:
        self.sextant("token", "create")
        for name in ("m1", "m2", "m3"):
            self.network.boot(name, f"10.0.1.{name[1:]}")
        for name in ("m1", "m2", "m3"):
            self.start(name)
        init = ("cluster", "init", "--join", "m1,m2,m3", "--segment-size", "64MiB")
        interrupted = self.spawn(*init)
        while '"catalog"' not in self.saved_by("m1") and interrupted.poll() is None:
            time.sleep(0.001)
        interrupted.kill()
        interrupted.communicate()
        self.assertNotEqual(interrupted.returncode, 0)
        self.sextant(*init)
        self.begin_ledger("main")

    def saved_by(self, name: str) -> str:
        path = self.root / name / "agents.json"
        return path.read_text() if path.exists() else ""

    def grow(self) -> None:
        before = {node["name"]: node["pid"] for node in self.all_nodes()}
        self.start("m4")
        self.until(lambda: {"m4-a", "m4-b", "m4-edge"} <= {node["name"] for node in self.nodes()}, True)
        self.sextant("database", "create", "shop", "--readers", "1")
        self.sextant("backup", "start", "--to", "archive", "--database", "shop")
        self.begin_ledger("shop")
        self.assertLessEqual(before.items(), {node["name"]: node["pid"] for node in self.all_nodes()}.items())

    def share_a_log(self) -> None:
        """Runs the example of the guide to record logs on three hosts, through a change of the writer."""
        self.sextant("database", "create", "events", "--engine", "raw", "--readers", "1")
        self.sextant("log", "append", "app", "--shared", "/dev/null", "--database", "events")
        lines = {name: [f"{name} {number}\n" for number in range(1000)] for name in MACHINES[:3]}
        producers = []
        for name, own in lines.items():
            (self.root / f"{name}.log").write_text("".join(own[:10]))
            pipeline = (f"cd {self.root}; tail -F {name}.log | sed -u {len(own)}q | "
                        f"{harness.BIN.resolve()}/sextant log append app --database events")
            producers.append(subprocess.Popen(self.network.on(name, "sh", "-c", pipeline), env=ENVIRONMENT, text=True,
                                              stdout=subprocess.PIPE, stderr=subprocess.PIPE))

        def stored() -> list[str]:
            return self.observe("log", "read", "app", "--database", "events").splitlines(keepends=True)

        self.until(lambda: len(stored()), 30)
        reader = self.only_node("events", "reader")["name"]
        promotion = self.spawn("promote", reader, "--database", "events")
        for first in range(10, 1000, 10):
            for name, own in lines.items():
                with (self.root / f"{name}.log").open("a") as file:
                    file.writelines(own[first:first + 10])
            time.sleep(0.02)
        for command in (promotion, *producers):
            self.finish(command)
        records = stored()
        self.assertEqual({name: [line for line in records if line.startswith(name)] for name in lines}, lines)
        self.sextant("database", "drop", "events", "--yes")

    def kill_the_controller(self) -> None:
        name = self.machine_of_writer("_catalog")
        agent = json.loads((self.root / name / "run" / "agent.json").read_text())["pid"]
        subprocess.run(self.network.on(name, "sh", "-c", f"kill -9 {agent}"), check=True)
        # The catalog's writer still runs there, so no failover brings the next controller.
        self.sextant("database", "scale", "shop", "--readers", "2", "--timeout-ms", "180000")
        self.await_commits()
        self.start(name, has_token=False)

    def lose_a_machine(self) -> None:
        name = self.machine_of_writer("main")
        self.network.power_off(name)
        lost_at = time.monotonic()
        self.await_commits()
        self.until(lambda: [len([node for node in self.nodes(database) if node["machine"] != name])
                            for database in ("main", "shop")], [3, 3])
        self.say(f"the compute nodes of {name} serve elsewhere after {time.monotonic() - lost_at:.0f} s")
        shutil.rmtree(self.root / name)
        self.start(name)
        self.await_whole()
        self.until(lambda: sorted(node["zone"] for node in self.nodes("main")), ["a", "b", "c"])

    def change_all_addresses(self) -> None:
        for name in MACHINES:
            self.network.power_off(name)
        for name in MACHINES:
            self.network.boot(name, f"10.0.2.{name[1:]}")
        for name in MACHINES:
            self.start(name, has_token=False)
        self.await_whole()

    def restore_to_a_time(self) -> None:
        ledger = self.ledgers["shop"]
        before = set(ledger.acknowledged)
        moment = datetime.datetime.now(datetime.timezone.utc).isoformat()
        last_sent = ledger.sent
        self.await_commits()
        self.sextant("backup", "stop", "--database", "shop")
        self.sextant("backup", "restore", "--from", "archive", "--as-of", moment, "--into", "earlier")
        restored = self.rows("earlier")
        self.assertLessEqual(before, restored)
        self.assertLessEqual(max(restored), last_sent)
        self.sextant("database", "drop", "earlier", "--yes")

    def upgrade(self) -> None:
        newer = self.root / "newer"
        newer.mkdir()
        for program in PROGRAMS:
            shutil.copy(harness.BIN / program, newer)
        count = len(self.all_nodes(dropped="earlier"))
        self.sextant("cluster", "upgrade", "--to", str(newer))
        running = running_programs()
        servers = [program for program in running if Path(program).name in PROGRAMS[1:]]
        self.assertEqual([Path(program).parent for program in servers], [newer] * count)
        self.assertEqual(running.count(str(newer / "sextant")), len(MACHINES))
        self.await_commits()

    def test_no_acknowledged_commit_is_lost(self) -> None:
        self.set_up_with_an_interrupted_init()
        self.say("three hosts are set up")
        self.grow()
        self.say("a fourth has joined")
        self.share_a_log()
        self.say("three hosts have appended to one log")
        load = self.spawn("fault", "load", "--clients", "2", "--duration", "40", "--max-pause-s", "120",
                          "--recovery-timeout-s", "600")
        self.addCleanup(load.communicate)
        self.addCleanup(load.kill)
        for step in (self.kill_the_controller, self.lose_a_machine):
            step()
            self.say(step.__name__)
        self.finish(load)
        self.sql("PRAGMA shard_key('ledger.id')")
        self.sextant("shard", "split", "0")
        for step in (self.change_all_addresses, self.restore_to_a_time, self.upgrade):
            step()
            self.say(step.__name__)
        for database, ledger in self.ledgers.items():
            ledger.stop()
            self.assertLessEqual(set(ledger.acknowledged), self.rows(database))
            self.say(f"{database} has all {len(ledger.acknowledged)} acknowledged rows of {ledger.sent} sent")
        self.assertEqual(len(json.loads(self.sextant("shard", "list", "--output", "json"))["shards"]), 2)


if __name__ == "__main__":
    hosts.enter_namespaces()
    unittest.main()

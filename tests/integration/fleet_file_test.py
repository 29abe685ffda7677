#!/usr/bin/env python3
"""Servers that follow a fleet file. The test does an agent's work: it creates the volumes and rewrites the file.

    fleet_file_test.py BIN      the folder of the programs
"""

import http.client
import json
import re
import shutil
import subprocess
import unittest
from typing import Any

from harness import BIN, DEADLINE_SECONDS, ENVIRONMENT, attempt, free_address, mariadb
from harness.servers import COUNT, FILL, SIX, ServersTest, call_storage, zone_of

VOLUMES = {"main": "00000000000000a1", "_catalog": "5e87a9db00000001"}
US_SIX = [f"us-{name}" for name in SIX]


class FleetTest(ServersTest):
    def setUp(self) -> None:
        super().setUp()
        self.storage: list[str] = []
        self.compute: dict[str, list[str]] = {"main": []}
        self.volumes = dict(VOLUMES)
        self.holders: list[str] = []
        self.file = self.publish()

    def locations(self, names: list[str]) -> list[dict[str, str]]:
        return [{"name": name.removeprefix("us-"), "zone": zone_of(name) if "az" in name else "",
                 "address": self.address[name]} for name in names]

    def fleet(self, storage: list[str], compute: dict[str, list[str]]) -> dict[str, Any]:
        return {"format": 1, "storage_nodes": self.locations(storage),
                "databases": [{"name": name, "volume": self.volumes[name], "founders": SIX, "holders": self.holders,
                               "compute_nodes": self.locations(nodes)} for name, nodes in compute.items()]}

    def publish(self) -> str:
        return self.write("fleet.json", json.dumps(self.fleet(self.storage, self.compute)))

    def add_storage(self, *names: str) -> None:
        """The addresses stay in use after a node is killed, so no other test may get them."""
        for name in names:
            self.start_storage(name, "--fleet-file", self.file, listen=free_address())
        self.storage += names
        self.publish()

    def add_compute(self, name: str, *flags: str, database: str = "main") -> None:
        self.compute.setdefault(database, [])
        self.publish()
        self.start("compute", name, "--fleet-file", self.file, "--database", database, "--node-name", name,
                   "--role", "reader", *flags)
        if name not in self.compute[database]:
            self.compute[database].append(name)
        self.publish()

    def create_volume(self, database: str = "main") -> None:
        members = " ".join(f'members {{node: "{name}" zone: "{zone_of(name)}"}}' for name in SIX)
        for slot, name in enumerate(SIX):
            status = call_storage(self.address[name], "GetStatus", "", "NodeStatus")
            directory = re.findall(r"^directory: \d+", status, re.MULTILINE)[0]
            call_storage(self.address[name], "CreateSegment",
                         f"descriptor_ {{volume: 0x{self.volumes[database]} "
                         "geometry {page_bytes: 4096 pages_per_pg: 16384 pg_count: 1 epoch: 1}} "
                         f"membership {{epoch: 1 {members} base: 63}} slot: {slot} {directory}", "SegmentStatus")

    def start_cluster(self, *flags: str) -> None:
        self.add_storage(*SIX)
        self.create_volume()
        self.add_compute("one", *flags)
        self.sextant("one", "promote", "one")
        self.sql("one", FILL)
        self.add_compute("two", *flags)
        self.until(lambda: self.read_at("two", "SELECT 1"), "1")


class OpeningTest(FleetTest):
    def test_failover_opens_a_new_volume_and_opens_it_after_a_cold_start(self) -> None:
        self.add_storage(*SIX)
        self.create_volume("_catalog")
        for name in ("one", "two"):
            self.add_compute(name, database="_catalog")
        self.sql("one", FILL)
        self.kill("one", "two", *SIX)
        for name in ("one", "two"):
            self.add_compute(name, database="_catalog")
        self.storage.clear()
        self.add_storage(*SIX)
        self.assertEqual(self.sql("two", COUNT), "200")

    def test_a_node_waits_for_its_volume_and_opens_no_other(self) -> None:
        self.add_storage(*SIX)
        self.add_compute("one")
        missing = f"do not hold volume {VOLUMES['main']}"
        self.until_in(missing + ": start the nodes", lambda: self.status("one"))
        self.until_in(missing, lambda: self.log("one"))
        self.sextant("one", "promote", "one", "--no-wait")
        self.volumes["main"] = "00000000000000b2"
        self.create_volume()
        self.until_in(missing + ", but volume 00000000000000b2", lambda: self.status("one"))
        self.kill(*SIX)
        for name in SIX:
            shutil.rmtree(self.root / name)
        self.storage, self.volumes = [], dict(VOLUMES)
        self.add_storage(*SIX)
        self.create_volume()
        self.assertEqual(self.sql("one", FILL + ";" + COUNT), "200")

    def test_the_volume_opens_without_its_founders_among_many_dead_nodes(self) -> None:
        self.start_cluster("--no-failover")
        successors = [name[:-1] + {"a": "c", "b": "d"}[name[-1]] for name in SIX]
        self.add_storage(*successors)
        for old, new in zip(SIX, successors):
            self.replace("one", old, new)
        self.kill(*SIX)
        # The reader has not read these pages yet, and knew only the founders when it started.
        self.assertEqual(self.read_at("two", COUNT), "200")
        self.kill("one", "two", successors[0])
        dead = [f"az1-dead{number}" for number in range(40)]
        self.address |= {name: self.address["az1-a"] for name in dead}
        self.storage = dead + successors[1:]  # without the dead member
        self.add_compute("one")
        self.assertEqual(self.sql("one", "INSERT INTO t VALUES(0);" + COUNT), "201")
        self.add_storage("az1-e")
        self.replace("one", successors[0], "az1-e")
        self.until_in("6 of 6 segments", lambda: self.status("one"))

    def test_compute_nodes_connect_to_members_and_holders_only(self) -> None:
        def has_logged(event: str, name: str, node: str = "one") -> bool:
            return bool(re.search(rf"storage node is {event}.* storage_node={name}", self.log(node)))

        successors = [name[:-1] + {"a": "c", "b": "d"}[name[-1]] for name in SIX]
        self.holders = SIX[:1]
        self.add_storage("az1-e", *successors)
        self.start_cluster()
        self.assertFalse(has_logged("connected", successors[0]))
        self.kill(SIX[1])
        for old, new in sorted(zip(SIX, successors), key=lambda pair: pair[0] != SIX[1]):
            self.replace("one", old, new)
        self.assertEqual(self.read_at("two", COUNT), "200")
        self.until(lambda: has_logged("no longer needed", SIX[2]), True)
        self.assertFalse(has_logged("no longer needed", SIX[0]) or has_logged("connected", "az1-e"))

        # The holders are stale, and the reader still finds the volume.
        self.kill("one")
        self.assertEqual(self.sql("two", "INSERT INTO t VALUES(0);" + COUNT), "201")
        self.start_storage(SIX[1], "--fleet-file", self.file)
        self.assertIn("segment loaded", self.log(SIX[1]))
        self.holders = [SIX[1]]
        self.publish()
        self.until_in("segment dropped", lambda: self.log(SIX[1]))

    def test_flags_that_name_nodes_are_refused(self) -> None:
        compute = (str(BIN / "sextant-compute-node"), "--fleet-file", self.file)
        for flag in ("--storage-node=a@z=h:1", "--spare-node=a@z=h:1", "--compute-node=a=h:1", "--volume=1",
                     "--create-volume", "--region=eu", "--other-region=us=h:1"):
            self.assertIn(f"leave {flag.split('=')[0]} out", attempt(*compute, flag).stderr)
        self.assertIn("does not list the database shop", attempt(*compute, "--database", "shop").stderr)
        self.assertIn("not a valid database name", attempt(compute[0], "--database", "_catalog").stderr)


class ChangeTest(FleetTest):
    def test_a_session_outlives_a_change_of_every_storage_address_and_a_bad_file(self) -> None:
        self.start_cluster("--no-failover")
        with subprocess.Popen([str(BIN / "sextant"), "sql", "--mode", "list", "--endpoints", self.address["one"]],
                              env=ENVIRONMENT, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as shell:
            assert shell.stdin is not None and shell.stdout is not None
            print("CREATE TEMP TABLE mine(x); INSERT INTO mine VALUES(7); SELECT 1;", file=shell.stdin, flush=True)
            self.assertEqual(shell.stdout.readline(), "1\n")
            self.write("fleet.json", "{")
            for name in ("one", "az1-a"):
                self.until_in("cannot be used", lambda: self.log(name))
            self.sql("one", "INSERT INTO t VALUES(0)")
            self.kill(*SIX)
            # Each node takes the address of another one.
            for name, address in zip(SIX, [self.address[other] for other in SIX[1:] + SIX[:1]]):
                self.start_storage(name, listen=address)
            self.publish()
            self.until_in("6 of 6 segments", lambda: self.status("one"))
            output = shell.communicate("INSERT INTO t SELECT x FROM mine; SELECT x FROM mine;", DEADLINE_SECONDS)[0]
        self.assertEqual(output, "7\n")
        self.until(lambda: self.read_at("two", COUNT), "202")
        for name in ("one", "two"):
            self.assertEqual(self.log(name).count("role begins"), {"one": 2, "two": 1}[name])
        self.assertEqual(self.log("one").count("cannot be used"), 1)

    def test_compute_nodes_come_move_and_go(self) -> None:
        self.start_cluster("--http-listen", "127.0.0.1:0")
        self.add_compute("three")
        self.until_in("three", lambda: self.status("one"))
        self.until_in('"three"', lambda: self.console("one", "/console/status")[1])
        self.sextant("one", "promote", "three")
        self.sql("two", "INSERT INTO t VALUES(0)")
        self.kill("three")
        self.add_compute("three")
        self.until(lambda: [self.read_at(name, COUNT) for name in ("one", "two", "three")], ["201"] * 3)
        self.kill("three")
        self.compute["main"].remove("three")
        self.publish()
        self.until(lambda: "three" in self.status("one"), False)
        self.compute.clear()
        self.publish()
        self.until_in("no longer lists this database", lambda: self.log("one"))
        self.sql("one", "INSERT INTO t VALUES(0)")

    def test_the_console_takes_the_names_of_new_hosts(self) -> None:
        self.add_compute("one", "--http-listen", "127.0.0.1:0", "--no-failover")
        self.assertNotIn("localhost", self.console("one", "/console/")[0])
        self.address["two"] = self.address["one"].replace("127.0.0.1", "localhost")
        self.compute["main"].append("two")
        self.publish()
        self.until_in("http://localhost:*", lambda: self.console("one", "/console/")[0])

    def console(self, node: str, path: str) -> tuple[str, str]:
        connection = http.client.HTTPConnection(self.logged_address(node, "http"), timeout=DEADLINE_SECONDS)
        self.addCleanup(connection.close)
        connection.request("GET", path)
        response = connection.getresponse()
        return str(response.headers), response.read().decode()

    def test_an_edge_follows_main_in_the_list_of_databases(self) -> None:
        def list_main(*names: str) -> str:
            main = {"name": "main", "nodes": [self.address[name] for name in names]}
            return self.write("databases.json", json.dumps({"databases": [main] if names else []}))

        self.start("edge", "edge", "--databases", list_main(), "--mysql-listen", "127.0.0.1:0")
        edge = self.logged_address("edge", "mysql")
        self.until_in("no compute node is listed yet", lambda: mariadb(edge, COUNT).stderr)
        self.start_cluster()
        list_main("one")
        self.until(lambda: mariadb(edge, COUNT).stdout, "200\n")
        self.kill("one")
        self.sql("two", "INSERT INTO t VALUES(0)")
        list_main("two")
        self.until(lambda: mariadb(edge, COUNT).stdout, "201\n")

    def test_a_router_follows_the_nodes_of_a_shard(self) -> None:
        sextant = (str(BIN / "sextant"), "cluster")
        folder = ("--dir", str(self.root / "cluster"))
        self.addCleanup(attempt, *sextant, "down", "--grace-ms", "1", *folder)
        up = attempt(*sextant, "up", "--shards", "2", "--readers", "0", "--segment-size", "64MiB", *folder)
        self.assertEqual(up.returncode, 0, up.stderr)
        right = (self.root / "cluster" / "databases.json").read_text()
        main, shard = (entry["nodes"][0] for entry in json.loads(right)["databases"])
        self.address["main"] = main
        self.sql("main", "CREATE TABLE t(x INTEGER PRIMARY KEY); PRAGMA shard_key('t.x')")
        self.start_storage("az1-a")
        wrong = right.replace(shard, self.address["az1-a"])
        self.start("edge", "edge", "--databases", self.write("databases.json", wrong), "--mysql-listen", "127.0.0.1:0")
        edge = self.logged_address("edge", "mysql")
        self.until(lambda: mariadb(edge, "SELECT 1").stdout, "1\n")
        self.assertIn(self.address["az1-a"], mariadb(edge, COUNT).stderr)
        self.write("databases.json", right)
        self.until(lambda: mariadb(edge, COUNT).stdout, "0\n")


class RegionTest(FleetTest):
    def setUp(self) -> None:
        self.us_storage: list[str] = []
        self.us_compute: list[str] = []
        self.has_regions = False
        super().setUp()

    def publish(self) -> str:
        eu: dict[str, Any] = self.fleet(self.storage, self.compute) | {"region": "eu"}
        us: dict[str, Any] = self.fleet(self.us_storage, {"main": self.us_compute}) | {"region": "us"}
        for own, other in ((eu, us), (us, eu)) if self.has_regions else ():
            own["other_regions"] = [{"name": other["region"], "storage_nodes": other["storage_nodes"],
                                     "compute_nodes": other["databases"][0]["compute_nodes"]}]
        self.us_file = self.write("us.json", json.dumps(us))
        return self.write("fleet.json", json.dumps(eu))

    def add_region(self, *flags: str) -> None:
        self.start_cluster()
        self.has_regions = True
        self.publish()
        for name in US_SIX:
            self.start_storage(name, "--fleet-file", self.us_file, node=name.removeprefix("us-"))
        self.us_storage = US_SIX
        self.publish()
        for name in ("one", "two"):
            self.start("compute", f"us-{name}", "--fleet-file", self.us_file, "--node-name", name, "--role", "reader",
                       *flags)
            self.us_compute.append(f"us-{name}")
            self.publish()

    def expect_in_us(self, rows: int) -> None:
        self.until(lambda: [self.read_at(f"us-{name}", COUNT, name) for name in ("one", "two")], [str(rows)] * 2)

    def test_failover_makes_the_mirror_of_a_new_region_which_follows_moved_nodes(self) -> None:
        self.add_region()
        self.expect_in_us(200)
        self.kill("one", "two")
        self.add_compute("one")
        self.sql("one", "INSERT INTO t VALUES(0)")
        self.expect_in_us(201)
        self.assertEqual((self.log("us-one") + self.log("us-two")).count("role begins"), 3)

    def test_a_promoted_reader_becomes_the_mirror_and_an_edge_follows_the_primary(self) -> None:
        self.add_region("--no-failover")
        self.assertIn("is the mirror", self.sextant("us-two", "promote", "two"))
        self.expect_in_us(200)
        self.start("edge", "edge", "--fleet-file", self.file, "--mysql-listen", "127.0.0.1:0")
        self.until(lambda: self.attempt("one", "region", "promote", "us").returncode, 0)
        edge = self.logged_address("edge", "mysql")
        self.until(lambda: mariadb(edge, "REPLACE INTO t(rowid, x) VALUES(201, 0)").stderr, "")
        self.expect_in_us(201)
        self.until(lambda: self.read_at("two", COUNT), "201")


if __name__ == "__main__":
    unittest.main()

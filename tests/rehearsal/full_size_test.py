#!/usr/bin/python3
"""A rehearsal at full size: agents with default flags replace a lost copy of a full segment without an operator.

Four machines hold a database of more than one segment, beside a checked load. One storage node loses its disk. Another
zone stops during the repair, and returns after commits have resumed. Then a machine of the zone with two machines is
drained. At the end, every acknowledged row is there, and all six copies of each group are equal.

It needs about 30 GiB of disk. REHEARSAL_MIB sets another size of the database, with a segment of nineteen twentieths.
"""

import hashlib
import importlib
import json
import os
import shutil
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import grpc
import pymysql

import harness
from harness import wait_until

MEBIBYTES = int(os.environ.get("REHEARSAL_MIB", 10_752))
SEGMENT = ("--segment-size", f"{MEBIBYTES * 19 // 20}MiB") if "REHEARSAL_MIB" in os.environ else ()
STEP_MIB = 16
# Each row fills a page, and a tenth of it is random, so that all copies fit the disk.
FILL = (f"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {STEP_MIB * 256}) "
        "INSERT INTO bulk SELECT randomblob(400), zeroblob(3600) FROM n")
DEADLINE = 1800
BEGAN = time.monotonic()


def say(text: str) -> None:
    print(f"[{time.monotonic() - BEGAN:4.0f} s] {text}", flush=True)


class Ledger(threading.Thread):
    """Commits numbered rows through an edge, and notes those that were acknowledged."""

    def __init__(self, address: str) -> None:
        super().__init__(daemon=True)
        self.host, port = address.split(":")
        self.port = int(port)
        self.sent = 0
        self.acknowledged: list[int] = []
        self.is_stopping = threading.Event()

    def run(self) -> None:
        while not self.is_stopping.wait(0.1):
            try:
                with pymysql.connect(host=self.host, port=self.port, user="root", database="main", autocommit=True,
                                     read_timeout=60) as connection, connection.cursor() as cursor:
                    while not self.is_stopping.wait(0.02):
                        self.sent += 1
                        cursor.execute(f"INSERT INTO ledger VALUES ({self.sent})")
                        self.acknowledged.append(self.sent)
            except pymysql.MySQLError:
                continue

    def await_commit(self) -> None:
        sent = self.sent
        wait_until(lambda: self.acknowledged[-1:] > [sent], "a commit", DEADLINE)

    def stop(self) -> None:
        self.is_stopping.set()
        self.join()


class FullSize(harness.Case):
    def setUp(self) -> None:
        self.sandbox = harness.Sandbox(self.addCleanup)
        self.cluster = harness.Cluster(self.sandbox.folder / "cluster", harness.SHIPPED_FAILOVER, DEADLINE)
        self.addCleanup(self.cluster.sextant, "cluster", "down", "--grace-ms", 0, check=False)
        self.cluster.sextant("cluster", "up", "--machines", 4, "--edge", *SEGMENT)

    def json(self, *words: str) -> Any:
        return wait_until(lambda: json.loads(self.cluster.sextant(*words, "--output", "json", check=False).stdout),
                          " ".join(words), ignoring=(ValueError,))

    def nodes(self) -> dict[str, Any]:
        return {node["name"]: node for machine in self.json("node", "list")["machines"] for node in machine["nodes"]}

    def holders(self, pg: int) -> list[Any]:
        return [node for node in self.json("cluster", "status")["nodes"]
                if any(segment["pg"] == pg for segment in node["segments"])]

    def await_rest(self) -> None:
        def is_at_rest() -> bool:
            fleet, status = self.json("fleet", "status"), self.json("cluster", "status")
            return not (fleet["moves_left"] or fleet["at_risk"] or fleet["unobserved"] or status["changes"]
                        or status["streaming_members"] != 6)
        wait_until(is_at_rest, "six copies of every group, and no move", DEADLINE)

    def fill(self) -> None:
        self.cluster.sql("CREATE TABLE ledger(id INTEGER PRIMARY KEY); CREATE TABLE bulk(noise BLOB, padding BLOB); "
                         "CREATE TABLE in_first_group(n); INSERT INTO in_first_group VALUES (0)")
        for done in range(STEP_MIB, MEBIBYTES + 1, STEP_MIB):
            self.cluster.sextant("sql", "--timeout-ms", 600_000, "-e", FILL)
            if done % 1024 == 0:
                say(f"{done} MiB are loaded")
        wait_until(lambda: all(segment["log_bytes"] < 64 << 20 and segment["log_start"] > 0
                               for node in self.holders(0) for segment in node["segments"] if segment["pg"] == 0),
                   "the collection of the log", DEADLINE)
        self.await_rest()

    def repair_of_first_group(self) -> Any:
        return next((change for change in self.json("cluster", "status")["changes"] if change["pg"] == 0), {})

    def lose_disk_and_zone(self, ledger: Ledger) -> None:
        lost = next(node["name"] for node in self.holders(0) if node["zone"] == "az1")
        self.cluster.sextant("node", "stop", lost)
        shutil.rmtree(self.cluster.folder / lost.split("-")[0] / lost)
        self.cluster.sextant("node", "start", lost)
        began = time.monotonic()
        say(f"{lost} has lost its disk")
        change = harness.poll(self.repair_of_first_group, timeout=DEADLINE, pause=0.5,
                              is_done=lambda seen: seen.get("rebuilt_percent", 0) >= 20 and "seconds_left" in seen)
        predicted = time.monotonic() - began + change["seconds_left"]
        self.cluster.sextant("cluster", "kill", "az2")
        say(f"zone az2 has stopped at {change['rebuilt_percent']} % of the repair")
        # The ledger's newest rows lie in the last group, which is small and was repaired first.
        wait_until(lambda: self.cluster.sextant("sql", "-e", "UPDATE in_first_group SET n = n + 1",
                                                check=False).returncode == 0, "a commit in group 0", DEADLINE)
        self.assertGreater(self.repair_of_first_group().get("rebuilt_percent", 100), 90)
        ledger.await_commit()
        say(f"commits have resumed: the repair took {time.monotonic() - began:.0f} s, "
            f"and the status had predicted {predicted:.0f} s")
        self.cluster.sextant("cluster", "start", "az2")
        self.await_rest()
        say("zone az2 is back, and every group has six copies")

    def digest_of_copy(self, messages: Any, address: str, pg: int, volume: Any) -> tuple[int, str]:
        """The checksum of a page covers its number, its LSN and its bytes."""
        digest, count = hashlib.sha256(), 0
        with grpc.insecure_channel(address, [("grpc.max_receive_message_length", -1)]) as channel:
            copy = channel.unary_unary("/sextant.v1.StorageService/CopyPages",
                                       messages.CopyPagesRequest.SerializeToString,
                                       messages.CopyPagesResponse.FromString)
            request = messages.CopyPagesRequest(segment={"volume": int(volume["id"], 16), "pg": pg},
                                                epoch=volume["epoch"], max_bytes=2 << 20)
            while True:
                reply = copy(request, timeout=60)
                digest.update(repr([page.crc for page in reply.pages]).encode())
                count += len(reply.pages)
                if reply.is_last:
                    return count, digest.hexdigest()
                setattr(request, "from", reply.next)

    def check_copies(self) -> None:
        harness.run("protoc", f"-I{harness.ROOT / 'proto/sextant/v1'}", f"--python_out={self.sandbox.folder}",
                    "storage.proto")
        sys.path.append(str(self.sandbox.folder))
        messages = importlib.import_module("storage_pb2")
        volume = self.json("cluster", "status")["volume"]
        self.assertGreater(volume["protection_groups"], 1)
        pages = 0
        for pg in range(volume["protection_groups"]):
            with ThreadPoolExecutor(2) as pool:
                copies = [pool.submit(self.digest_of_copy, messages, node["address"], pg, volume)
                          for node in self.holders(pg)]
            self.assertEqual([copy.result() for copy in copies], [copies[0].result()] * 6)
            pages += copies[0].result()[0]
        self.assertGreater(pages * volume["page_bytes"], MEBIBYTES << 20)

    def test_a_lost_copy_returns_without_an_operator(self) -> None:
        self.fill()
        ledger = Ledger(self.nodes()["m3-edge"]["mysql"])
        ledger.start()
        self.addCleanup(ledger.stop)
        ledger.await_commit()
        self.lose_disk_and_zone(ledger)

        holder = next(node["name"] for node in self.holders(0) if node["zone"] == "az1").split("-")[0]
        self.cluster.sextant("node", "drain", holder, "--wait")
        self.await_rest()
        say(f"{holder} is drained")
        ledger.await_commit()
        ledger.stop()

        stored = set(map(int, self.cluster.sql("SELECT id FROM ledger").split()))
        self.assertEqual(set(ledger.acknowledged) - stored, set())
        events = self.cluster.sextant("cluster", "events").stdout
        self.assertIn("its node has lost it", events)
        self.assertNotIn("makes no progress", events)
        self.check_copies()
        say(f"all {len(ledger.acknowledged)} acknowledged rows are there, and all copies are equal")


if __name__ == "__main__":
    harness.main()

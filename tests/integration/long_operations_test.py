#!/usr/bin/env python3
"""Slow is not dead: every operation whose time grows with the data ends, however long it lasts.

The classes are the rows of a table, and a new long operation has to join it. CMakeLists.txt declares the cases of each
row as separate tests. A case runs on a cluster of its own, beside a write load:

- slow: the operation lasts twice as long as its longest limit. It ends, nothing is undone or begun again, other clients
  keep committing, and the status shows its progress.
- hung: its peer hangs. The operation is given up, with its reason.

    long_operations_test.py [PROGRAMS] SLOW_LINK_LIBRARY ROW slow|hung
"""

import contextlib
import json
import os
import pathlib
import re
import shutil
import sys
import threading
import time
import unittest
from typing import Any

import harness
from harness import outside, wait_until
from harness.agents import Agents
from harness.long_operation import DEADLINE, KiB, MiB, Operation
from harness.slowed import FAST, STOPPED, Bucket, Pace, SlowLink

LIBRARY = pathlib.Path(sys.argv.pop(1)).resolve()
ROW, CASE = sys.argv.pop(1), sys.argv.pop(1)


# --- Copies of a segment. The controller undoes one that has made no progress for 30 s + 30 s.


class SegmentCopy(Operation):
    limit = 60
    mebibytes = 9
    flags = {"SEXTANT_REPAIR_RATE": "64KiB"}
    setbacks: tuple[str, ...] = ("a move is undone",)
    reason = r"the move of .* is undone: \w"

    def start(self) -> None:
        self.await_collection()
        self.cause_copy()
        wait_until(self.progress, "the start of the copy")

    def cause_copy(self) -> None:
        raise NotImplementedError

    def progress(self) -> object:
        return sum(change.get("copied_bytes", 0) for change in self.status()["changes"]) or None

    def has_ended(self) -> bool:
        status = self.status()
        return not status["changes"] and status["streaming_members"] == 6

    def hang(self) -> str:
        target = self.status()["changes"][0]["to"]
        self.pause(next(node["pid"] for node in self.nodes() if node["name"] == target))
        return self.await_event("is undone")


class Repair(SegmentCopy):
    def cause_copy(self) -> None:
        self.cluster.sextant("node", "stop", "m3-b")
        shutil.rmtree(self.cluster.folder / "m3" / "m3-b")
        self.cluster.sextant("node", "start", "m3-b")


class RepairWithoutAZone(Repair):
    """Only the end of the copy restores the write quorum."""

    allows_commits = False

    def start(self) -> None:
        super().start()
        for name in ("m2-a", "m2-b"):
            self.cluster.sextant("node", "stop", name)

    def has_ended(self) -> bool:
        return bool(self.status()["streaming_members"] == 4)


class Move(SegmentCopy):
    """A second machine in a zone takes one of the two copies there."""

    def cause_copy(self) -> None:
        self.cluster.sextant("cluster", "up", "--machines", 4)


class Drain(SegmentCopy):
    def cause_copy(self) -> None:
        self.cluster.sextant("fleet", "set", "--balance", "off")
        self.cluster.sextant("cluster", "up", "--machines", 4)
        self.cluster.sextant("node", "drain", "m1-a")


class ReturningMember(Operation):
    """Without agents, the writer replaces a member that makes no progress."""

    limit = 20
    mebibytes = 4
    options = ("--readers", 0, "--spares", 3)
    flags = {"SEXTANT_REPAIR_RATE": "64KiB", "SEXTANT_MAX_MEMBER_ABSENCE_S": "3", "SEXTANT_REPLACE_AFTER_S": "0"}
    setbacks = ("replacing it with a spare",)
    reason = "replacing it with a spare.*az3-b"

    def start_cluster(self) -> None:
        super().start_cluster()
        self.cluster.sextant("cluster", "kill", "az3-b")

    def start(self) -> None:
        self.await_collection()
        self.cluster.sextant("cluster", "kill", "writer")
        self.env.update(SEXTANT_REPLACE_AFTER_S=str(self.limit), SEXTANT_MAX_MEMBER_ABSENCE_S="600")
        self.cluster.sextant("cluster", "start", "az3-b", "writer")

    def progress(self) -> object:
        return self.segments().get("az3-b", {}).get("rebuilt_percent") or None

    def has_ended(self) -> bool:
        return bool(self.status()["streaming_members"] == 6)

    def hang(self) -> str:
        self.cluster.sextant("cluster", "pause", "az3-b")
        return "\n".join(wait_until(lambda: self.logged(self.setbacks[0]), "a replacement", DEADLINE))


# --- Work that holds the log. Its hold ends when it has made no progress for --max-snapshot-age-s.


class Holder(Operation):
    mebibytes = 36
    rate = MiB
    reason = r"snapshot too old.*start again.*--max-snapshot-age-s"
    pace: Pace | SlowLink

    def hold(self) -> Any:
        return next((hold for hold in self.status()["read_holds"] if hold.get("work")), None)

    def progress(self) -> object:
        hold = self.hold()
        return hold["seconds"] if hold and hold["progress_seconds"] < self.limit else None

    def hurry(self) -> None:
        self.pace.set(FAST)

    def stop_until_hold_ends(self) -> None:
        point = wait_until(self.hold, "a hold")["read_point"]
        self.pace.set(STOPPED)
        wait_until(lambda: self.status()["volume"]["pgmrpl"] > point, "the end of the hold")
        commits = self.commits  # They tell the storage nodes.
        wait_until(lambda: self.commits > commits + 2, "commits")
        self.pace.set(FAST)

    def hang(self) -> str:
        self.stop_until_hold_ends()
        assert self.process is not None and self.process.wait(DEADLINE) != 0, "it has succeeded without its hold"
        return self.output()


class Command(Holder):
    """A command at the end of a slow link."""

    def words(self) -> tuple[object, ...]:
        raise NotImplementedError

    def start(self) -> None:
        self.pace = SlowLink(LIBRARY, self.folder / "links", "sextant")
        self.pace.set(self.rate)
        self.spawn(harness.BIN / "sextant", *self.words(), env=self.pace.env)


class Split(Command):
    def words(self) -> tuple[object, ...]:
        self.cluster.sql("PRAGMA shard_key('t.id, w.id')")
        return "shard", "split", 0


class Backup(Command):
    def words(self) -> tuple[object, ...]:
        return "backup", "run", "--to", self.folder / "backups"


class Export(Command):
    def words(self) -> tuple[object, ...]:
        return "volume", "export", self.folder / "export.db"


class ExportFromStorage(Command):
    reason = "too old.*start again.*free space"

    def words(self) -> tuple[object, ...]:
        return "volume", "export", self.folder / "export.db", "--from-storage"


class ArchiveSnapshot(Holder):
    mebibytes = 60
    setbacks = ("the archive's snapshots are behind",)
    reason = "a snapshot of the archive of main has failed: " + Holder.reason

    def start_cluster(self) -> None:
        self.pace = Pace()
        bucket = Bucket(self.pace)
        self.cleanups.callback(bucket.stop)
        self.env.update(bucket.env)
        super().start_cluster()

    def start(self) -> None:
        self.pace.set(2 * self.rate)  # The archive rests for a second after each chunk.
        self.spawn(harness.BIN / "sextant", "backup", "start", "--to", "s3://bucket/archive")

    def has_ended(self) -> bool:
        archive = self.status()["archive"]
        return super().has_ended() and bool(archive and archive["lsn"]) and not archive["doing"]

    def hang(self) -> str:
        self.stop_until_hold_ends()
        return self.await_event("a snapshot of the archive")


class Dump(Holder):
    """A dump into a slow sink. Its text has twice the size of the data."""

    mebibytes = 32
    options = ("--machines", 3, "--edge")

    def command(self) -> tuple[object, ...]:
        host, port = next(node["mysql"] for node in self.nodes() if node["kind"] == "edge").split(":")
        return (outside.debian("mariadb-dump"), "--no-defaults", "--host", host, "--port", port, "--user", "root",
                "--skip-ssl", "--hex-blob", "--single-transaction", "main")

    def start(self) -> None:
        self.pace = pace = Pace()
        pace.set(self.rate)
        self.cleanups.callback(pace.set, FAST)
        source, sink = os.pipe()
        self.spawn(*self.command(), stdout=sink)
        os.close(sink)
        threading.Thread(target=pace.drain, args=(os.fdopen(source, "rb"),), daemon=True).start()


class DumpAtAReader(Dump):
    def command(self) -> tuple[object, ...]:
        return harness.BIN / "sextant", "sql", "--reads-from", "reader", "-e", ".dump"


# --- Copies of a region, with TLS

MACHINES = {"eu": ("m1", "m2", "m3"), "us": ("m4", "m5", "m6")}


class NewRegion(Holder):
    """The mirror's buffer and the primary's are lowered, and last for 15 s of the load together."""

    limit = 30  # The mirror learns of progress only every ten seconds.
    mebibytes = 5
    flags = {"SEXTANT_REPAIR_RATE": "64KiB", "SEXTANT_MAX_UNACKED_REDO": "2MiB", "SEXTANT_REDO_RING": "1MiB",
             "SEXTANT_MAX_SNAPSHOT_AGE_S": str(limit)}
    row_bytes = 200 * KiB
    # Soon after its hold has ended, the mirror opens the volume again for a new copy, and waits for the same nodes.
    reason = r"stands still.*(made no progress|been unable to open its volume) for \d+ s"
    copying = "us"
    copies_before = 0

    def region(self, name: str) -> harness.Cluster:
        return harness.Cluster(self.folder / name, self.env)

    def start_agents(self, region: str) -> None:
        for name, zone in zip(MACHINES[region], "abc"):
            self.agents.start(name, zone, "--host-id", name, "--join", self.agents.hosts(*MACHINES[region]))

    def init(self, region: str) -> list[str]:
        follows = ["--follow", self.agents.join] if region == "us" else []
        return ["cluster", "init", "--dir", str(self.folder / region), "--join", self.agents.hosts(*MACHINES[region]),
                "--readers", "1", "--region", region, *follows]

    def start_cluster(self) -> None:
        self.agents = Agents(self.cleanups.callback, env=self.env)
        self.folder = self.agents.root
        self.cluster = self.region("eu")
        self.agents.sextant("token", "create")
        self.start_agents("eu")
        self.agents.sextant(*self.init("eu"))

    def start(self) -> None:
        self.await_collection()
        self.start_agents("us")
        self.spawn(harness.BIN / "sextant", *self.init("us"), "--timeout-ms", DEADLINE * 1000)

    def listed(self) -> Any:
        listed = self.cluster.sextant("region", "list", "--output", "json", check=False).stdout
        regions = json.loads(listed or "{}").get("regions", [])
        return next((region for region in regions if region["region"] == self.copying), {"does": ""})

    def progress(self) -> object:
        return super().progress() if self.listed()["does"].startswith("copies") else None

    def hurry(self) -> None:
        pass

    def has_ended(self) -> bool:
        assert len(self.logged("copying its pages")) <= self.copies_before + 1, "the copy has begun again"
        return (super().has_ended() and self.listed().get("lag_ms") is not None
                and self.status(self.region(self.copying))["writer"]["phase"] == "open")

    def hang(self) -> str:
        point = self.hold()["read_point"]
        for node in self.nodes(self.region(self.copying)):
            if node["kind"] == "storage":
                self.pause(node["pid"])
        wait_until(lambda: self.status()["volume"]["pgmrpl"] > point, "the end of the hold")
        return json.dumps(harness.poll(self.listed, lambda region: region["does"] == "stands still", pause=1))


class RejoiningRegion(NewRegion):
    copying = "eu"

    def start_cluster(self) -> None:
        super().start_cluster()
        self.start_agents("us")
        self.agents.sextant(*self.init("us"))
        for name in MACHINES["eu"]:
            self.agents.agents[name].terminate()
        for name in MACHINES["eu"]:
            self.agents.agents[name].wait()
        self.cluster = self.region("us")
        wait_until(lambda: self.cluster.sextant("region", "promote", "us", "--force"), "the promotion",
                   ignoring=(AssertionError,))

    def start(self) -> None:
        self.await_collection()
        self.start_agents("eu")
        wait_until(lambda: self.listed()["does"] == "is replaced", "the return of the old primary")
        wait_until(lambda: self.region("eu").sextant("fleet", "set"), "its catalog", ignoring=(AssertionError,))
        self.copies_before = len(self.logged("copying its pages"))
        self.spawn(harness.BIN / "sextant", "region", "rejoin", "eu", "--discard")


# --- A commit


class LargeUpdate(Operation):
    """One commit waits in the writer's queue, behind slow links to the storage nodes."""

    limit = 6  # the silence after which a reader takes over
    mebibytes = 20
    options = ("--machines", 3, "--segment-size", "1MiB")  # All groups share one stream to a node.
    allows_commits = False

    def start_cluster(self) -> None:
        self.links = SlowLink(LIBRARY, self.folder / "links", "sextant-storage-node")
        self.env.update(self.links.env)
        super().start_cluster()

    def start(self) -> None:
        self.epoch = self.status()["volume"]["epoch"]
        self.links.set(MiB)
        self.spawn(harness.BIN / "sextant", "sql", "--timeout-ms", DEADLINE * 1000, "-e",
                   "UPDATE t SET a = randomblob(1000)")

    def progress(self) -> object:
        segments = [segment for node in self.status()["nodes"] for segment in node["segments"]]
        return sum(segment["scl"] or 0 for segment in segments if segment["state"] != "stalled") or None

    def has_ended(self) -> bool:
        assert self.status()["volume"]["epoch"] == self.epoch, "there was a failover"
        return super().has_ended()


def slow(operation: Operation) -> None:
    began = time.monotonic()
    periods_with_commits, shown = set(), set()
    commits = operation.commits

    def has_ended() -> bool:
        nonlocal commits
        for setback in operation.setbacks:
            assert not operation.logged(setback), operation.logged(setback)[0]
        period = int((time.monotonic() - began) / operation.limit)
        if operation.has_ended():
            assert time.monotonic() - began >= 2 * operation.limit, "it was not slowed enough to meet its limit"
            return True
        if operation.commits > commits:
            periods_with_commits.add(period)
        commits = operation.commits
        if period >= 1:
            shown.add(operation.progress())
        if time.monotonic() - began > 2.5 * operation.limit and len(shown - {None}) >= 2:
            operation.hurry()
        return False

    assert harness.poll(has_ended, timeout=DEADLINE, pause=max(1, operation.limit / 15)), "it has not ended"
    assert len(periods_with_commits) >= 2 or not operation.allows_commits, "other clients could not commit"
    commits = operation.commits
    wait_until(lambda: operation.commits > commits, "commits after its end")
    assert len(shown - {None}) >= 2, f"the status has not shown its progress: {shown}"


def hung(operation: Operation) -> None:
    def has_progressed() -> object:
        operation.check_command()
        return operation.progress()

    assert operation.reason, "the row names no reason"
    wait_until(has_progressed, "progress", DEADLINE)
    told = operation.hang()
    assert re.search(operation.reason, told, re.DOTALL), told


class LongOperation(unittest.TestCase):
    def test_slow_work_ends_and_hung_work_is_given_up(self) -> None:
        case = {"slow": slow, "hung": hung}[CASE]
        with contextlib.ExitStack() as cleanups:
            operation = globals()[ROW](cleanups)
            operation.start_cluster()
            operation.fill()
            operation.start_load()
            operation.start()
            case(operation)


if __name__ == "__main__":
    harness.main()

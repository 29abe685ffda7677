#!/usr/bin/env python3
"""Writes, reads and trims large record logs with `sextant log`, and reports time, memory and disk space.

    bench/suite/large_log.py [--build build] [--log RECORDSxBYTES]...

Fails if the records that are read differ from those that were written, or if a node needs more than 1 GiB of memory.
"""

import argparse
import base64
import contextlib
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time
import zlib
from collections.abc import Iterator

import children

MIB = 1 << 20
BLOCK_BYTES = 4 * MIB
MOST_MEMORY_MIB = 1024  # of a node at full speed, with the default caches and queues
SHRINK_SECONDS = 600


def blocks_of_lines(records: int, record_bytes: int) -> Iterator[bytes]:
    """Each line is its number and then random text, which the storage nodes cannot compress."""
    filler = record_bytes - 10
    per_block = max(1, BLOCK_BYTES // record_bytes)
    noise = base64.b64encode(os.urandom(filler * per_block))
    for first in range(0, records, per_block):
        count = min(per_block, records - first)
        yield b"".join(b"%010d%b\n" % (first + i, noise[i * filler:(i + 1) * filler]) for i in range(count))


def peak_mib(pid: int) -> int:
    found = re.search(r"VmHWM:\s+(\d+) kB", pathlib.Path(f"/proc/{pid}/status").read_text())
    return int(found[1]) // 1024 if found else 0


class LargeLog:
    def __init__(self, tools: children.Tools, folder: pathlib.Path) -> None:
        self.tools, self.folder = tools, folder

    def disk_mib(self) -> int:
        """Of the largest storage node."""
        sizes = [subprocess.run(["du", "-sm", path], capture_output=True, text=True).stdout
                 for path in self.folder.rglob("az?-?") if path.is_dir()]
        return max(int(size.split()[0]) for size in sizes)

    @contextlib.contextmanager
    def command(self, verb: str) -> Iterator["subprocess.Popen[bytes]"]:
        began = time.monotonic()
        with subprocess.Popen([self.tools.binary("sextant"), "log", verb, "large", "--dir", self.folder],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as child:
            yield child
        if child.returncode != 0:
            raise children.Failed(f"sextant log {verb}: status {child.returncode}")
        print(f"  {verb}: {time.monotonic() - began:.1f} s", flush=True)

    def write(self, records: int, record_bytes: int) -> int:
        """Returns the checksum of the lines."""
        checksum = 0
        with self.command("append") as child:
            assert child.stdin and child.stdout
            for block in blocks_of_lines(records, record_bytes):
                child.stdin.write(block)
                checksum = zlib.crc32(block, checksum)
            print(f"  memory of the command that appends: {peak_mib(child.pid)} MiB")
            child.stdin.close()
            child.stdout.read()
        return checksum

    def read(self) -> int:
        checksum, peak = 0, 0
        with self.command("read") as child:
            assert child.stdout
            while block := child.stdout.read(BLOCK_BYTES):
                checksum = zlib.crc32(block, checksum)
                peak = max(peak, peak_mib(child.pid))
            print(f"  memory of the command that reads: {peak} MiB")
        return checksum

    def trim(self, records: int) -> None:
        full = self.disk_mib()
        began = time.monotonic()
        self.tools.sextant(self.folder, "log", "trim", "large", "--before", str(records))
        print(f"  trim: {time.monotonic() - began:.2f} s", flush=True)
        children.wait_until(lambda: self.disk_mib() < max(full // 10, 256), SHRINK_SECONDS, interval=2)
        print(f"  a storage node: {full} MiB, and {self.disk_mib()} MiB after {time.monotonic() - began:.0f} s")

    def check_memory(self) -> None:
        peaks = {name: peak_mib(node["pid"]) for name, node in self.tools.nodes(self.folder).items()}
        print("  largest memory, MiB: " + ", ".join(f"{name} {mib}" for name, mib in peaks.items()))
        for name, mib in peaks.items():
            if mib > MOST_MEMORY_MIB:
                raise children.Failed(f"{name} has needed more than {MOST_MEMORY_MIB} MiB of memory")


def measure(tools: children.Tools, records: int, record_bytes: int) -> None:
    print(f"{records:,} records of {record_bytes:,} bytes", flush=True)
    log = LargeLog(tools, tools.work / "cluster")
    try:
        tools.cluster_up(log.folder, "--engine", "raw", "--readers", "1", env={"SEXTANT_RETAIN_S": "1"})
        if log.write(records, record_bytes) != log.read():
            raise children.Failed("the records that were read differ from those that were written")
        log.trim(records)
        log.check_memory()
    finally:
        tools.cluster_gone(log.folder)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", default="build", help="the build that is measured")
    parser.add_argument("--log", action="append", metavar="RECORDSxBYTES",
                        help="a log to measure (10000000x20 and 500000x10000, which needs 45 GB of disk)")
    options = parser.parse_args()
    children.end_all_on_signals()
    with tempfile.TemporaryDirectory(prefix="large-log-", dir=options.build) as work:
        try:
            for log in options.log or ["10000000x20", "500000x10000"]:
                records, record_bytes = log.split("x")
                measure(children.Tools(options.build, work), int(records), int(record_bytes))
        except children.Failed as failure:
            print(failure, file=sys.stderr)
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())

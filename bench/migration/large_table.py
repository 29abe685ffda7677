#!/usr/bin/python3
"""Measures the time and the writer's peak memory of four migrations of one large table.

Each size gets a new cluster. The rows compress well, and the storage nodes have no journal, which would hold the log
uncompressed, so six copies fit on a small disk. The redo and the writer's temporary files have their full size.

All sizes do the same work for each row. The page cache holds an eighth of the table, and the log is retained to the
end, because only a large table would otherwise last until the storage nodes collect it.

    SEXTANT_BIN_DIR=build/bin bench/migration/large_table.py [--megabytes N...] [--retain-s SECONDS]
"""

import argparse
import contextlib
import pathlib
import shutil
import time

from harness import Cluster, Sandbox, run

ROWS_PER_MEGABYTE = 1000
STEP_ROWS = 25_000
TIMEOUT_SECONDS = 3600
REDO_RING_MIB = 64
SETTINGS = {"SEXTANT_JOURNAL_SIZE": "0", "SEXTANT_REDO_RING": f"{REDO_RING_MIB}MiB"}
MIGRATIONS = {
    "rebuild": "ALTER TABLE event ADD COLUMN seen INT NOT NULL DEFAULT 0 AFTER id",
    "backfill": "UPDATE event SET seen = 2 + id % 7",
    "index": "CREATE INDEX by_url ON event(url)",
    "longer VARCHAR": "ALTER TABLE event MODIFY url VARCHAR(500)",
}


def mysql(cluster: Cluster, sql: str) -> str:
    host, port = cluster.node("writer")["mysql"].split(":")
    return run("mariadb", "--no-defaults", "--host", host, "--port", port, "--user", "root", "-N", "main", "-e", sql,
               timeout=TIMEOUT_SECONDS).stdout.strip()


def fill(cluster: Cluster, rows: int) -> None:
    """Four rows fill a page. The keys of the index are unordered, and have two fifths of the table's size."""
    mysql(cluster, "CREATE TABLE event(id BIGINT PRIMARY KEY, url VARCHAR(400), body TEXT)")
    for done in range(0, rows, STEP_ROWS):
        cluster.sextant("sql", "--timeout-ms", TIMEOUT_SECONDS * 1000, "-e",
                        f"WITH RECURSIVE n(i) AS (SELECT {done + 1} UNION ALL SELECT i + 1 FROM n "
                        f"WHERE i < {min(done + STEP_ROWS, rows)}) "
                        f"INSERT INTO event SELECT i, hex(randomblob(4)) || '{'u' * 392}', '{'b' * 590}' FROM n")


def memory_mib(process: pathlib.Path, field: str) -> int:
    return int((process / "status").read_text().split(f"{field}:")[1].split()[0]) // 1024


def migrate(cluster: Cluster, name: str, cache_mib: int) -> float:
    """Returns its seconds."""
    writer = pathlib.Path(f"/proc/{cluster.node('writer')['pid']}")
    # The kernel resets the peak, which would otherwise be that of an earlier statement.
    (writer / "clear_refs").write_text("5")
    before = memory_mib(writer, "VmRSS")
    began = time.monotonic()
    mysql(cluster, MIGRATIONS[name])
    seconds = time.monotonic() - began
    peak = memory_mib(writer, "VmHWM")
    print(f"  {name}: {seconds:.2f} s; the writer had {before} MiB before and {peak} MiB at its peak, "
          f"{peak - cache_mib - REDO_RING_MIB} MiB above its caches; "
          f"the disk has {shutil.disk_usage(cluster.folder).free / 1e9:.1f} GB free", flush=True)
    return seconds


def measure(megabytes: int, retain_seconds: int) -> dict[str, float]:
    rows = megabytes * ROWS_PER_MEGABYTE
    cache_mib = max(16, megabytes // 8)
    settings = {**SETTINGS, "SEXTANT_PAGE_CACHE": f"{cache_mib}MiB", "SEXTANT_RETAIN_S": str(retain_seconds)}
    with contextlib.ExitStack() as stack:
        cluster = Sandbox(stack.callback).cluster("--readers", 0, "--preset", "innodb", env=settings)
        cluster.timeout = TIMEOUT_SECONDS
        began = time.monotonic()
        fill(cluster, rows)
        print(f"{megabytes} MB: loaded {rows} rows in {time.monotonic() - began:.0f} s", flush=True)
        seconds = {name: migrate(cluster, name, cache_mib) for name in MIGRATIONS}
        found = mysql(cluster, "SELECT count(*) FROM event WHERE seen = 2 + id % 7")
        if found != str(rows):
            raise SystemExit(f"only {found} of {rows} rows have their new value")
    return seconds


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--megabytes", type=int, nargs="+", default=[200, 2000])
    parser.add_argument("--retain-s", type=int, default=TIMEOUT_SECONDS)
    flags = parser.parse_args()
    first, *others = flags.megabytes
    base = measure(first, flags.retain_s)
    for megabytes in others:
        times = measure(megabytes, flags.retain_s)
        ratios = ", ".join(f"{name} {seconds / base[name]:.1f}" for name, seconds in times.items())
        print(f"  times as long as with {first} MB: {ratios}")


if __name__ == "__main__":
    main()

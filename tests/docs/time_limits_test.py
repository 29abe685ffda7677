#!/usr/bin/env python3
"""The manual's table of time limits for failures has the values of the sources, and those are in a working order."""

import re
import sys
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SECONDS_OF = {"": 1, "Milliseconds": 0.001, "Seconds": 1, "Minutes": 60, "s": 1, "min": 60}


def constant(path: str, name: str) -> float:
    """Returns a number, or a duration in seconds."""
    found = re.findall(rf"\b{name} = (?:absl::(\w+)\()?([\d']+)\)?;", (ROOT / path).read_text())
    assert len(found) == 1, f"{path} defines {name} {len(found)} times"
    unit, number = found[0]
    return SECONDS_OF[unit] * int(number.replace("'", ""))


def limits_in_sources() -> dict[str, float]:
    writer, flags = "compute-node/writer/writer_options.h", "compute-node/server/compute_flags.h"
    retry = constant(writer, "retry_interval")
    stall = constant("compute-node/writer/stall_watch.h", "kIntervals") * retry
    failover = constant("compute-node/failover/failover.h", "after")
    return {
        "paced acknowledgement": constant("storage-node/scheduler/pace.cc", "kMostPressure")
        * constant("storage-node/scheduler/pace.h", "balance_delay"),
        "life sign": constant(writer, "life_sign_interval"),
        "silent writer": failover,
        "silent successor": constant("compute-node/failover/step_down.h", "kSilentPolls")
        * constant("compute-node/failover/step_down.h", "kPollInterval"),
        "stalled member": stall,
        "blocked writer": stall,
        "stopped timer": constant("compute-node/writer/fitness.h", "kLifetime"),
        "stuck thread": constant("common/rpc/server_watchdog.h", "report_after"),
        "storage request": constant("compute-node/volume/storage_streams.h", "kStorageCallTimeout"),
        "cut-off reader": constant("compute-node/volume/reader_volume.h", "stream_timeout"),
        "dead connection": (constant("common/rpc/channel.h", "keepalive_interval_ms")
                            + constant("common/rpc/channel.h", "keepalive_timeout_ms")) / 1000,
        "lag": constant("common/protocol/lag_limit.h", "kMaxLag"),
        "late writer": constant("compute-node/failover/failover.cc", "kTimesForWriter") * failover,
        "writer without agent": constant("agent/core/writer_watch.h", "kPromoteAfter"),
        "opening writer": constant("compute-node/failover/failover.cc", "kTimesForWriter") * failover,
        "commit": constant(flags, "commit_timeout_ms") / 1000,
        "silent machine": constant("agent/core/reports.h", "kLiveWithin"),
        "repeated takeover": constant("compute-node/failover/failover.cc", "kTimesForSuccessor") * failover,
        "stuck process": constant("common/rpc/server_watchdog.h", "exit_after"),
        "member without progress": constant("compute-node/writer/members.cc", "kStuckIntervals") * retry,
        "silent reader": constant(flags, "reader_hold_s"),
        "dead machine": constant("agent/core/reports.h", "kDeadAfter"),
        "silent candidate": constant("agent/placement/fleet.h", "kCandidateTimeout"),
        "filled disk": constant("agent/placement/space_watch.h", "kReclaimTime"),
        "absent member": constant(flags, "max_member_absence_s"),
        "replacement by a spare": constant(flags, "replace_after_s"),
        "replacement by agents": constant("agent/placement/fleet.h", "replace_after"),
    }


# Each rule has limits that pass one after the other, a limit that must outlast them, and what would happen otherwise.
ORDER = [
    (["paced acknowledgement"], "stalled member", "back-pressure would count as a fault"),
    (["life sign", "life sign"], "silent writer", "one lost life sign would cause a failover"),
    (["stalled member"], "late writer", "a writer would be replaced before it tries new connections"),
    (["stalled member", "blocked writer", "silent successor"], "commit", "clients would time out at an old writer"),
    (["stalled member", "blocked writer", "silent writer"], "repeated takeover", "takeovers would not become rarer"),
    (["stuck thread", "blocked writer", "silent writer"], "stuck process", "a failover would wait for the exit"),
    (["storage request"], "opening writer", "one silent storage node would start a rival recovery"),
    (["late writer"], "writer without agent", "agents would promote during an ordinary failover"),
    (["cut-off reader", "dead connection"], "silent reader", "a reader would lose its snapshots before it reconnects"),
    (["silent machine"], "dead machine", "a machine would be live and dead at once"),
    (["stuck process"], "dead machine", "the restart of a stuck agent would move its compute nodes"),
    (["member without progress"], "absent member", "a member would lose its log before the status shows a fault"),
    (["silent candidate"], "replacement by agents", "an unfinished copy would be awaited as long as a member"),
    (["filled disk"], "replacement by agents", "a full node would keep its groups longer than a dead one"),
]


class TimeLimitsTest(unittest.TestCase):
    maxDiff = None

    def test_the_table_has_the_values_of_the_sources(self) -> None:
        section = (ROOT / "docs/reference/limits.md").read_text().split("## Failures\n")[1].split("\n## ")[0]
        rows = [line.split(" | ") for line in section.splitlines() if line.startswith("| ")][1:]
        listed = {row[0][2:]: float(row[1].split()[0]) * SECONDS_OF[row[1].split()[1]] for row in rows}
        self.assertEqual(listed, limits_in_sources())
        self.assertEqual(list(listed.values()), sorted(listed.values()))

    def test_the_limits_are_in_order(self) -> None:
        limits = limits_in_sources()
        for earlier, later, otherwise in ORDER:
            self.assertLess(sum(limits[name] for name in earlier), limits[later], otherwise)
        for replacement in ("replacement by a spare", "replacement by agents"):
            self.assertLessEqual(limits["absent member"], limits[replacement], "log would be kept for a former member")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])

#!/usr/bin/env python3
"""Programs exit cleanly while threads use TLS. `exit_test.py PROGRAMS EXITING_CLIENT [EXTENSION]`."""

import json
import sys
import unittest

from harness import BIN, NO_FAILOVER, SMALL, ClusterTest, attempt

EXITING_CLIENT, *EXTENSION = sys.argv[1:]
# The module ssl sets OpenSSL up before the extension is loaded. The scan ends while pages are fetched ahead.
PYTHON_HOST = """
import sqlite3, ssl, sys
loader = sqlite3.connect(":memory:")
loader.enable_load_extension(True)
loader.load_extension(sys.argv[1])
db = sqlite3.connect(sys.argv[2], uri=True)
print(db.execute("SELECT count(*) FROM (SELECT length(v || '') FROM big LIMIT 300)").fetchone()[0])
"""


class Exits(ClusterTest):
    def repeat(self, times: int, *command: str, **variables: str) -> str:
        for _ in range(times):
            done = attempt(*command, **variables)
            self.assertEqual(done.returncode, 0, f"{command}: {done.stderr}")
        return done.stdout

    def test_with_tls(self) -> None:
        self.sextant("cluster", "up", "--secure", "--readers", "1", *SMALL, **NO_FAILOVER)
        writer = next(node["listen"] for node in json.loads((self.folder / "cluster.json").read_text())["nodes"]
                      if node["name"] == "writer")
        authority, certificate = (str(self.folder / "tls" / name) for name in ("ca.pem", "operator.pem"))
        for mode, times, connections in (("late", 1, 2), ("alive", 10, 1), ("destroyed", 10, 1)):
            with self.subTest(mode):
                self.assertEqual(self.repeat(times, EXITING_CLIENT, writer, authority, certificate, mode),
                                 "connected\n" * connections)

        self.sextant("sql", "-e", "CREATE TABLE big AS WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n "
                     "WHERE i < 2000) SELECT zeroblob(3000) AS v FROM n")
        for extension in EXTENSION:  # a build with a sanitizer has none that Python could load
            with self.subTest("extension"):
                self.assertEqual(self.repeat(10, "/usr/bin/python3", "-c", PYTHON_HOST, extension,
                                             f"file:{writer}?vfs=sextant", SEXTANT_TLS_CA=authority,
                                             SEXTANT_TLS_CERT=certificate), "300\n")

    def test_a_command_whose_links_still_connect(self) -> None:
        self.sextant("cluster", "up", "--secure", "--shards", "2", "--readers", "0", *SMALL)
        self.assertIn("shard-1", self.repeat(40, str(BIN / "sextant"), "shard", "list", "--dir", str(self.folder)))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])

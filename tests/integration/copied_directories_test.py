#!/usr/bin/env python3
"""Storage nodes whose data directories are restored, cloned or moved.

    copied_directories_test.py BIN      the folder of the programs
"""

import re
import shutil
import unittest

from harness import DEADLINE_SECONDS
from harness.servers import COUNT, FILL, SIX, ServersTest, zone_of

AZ1, AZ2, AZ3 = SIX[:2], SIX[2:4], SIX[4:]
INSERT = "INSERT INTO t VALUES (1)"


class CopiedDirectoriesTest(ServersTest):
    def setUp(self) -> None:
        super().setUp()
        self.start_nodes(*SIX)
        self.start_writer("--create-volume")
        self.sql("writer", FILL)
        self.until_in("6 of 6", lambda: self.status("writer"))

    def start_nodes(self, *names: str) -> None:
        """Each gets a new port, which the others find in their configuration files."""
        for name in names:
            self.start_storage(name, "--config", self.write(f"{name}.yaml", "peer:\n"))
        self.configure()

    def configure(self) -> None:
        for name in SIX:
            self.write(f"{name}.yaml", f"peer: {[f'{peer}={self.address[peer]}' for peer in SIX]}\n")
        self.write("writer.yaml", f"storage-node: {[f'{n}@{zone_of(n)}={self.address[n]}' for n in SIX]}\n")

    def start_writer(self, *flags: str) -> None:
        self.start("compute", "writer", "--node-name", "writer", "--config", str(self.root / "writer.yaml"),
                   "--segment-size", "64MiB", *flags)

    def copy(self, name: str, to: str) -> None:
        shutil.rmtree(self.root / to, ignore_errors=True)
        shutil.copytree(self.root / name, self.root / to)

    def restore_az2_behind_az1(self) -> None:
        """Only az1 has the last commits, and all nodes are down."""
        self.kill(*AZ2)
        for name in AZ2:
            self.copy(name, f"old-{name}")
        self.start_nodes(*AZ2)
        self.kill(*AZ3)
        for _ in range(3):
            self.sql("writer", INSERT)
        self.kill(*self.processes)
        for name in AZ2:
            self.copy(f"old-{name}", name)

    def test_restored_nodes_wait_for_the_others(self) -> None:
        self.restore_az2_behind_az1()
        self.start_nodes(*AZ2, *AZ3)
        self.start_writer()
        self.until_in("of az2-a, az2-b were copied or restored", lambda: self.status("writer"))
        self.start_nodes(*AZ1)
        self.assertEqual(self.sql("writer", COUNT), "203")
        self.until_in("6 of 6", lambda: self.status("writer"))
        self.kill("writer", *AZ1)
        self.start_writer()
        self.assertEqual(self.sql("writer", COUNT), "203")

    def test_an_unnoticed_restore_stops_every_writer_that_sees_the_proof(self) -> None:
        self.restore_az2_behind_az1()
        for name in AZ2:
            (self.root / name / "LINEAGE").unlink()
        self.start_nodes(*AZ2, *AZ3)
        self.start_writer()
        self.assertEqual(self.sql("writer", COUNT), "200")
        self.start_nodes(*AZ1)
        for _ in range(2):
            self.until_in("the copies on az1-a, az1-b are ahead", lambda: self.status("writer"))
            self.assertIn("are ahead", self.attempt("writer", "sql", "-e", INSERT).stderr)
            self.assertEqual(self.read_at("writer", COUNT), "200")
            self.kill("writer")
            self.start_writer()
        self.kill(*AZ1)
        for name in AZ1:
            shutil.rmtree(self.root / name)
        self.start_nodes(*AZ1)
        # The writer stays halted until it has read the new addresses, and the empty nodes have answered.
        self.until(lambda: "segments streaming" in (shown := self.status("writer")) and "are ahead" not in shown, True)
        self.sql("writer", INSERT)

    def test_an_admitted_clone_displaces_its_original(self) -> None:
        self.kill("az1-a")
        self.copy("az1-a", "clone-az1-a")
        self.start_nodes("az1-a")
        original = self.address["az1-a"]
        self.start_storage("clone-az1-a", "--config", str(self.root / "az1-a.yaml"), node="az1-a")
        self.kill("writer")
        self.address["az1-a"] = self.address["clone-az1-a"]
        self.configure()
        self.start_writer()
        self.until_in("6 of 6", lambda: self.status("writer"))
        self.address["az1-a"] = original
        self.configure()
        self.kill("clone-az1-a")
        self.assertEqual(self.processes["az1-a"].wait(DEADLINE_SECONDS), 2)
        self.assertTrue(re.search("has taken over as node az1-a at .* so the one at", self.log("az1-a")))
        self.assertEqual(self.sql("writer", COUNT), "200")

    def test_a_copied_cluster_starts_without_a_zone(self) -> None:
        self.kill(*self.processes)
        for name in SIX:
            self.copy(name, "moved")
            self.copy("moved", name)
        self.start_nodes(*AZ2, *AZ3)
        self.start_writer()
        self.sql("writer", INSERT)
        self.start_nodes(*AZ1)
        self.until_in("6 of 6", lambda: self.status("writer"))
        self.assertEqual(self.sql("writer", COUNT), "201")


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""Servers on separate hosts with static lists: nodes are added without restarts, and the volume can be pinned.

    static_lists_test.py BIN      the folder of the programs
"""

import re
import signal
import socket
import unittest

from harness import mariadb
from harness.servers import COUNT, FILL, SIX, ServersTest, zone_of


class StaticListsTest(ServersTest):
    def setUp(self) -> None:
        super().setUp()
        self.spares: list[str] = []
        for name in SIX:
            self.start_storage(name, "--config", self.write(f"{name}.yaml", "peer:\n"))
        self.configure_peers()
        # A port stays reserved while its socket is bound, and the server can listen on it all the same.
        for name in ("writer", "reader-1", "reader-2", "reader-3"):
            reserved = socket.socket()
            self.addCleanup(reserved.close)
            reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            reserved.bind(("127.0.0.1", 0))
            self.address[name] = f"127.0.0.1:{reserved.getsockname()[1]}"
        self.start_compute("writer", "--create-volume")
        self.sql("writer", FILL)
        self.start_compute("reader-1")
        self.until(lambda: self.read_at("reader-1", "SELECT 1"), "1")

    def configure_peers(self) -> None:
        names = SIX + self.spares
        for name in names:
            self.write(f"{name}.yaml", f"peer: {[f'{peer}={self.address[peer]}' for peer in names]}\n")

    def configure(self, name: str) -> str:
        def storage(names: list[str]) -> list[str]:
            return [f"{node}@{zone_of(node)}={self.address[node]}" for node in names]

        compute = [f"{node}={self.address[node]}" for node in sorted({"writer", "reader-1", name})]
        return self.write(f"{name}.yaml", f"node-name: {name}\nrole: {name.split('-')[0]}\ncompute-node: {compute}\n"
                                          f"storage-node: {storage(SIX)}\nspare-node: {storage(self.spares)}\n")

    def start_compute(self, name: str, *flags: str) -> None:
        self.start("compute", name, "--config", self.configure(name), "--segment-size", "64MiB", *flags,
                   listen=self.address[name])

    def add_spares(self, *names: str) -> None:
        for name in names:
            self.start_storage(name, "--config", self.write(f"{name}.yaml", "peer:\n"))
        self.spares += names
        self.configure_peers()
        self.configure("writer")

    def test_readers_that_only_their_own_lists_name_are_found(self) -> None:
        def configure_edge(*names: str) -> str:
            return self.write("edge.yaml", f"region: local={','.join(self.address[name] for name in names)}\n")

        self.start("edge", "edge", "--config", configure_edge("writer"), "--mysql-listen", "127.0.0.1:0")
        self.start_compute("reader-2")
        self.start_compute("reader-3")
        self.until_in("reader-3", lambda: self.status("reader-2"))
        self.until_in("reader-2", lambda: self.status("reader-3"))
        self.until_in("reader-2", lambda: self.status("reader-1"))
        self.sextant("writer", "promote", "reader-2")
        self.kill("writer")
        self.sql("reader-1", "INSERT INTO t VALUES(0)")
        self.until(lambda: [self.read_at(name, COUNT) for name in ("reader-1", "reader-3")], ["201"] * 2)
        configure_edge("reader-2")
        self.until(lambda: mariadb(self.logged_address("edge", "mysql"), COUNT).stdout, "201\n")

    def test_a_new_storage_node_needs_no_restart_and_an_old_list_is_named(self) -> None:
        self.add_spares("az1-c", "az2-c", "az3-c")
        for zone in ("az1", "az2", "az3"):
            self.kill(f"{zone}-a")
            self.replace("writer", f"{zone}-a", f"{zone}-c")
        self.until_in("no address of az1-c, az2-c, az3-c", lambda: self.status("writer"))
        self.assertNotIn("volume repair", self.status("writer"))
        self.write("reader-1.yaml", "storage-node: [nonsense]\n")
        self.until_in("cannot be used", lambda: self.log("reader-1"))
        self.configure("reader-1")
        self.kill("writer")
        self.assertEqual(self.sql("reader-1", "INSERT INTO t VALUES(0);" + COUNT), "201")

    def test_a_pinned_volume_is_not_created_again_on_empty_disks(self) -> None:
        self.kill("writer", "reader-1")
        self.start_compute("writer", "--create-volume")
        self.until_in("remove --create-volume and give --volume", lambda: self.log("writer"))
        volume = re.findall(r"give --volume (\w+)", self.log("writer"))[0]
        self.kill("writer", *SIX)
        for name in SIX:
            (self.root / name).rename(self.root / f"{name}.disk")
            self.start_storage(name)
        self.start_compute("writer", "--volume", volume)
        self.until_in(f"do not hold volume {volume}", lambda: self.status("writer"))
        self.kill(*SIX)
        for name in SIX:
            (self.root / name).rename(self.root / f"{name}.empty")
            (self.root / f"{name}.disk").rename(self.root / name)
            self.start_storage(name)
        self.configure("writer")
        self.assertEqual(self.sql("writer", COUNT), "200")

    def test_a_node_that_does_not_answer_is_not_called_unknown(self) -> None:
        self.assertEqual(self.attempt("writer", "promote", "reader-9").returncode, 2)
        for name in ("writer", "reader-1"):
            self.processes[name].send_signal(signal.SIGSTOP)
        done = self.attempt("writer", "promote", "reader-1")
        self.assertEqual(done.returncode, 3, done.stderr)
        self.assertIn("compute node 'reader-1' cannot be reached", done.stderr)


if __name__ == "__main__":
    unittest.main()

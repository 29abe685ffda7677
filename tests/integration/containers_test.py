#!/usr/bin/env python3
"""Servers within the limits of a container. `containers_test.py PROGRAMS QUOTA_LIBRARY [CLASS...]`."""

import json
import os
import re
import signal
import socket
import sys
import unittest
import urllib.request
from pathlib import Path

from harness import BIN, ClusterTest, hosts, is_open, run
from harness.agents import AgentsTest

QUOTA_LIBRARY = sys.argv.pop(1)
needs_mounts = unittest.skipUnless(hosts.is_inside(), "the kernel gives no namespaces")


def mount(case, folder, size="1m"):
    folder.mkdir(exist_ok=True)
    run("mount", "-t", "tmpfs", "-o", "size=" + size, "none", folder)
    case.addCleanup(run, "umount", "--lazy", folder)


class OpenFiles(ClusterTest):
    def greeting(self, address):
        host, port = address.split(":")
        client = socket.create_connection((host, int(port)), timeout=60)
        self.addCleanup(client.close)
        return client, client.recv(1000)

    def test_clients_beyond_the_hard_limit_are_refused_and_the_server_works_on(self):
        run("prlimit", "--nofile=200:800", BIN / "sextant", "cluster", "up", "--readers", "0", "--dir", self.folder)
        writer = next(node for node in json.loads((self.folder / "cluster.json").read_text())["nodes"]
                      if node["name"] == "writer")
        clients = []
        while b"Too many connections" not in (last := self.greeting(writer["mysql"]))[1]:
            # A client that has logged in stays for hours.
            login = (0x8200).to_bytes(32, "little") + b"root\0\0"
            last[0].sendall(len(login).to_bytes(3, "little") + b"\1" + login)
            self.assertEqual(last[0].recv(1000)[4], 0)
            clients.append(last[0])
        self.assertIn(len(clients), range(580, 601))
        self.assertIn(b"\xff" + (1040).to_bytes(2, "little"), last[1])
        self.assertIn(b"800 open files", last[1])
        self.assertIn(b"sextant_", urllib.request.urlopen(f"http://{writer['metrics']}/metrics").read())
        self.sextant("sql", "-e", "CREATE TABLE t(a)")
        clients.pop().close()
        self.until(lambda: b"Too many" in self.greeting(writer["mysql"])[1], False)


@needs_mounts
class Machines(AgentsTest):
    def test_a_new_database_takes_its_memory_from_the_others(self):
        mount(self, Path("/sys/fs/cgroup"))
        Path("/sys/fs/cgroup/memory").mkdir()
        for name in "memory.max", "memory/memory.limit_in_bytes":
            Path("/sys/fs/cgroup", name).write_text(str(2 << 30))
        self.set_up_cluster()
        large = "SELECT typeof(max(" + ", ".join(f"zeroblob({50_000_000 + i}) || 'x'" for i in range(12)) + "))"
        self.until_in("limited to 384MiB", lambda: self.refusal("sql", "-e", large))
        self.sextant("database", "create", "shop")
        self.until_in("limited to 219MiB", lambda: self.refusal("sql", "-e", large))
        os.kill(self.nodes()["m1-a"]["pid"], signal.SIGKILL)
        self.until_in("it ended with signal 9", lambda: self.attempt("node", "list").stdout)

    def test_an_archive_needs_a_folder_that_all_machines_share(self):
        self.set_up_cluster()
        (self.root / "private").mkdir()
        self.power_off("m3")
        self.launch("m3", "unshare", "--mount", "sh", "-c", 'mount -t tmpfs none private && exec "$@"', "sh",
                    BIN / "sextant", *self.start_command("m3", "c", *self.access), env=self.env)
        self.until(lambda: is_open(self.host("m3") + ":7000"), True)
        self.until(lambda: self.serving("main"), ["m1", "m2", "m3"])
        self.assertRegex(self.refusal("backup", "start", "--to", "private/archive"), "m3 cannot archive.*what m1")
        self.assertEqual(list((self.root / "private").iterdir()), [])

    def test_a_name_that_the_certificate_lacks_is_reported(self):
        self.set_up_cluster()
        (self.root / "hosts").write_text(self.host("m1") + " other.test\n")
        run("mount", "--bind", self.root / "hosts", "/etc/hosts")
        self.addCleanup(run, "umount", "/etc/hosts")
        for address in "other.test:7002/main", "other.test:7200":
            self.until_in("not valid for this host name", lambda: self.refusal(
                "sql", "--endpoints", address, "--tls-ca", "tls/ca.pem", "--connect-timeout-ms", "2000",
                "-e", "SELECT 1"))


@needs_mounts
class Quota(ClusterTest):
    def least_free_bytes(self):
        nodes = json.loads((self.folder / "cluster.json").read_text())["nodes"]
        pages = [urllib.request.urlopen(f"http://{node['metrics']}/metrics").read().decode()
                 for node in nodes if node["role"] == "storage"]
        return min(float(re.search(r"^sextant_storage_disk_free_bytes\S* (\S+)", page, re.M)[1]) for page in pages)

    def test_rows_can_be_deleted_at_a_quota(self):
        mount(self, self.folder, "900m")
        self.addCleanup(self.attempt, "cluster", "down", "--grace-ms", "1")
        self.sextant("cluster", "up", "--readers", "0", LD_PRELOAD=QUOTA_LIBRARY)
        self.sextant("sql", "-e", "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
        insert = ("INSERT INTO t(v) WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 500) "
                  "SELECT randomblob(4000) FROM n")
        rows = 0
        while (done := self.attempt("sql", "-e", insert)).returncode == 0 or "space" not in done.stderr:
            rows += 500 * (done.returncode == 0)
        self.until(lambda: self.attempt("sql", "-e", "DELETE FROM t WHERE id <= 100").stderr, "")
        self.assertGreaterEqual(int(self.sextant("sql", "--mode", "list", "-e", "SELECT count(*) FROM t")), rows - 100)

    def test_a_freed_quota_is_found_and_neither_a_neighbour_nor_measuring_does_harm(self):
        mount(self, self.folder, "1100m")
        self.addCleanup(self.attempt, "cluster", "down", "--grace-ms", "1")
        neighbour, other = self.folder / "neighbour", self.folder / "other"
        self.sextant("cluster", "up", "--readers", "0", LD_PRELOAD=QUOTA_LIBRARY, NEIGHBOUR_FILE=str(neighbour))
        self.sextant("sql", "-e", "CREATE TABLE t(id INTEGER PRIMARY KEY, v)")
        logs = [self.folder / f"logs/az{zone}-{place}.log" for zone in "123" for place in "ab"]

        def insert():
            return self.attempt("sql", "-e", "INSERT INTO t(v) VALUES (randomblob(500000))").stderr

        disk = os.statvfs(self.folder)
        run("fallocate", "-l", str(disk.f_bavail * disk.f_frsize - (4 << 20)), other)
        while "space" not in insert():
            pass
        self.assertTrue(any("a disk quota limits" in log.read_text() for log in logs))
        freed = other.stat().st_size
        other.unlink()
        self.until(insert, "")
        # Nodes that measured at the same time would each find only a share.
        self.until(lambda: self.least_free_bytes() > freed * 3 / 4, True)
        self.sextant("consumer", "add", "replica")

        with neighbour.open("w") as sparse:
            for gibibytes in range(1, 31):  # Each step makes all nodes that know the quota measure it.
                sparse.truncate(gibibytes << 30)
                self.sextant("sql", "-e", "INSERT INTO t(v) VALUES (randomblob(100000))")
        self.assertNotIn("lost", self.sextant("consumer", "list"))
        self.assertEqual([log.name for log in logs if "restarting" in log.read_text()], [])


if __name__ == "__main__":
    hosts.enter_namespaces()
    if hosts.is_inside():
        run(*hosts.ip("link", "set", "lo", "up"))
    unittest.main()

#!/usr/bin/env python3
"""Every port takes IPv6. The test runs in a network namespace of its own, because its servers listen on 0.0.0.0."""

import json
import os
import socket
import subprocess
import sys
import unittest

import harness
from harness import outside

UNSHARE = ["unshare", "--net", "--map-root-user"]
INSIDE = "IPV6_TEST_HAS_NAMESPACE"
GRPC, METRICS, HTTP, MYSQL = range(7200, 7204)
EDGE = 100  # is added to those
QUERY = json.dumps({"requests": [{"type": "execute", "stmt": {"sql": "SELECT 41 + 1"}}]})


@unittest.skipUnless(INSIDE in os.environ, "no network namespace can be made")
class Ipv6Test(unittest.TestCase):
    def setUp(self) -> None:
        harness.run(outside.debian("ip"), "link", "set", "lo", "up")
        if not os.path.exists("/proc/net/if_inet6"):
            self.skipTest("the kernel has no IPv6")
        self.sandbox = harness.Sandbox(self.addCleanup)

    def start(self, host: str, *options: object) -> None:
        """A compute node that needs no storage nodes, and an edge."""
        def listen(offset: int) -> list[str]:
            flags = {"--listen": GRPC, "--metrics-listen": METRICS, "--http-listen": HTTP, "--mysql-listen": MYSQL}
            return [f"{flag}={host}:{port + offset}" for flag, port in flags.items()]

        self.sandbox.server(harness.BIN / "sextant-compute-node", "--role", "binlog-source", "--data-dir",
                            self.sandbox.folder / "data", *listen(0), *options, address=f"[::1]:{METRICS}",
                            env=harness.SHIPPED_FAILOVER)
        self.sandbox.server(harness.BIN / "sextant-edge-node", "--region", f"eu=[::1]:{GRPC}", *listen(EDGE), *options,
                            address=f"[::1]:{METRICS + EDGE}")

    def curl(self, *words: object) -> str:
        return harness.run(outside.debian("curl"), "-fsSg", "--retry", 20, "--retry-delay", 1, *words).stdout

    def check_ports(self, host: str) -> None:
        node = ("--endpoints", f"{host}:{GRPC}")
        self.assertEqual(harness.sextant("sql", *node, "--patience-ms", 60000, "-e", "SELECT 1").stdout, "1\n")
        self.assertIn("<html", self.curl(f"http://{host}:{HTTP}/"))
        harness.sextant("route", "list", "--edge", f"{host}:{METRICS + EDGE}")
        for offset in (0, EDGE):
            self.curl(f"http://{host}:{METRICS + offset}/metrics")
            self.assertIn('"42"', self.curl("-d", QUERY, f"http://{host}:{HTTP + offset}/v2/pipeline"))
            with socket.create_connection((host.strip("[]"), MYSQL + offset)) as mysql:
                self.assertEqual(mysql.recv(5, socket.MSG_WAITALL)[4], 10)  # the greeting's protocol version

    def check_client_addresses(self, host: str) -> None:
        node = ("--endpoints", f"{host}:{GRPC}")
        shell = harness.run(harness.BIN / "sextant", "sql", *node,
                            stdin=f"BEGIN;\n.system {harness.BIN}/sextant session list --endpoints '{node[1]}'\n")
        self.assertIn(f" {host}:", shell.stdout)

    def test_a_listener_at_all_addresses_takes_both_families(self) -> None:
        self.start("0.0.0.0", "--insecure")
        for host in ("[::1]", "127.0.0.1"):
            self.check_ports(host)
            self.check_client_addresses(host)

    def test_every_flag_takes_an_ipv6_address(self) -> None:
        self.start("[::1]")
        self.check_ports("[::1]")

    def test_a_certificate_names_an_ipv6_address(self) -> None:
        tls = self.sandbox.folder / "tls"
        harness.sextant("certificate", "make", "node", "--host", "::1", "--folder", tls)
        access = ("--tls-ca", tls / "ca.pem", "--tls-cert", tls / "node.pem")
        self.start("[::1]", *access)
        node = ("--endpoints", f"[::1]:{GRPC}", *access)
        harness.sextant("sql", *node, "--patience-ms", 60000, "-e", "SELECT 1")
        login = harness.sextant("user", "add", "ann", "--role", "reader", *node).stdout.strip()
        self.assertIn('"42"', self.curl("--cacert", tls / "ca.pem", "-u", login, "--retry-all-errors", "-d", QUERY,
                                        f"https://[::1]:{HTTP + EDGE}/v2/pipeline"))


if __name__ == "__main__":
    if INSIDE not in os.environ and subprocess.run([*UNSHARE, "true"], check=False).returncode == 0:
        os.execvpe(UNSHARE[0], [*UNSHARE, sys.executable, *sys.orig_argv[1:]], {**os.environ, INSIDE: "yes"})
    harness.main()

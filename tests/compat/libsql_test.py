#!/usr/bin/env python3
"""libSQL's clients for Node.js: at a compute node, through an edge, and through HAProxy in front of two edges."""

import contextlib
import http.client
import unittest

import harness
from harness import outside


def is_healthy(address):
    with contextlib.closing(http.client.HTTPConnection(address, timeout=harness.DEADLINE_SECONDS)) as connection:
        connection.request("HEAD", "/health")
        return connection.getresponse().status == 200


class LibsqlTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.typescript, cls.rust = outside.node("libsql_client.js"), outside.node("libsql_native.js")
        cls.cluster = harness.Sandbox(cls.addClassCleanup).cluster("--readers", 1, env=harness.NO_FAILOVER)
        cls.writer = cls.cluster.node("writer")["http"]

    def setUp(self):
        self.sandbox = harness.Sandbox(self.addCleanup)

    def edge(self, *options):
        """The address of an edge whose nearest region is the reader."""
        address = harness.free_address()
        near, far = (self.cluster.node(name)["listen"] for name in ("reader-1", "writer"))
        edge = self.sandbox.server(harness.BIN / "sextant-edge-node", "--region", f"near={near}", "--region",
                                   f"far={far}", "--http-listen", address, "--http-base-url", f"http://{address}/",
                                   *options, address=address)
        edge.wait_until(lambda: is_healthy(address), "a healthy edge")
        return address

    def balancer(self, *servers):
        """The address of an HAProxy that sends each request to the next server."""
        address, config = harness.free_address(), self.sandbox.folder / "haproxy.cfg"
        config.write_text("\n".join([
            "listen sql", "mode http", f"bind {address}", "balance roundrobin",
            *(f"timeout {what} {harness.DEADLINE_SECONDS}s" for what in ("connect", "client", "server")),
            *(f"server edge-{number} {server}" for number, server in enumerate(servers)), ""]))
        self.sandbox.server(outside.debian("haproxy"), "-db", "-f", config, address=address)
        return address

    def use(self, address):
        harness.run(*self.typescript, f"http://{address}")
        self.assertEqual(self.cluster.sql("SELECT text FROM notes"), "commit")
        harness.run(*self.rust, f"http://{address}")

    def test_at_a_compute_node(self):
        self.use(self.writer)

    def test_through_an_edge(self):
        self.use(self.edge("--reads-from", "nearest"))

    def test_through_a_balancer_in_front_of_two_edges(self):
        self.use(self.balancer(*(self.edge(*options) for options in (
            (), ("--reads-from", "nearest", "--http-read-your-writes", "all")))))

    def test_a_base_url_that_clients_cannot_use_is_refused(self):
        for url in ("edge:8080", "ws://edge", "http://", "https://edge/path", "https://user:secret@edge"):
            result = harness.run(harness.BIN / "sextant-edge-node", "--http-base-url", url, check=False)
            self.assertEqual(result.returncode, 2)
            self.assertIn("--http-base-url: must be http://HOST[:PORT]", result.stderr)

    def test_a_websocket_client_is_told_what_to_use(self):
        for address in (self.writer, self.edge()):
            result = harness.run(*self.typescript, f"ws://{address}", check=False)
            self.assertNotEqual(result.returncode, 0)
            self.assertIn("use http:// in place of ws://", result.stderr)


if __name__ == "__main__":
    harness.main()

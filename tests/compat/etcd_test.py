#!/usr/bin/env python3
"""Routes in an etcd of three members that has TLS, an authority and users of its own."""

import json
import unittest

import harness
from harness import outside


class EtcdTest(unittest.TestCase):
    def setUp(self) -> None:
        etcd = outside.debian("etcd")
        self.sandbox = harness.Sandbox(self.addCleanup)
        self.tls = self.sandbox.folder / "tls"
        harness.sextant("certificate", "make", "etcd", "--host", harness.HOST, "--folder", self.tls)
        self.ca, self.pem = self.tls / "ca.pem", self.tls / "etcd.pem"
        self.addresses = [harness.free_address() for _ in range(3)]
        peers = {f"m{i}": f"http://{harness.free_address()}" for i in range(3)}
        self.members = [
            self.sandbox.server(
                etcd, "--name", name, "--data-dir", self.sandbox.folder / name, "--enable-grpc-gateway=false",
                "--listen-client-urls", f"https://{address}", "--advertise-client-urls", f"https://{address}",
                "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                "--initial-cluster", ",".join(f"{name}={peer}" for name, peer in peers.items()),
                "--cert-file", self.pem, "--key-file", self.pem, "--trusted-ca-file", self.ca, "--client-cert-auth",
                address=address)
            for address, (name, peer) in zip(self.addresses, peers.items())]
        self.flags: list[object] = ["--etcd", ",".join(f"https://{address}" for address in self.addresses),
                                    "--etcd-ca", self.ca, "--etcd-cert", self.pem]
        self.change("set", "ann", "eu")

    def route(self, *words: str) -> harness.Result:
        return harness.sextant("route", *words, *self.flags, check=False)

    def change(self, *words: str) -> None:
        """The members may be electing a leader."""
        harness.wait_until(lambda: self.route(*words).returncode == 0, f"route {' '.join(words)}")

    def require_a_login(self) -> None:
        etcdctl = [outside.debian("etcdctl"), "--endpoints", f"https://{self.addresses[0]}", "--cacert", self.ca,
                   "--cert", self.pem, "--key", self.pem, "--command-timeout", "60s"]
        for words in ("user add root:se:cret", "user grant-role root root", "auth enable"):
            harness.run(*etcdctl, *words.split(), env={"ETCDCTL_API": "3"})

    def test_the_key_has_a_file_of_its_own(self) -> None:
        certificate, key = self.tls / "client.crt", self.tls / "client.key"
        harness.run("openssl", "x509", "-in", self.pem, "-out", certificate)
        harness.run("openssl", "pkey", "-in", self.pem, "-out", key)
        self.flags[-1] = certificate
        self.assertNotEqual(self.route("list").returncode, 0)
        self.flags += ["--etcd-key", key]
        self.change("set", "bob", "eu")

    def test_commands_and_an_edge_outlive_the_first_member(self) -> None:
        for members in (self.addresses[0], f"http://{self.addresses[0]}", f"https://{self.addresses[0]}"):
            refused = harness.sextant("route", "list", "--etcd", members, check=False)
            self.assertEqual(refused.returncode, 3)
            self.assertIn("--etcd-ca", refused.stderr)

        self.require_a_login()
        self.assertIn("--etcd-login-file", self.route("list").stderr)
        login = self.sandbox.folder / "login"
        self.flags += ["--etcd-login-file", login]
        login.write_text("root:wrong\n")
        self.assertIn("authentication failed", self.route("list").stderr)
        login.write_text("root:se:cret\n")

        status = harness.free_address()
        self.sandbox.server(harness.BIN / "sextant-edge-node", *self.flags, "--http-listen", f"{harness.HOST}:0",
                            "--metrics-listen", status, address=status)

        def users_at_the_edge() -> set[str]:
            answer = harness.sextant("route", "list", "--edge", status, "--output", "json", check=False).stdout
            return {user for user in ("ann", "bob") if f'"{user}"' in answer}

        harness.wait_until(lambda: users_at_the_edge() == {"ann"}, "the first route at the edge")
        self.members[0].process.kill()
        self.change("set", "bob", "eu")
        self.change("remove", "ann")
        self.assertEqual(list(json.loads(self.route("list", "--output", "json").stdout)["routes"]), ["bob"])
        harness.wait_until(lambda: users_at_the_edge() == {"bob"}, "the changed routes at the edge")


if __name__ == "__main__":
    harness.main()

#!/usr/bin/env python3
"""Uses the edge of `cluster up --edge`, the health checks and the certificates for clients, as an application does.

    one_address_test.py BIN      the folder of the programs
"""

import http.client
import json
import ssl
import subprocess
import unittest
import urllib.request
from pathlib import Path
from typing import Optional

from harness import BIN, DEADLINE_SECONDS, ENVIRONMENT, NO_FAILOVER, SMALL, ClusterTest, attempt, free_address, mariadb


def health(address: str, path: str, authority: Optional[Path] = None) -> tuple[int, str]:
    """Status and body; 0 if nobody answers, or the certificate is not of the authority."""
    connection = http.client.HTTPConnection(address, timeout=DEADLINE_SECONDS)
    if authority is not None:
        connection = http.client.HTTPSConnection(address, timeout=DEADLINE_SECONDS,
                                                 context=ssl.create_default_context(cafile=authority))
    try:
        connection.request("GET", path)
        answer = connection.getresponse()
        return answer.status, answer.read().decode()
    except (OSError, http.client.HTTPException) as error:
        return 0, str(error)
    finally:
        connection.close()


def roles(address: str, authority: Optional[Path] = None) -> list[str]:
    return [role for role in ("writer", "reader") if health(address, f"/health/{role}", authority)[0] == 200]


class LocalEdgeTest(ClusterTest):
    def test_the_edge_outlives_the_writer_and_tells_what_it_reaches(self) -> None:
        up = self.json("cluster", "up", "--edge", "--readers", "1", *SMALL, **NO_FAILOVER)
        edge, nodes = up["edge"], {node["name"]: node for node in up["nodes"]}
        self.assertEqual(mariadb(edge["mysql"], "CREATE TABLE t(v INT); INSERT INTO t VALUES (1)").stderr, "")
        for server, wanted in ((nodes["writer"], ["writer"]), (nodes["reader-1"], ["reader"]),
                               (edge, ["writer", "reader"])):
            self.until(lambda: roles(server["http"]), wanted)

        self.sextant("cluster", "kill", "writer")
        self.until(lambda: roles(edge["http"]), ["reader"])
        self.until(lambda: roles(nodes["reader-1"]["http"]), [])
        self.until(lambda: "edge     serves only reads" in self.sextant("cluster", "status"), True)
        self.sextant("promote", "reader-1")
        self.until(lambda: roles(nodes["reader-1"]["http"]), ["writer"])
        self.assertEqual(mariadb(edge["mysql"], "INSERT INTO t VALUES (2); SELECT sum(v) FROM t").stdout, "3\n")

        again = self.sextant("cluster", "up", **NO_FAILOVER)
        self.assertIn(f"the writer, now reader-1, serves at {nodes['reader-1']['listen']}\n", again)
        self.assertNotIn(nodes["writer"]["http"], again)
        commands = [line for line in again.splitlines() if line.startswith("  ")]
        self.assertEqual([command.split()[0] for command in commands], ["mariadb", "curl"])
        for command in commands:
            self.assertEqual(attempt("sh", "-c", command).returncode, 0, command)

        self.sextant("cluster", "kill", "az1", "az2-a")
        self.until(lambda: "cannot commit: too few" in health(nodes["reader-1"]["http"], "/health/writer")[1], True)
        self.sextant("cluster", "kill", "writer", "reader-1")
        self.until(lambda: "no region answers: local (local: unreachable" in health(edge["http"], "/health/reader")[1],
                   True)

    def test_the_cluster_keeps_its_edge_until_it_is_removed(self) -> None:
        self.assertNotIn("edge", self.json("cluster", "up", "--readers", "0", *SMALL))
        mysql = free_address()
        first = self.json("cluster", "up", "--edge", SEXTANT_MYSQL_LISTEN=mysql)["edge"]
        self.assertEqual(first["mysql"], mysql)
        self.assertIn("cluster kill edge", self.attempt("cluster", "up", SEXTANT_MYSQL_LISTEN=free_address()).stderr)

        added = self.attempt("user", "add", "ada", "--role", "admin")
        login = added.stdout.strip()
        self.assertIn("the edge needs an admin's login", added.stderr)
        self.assertIn("edge stopped", self.sextant("cluster", "down"))
        self.assertIn("the edge needs an admin's login", self.attempt("cluster", "up").stderr)
        self.sextant("cluster", "kill", "edge")
        self.sextant("cluster", "start", "edge", SEXTANT_LOGIN=login)
        second = self.json("cluster", "status", SEXTANT_LOGIN=login)["edge"]

        (self.root / "login").write_text(login)
        self.sextant("cluster", "upgrade", "--login-file", str(self.root / "login"))
        third = self.json("cluster", "status", SEXTANT_LOGIN=login)["edge"]
        self.assertNotEqual(third["pid"], second["pid"])
        self.assertEqual((third["http"], third["mysql"]), (first["http"], mysql))
        self.assertEqual(mariadb(mysql, "SELECT 1", "--user=ada", "--password=" + login[4:]).stdout, "1\n")

        self.assertNotIn("edge", self.json("cluster", "up", "--no-edge"))
        self.assertEqual(health(first["http"], "/health")[0], 0)

    def test_each_region_has_an_edge_that_reads_and_writes_in_the_primary_one(self) -> None:
        self.sextant("cluster", "up", "--regions", "eu,us", "--edge", "--readers", "0", *SMALL)
        us = json.loads((self.folder / "us/cluster.json").read_text())
        self.until(lambda: roles(us["nodes"][-1]["http"]), ["reader"])
        self.until(lambda: roles(us["edge"]["http"]), ["writer", "reader"])
        sql = "CREATE TABLE t(v INT); INSERT INTO t VALUES (7); SELECT v FROM t"
        self.assertEqual(mariadb(us["edge"]["mysql"], sql).stdout, "7\n")
        self.assertEqual(mariadb(us["edge"]["mysql"], "SELECT v FROM t").stdout, "7\n")
        with urllib.request.urlopen(f"http://{us['edge']['metrics']}/status") as status:
            self.assertEqual(json.load(status)["regions"]["us"]["queries"], 0, "a copy has answered")
        self.assertIn(us["edge"]["mysql"], self.sextant("cluster", "status"))
        self.assertIn("us edge stopped", self.sextant("cluster", "down"))


class CertificatesTest(ClusterTest):
    def make_public(self, folder: str, host: str) -> Path:
        self.sextant("certificate", "make", "db", "--host", host, "--folder", str(self.root / folder))
        return self.root / folder

    def start_edge(self, writer: str, *flags: str, **variables: str) -> tuple[str, str]:
        """Its addresses for HTTP and MySQL."""
        addresses = free_address(), free_address()
        edge = subprocess.Popen(
            [str(BIN / "sextant-edge-node"), "--http-listen", addresses[0], "--mysql-listen", addresses[1],
             "--region", "near=" + writer, "--tls-ca", str(self.folder / "tls/ca.pem"), *flags],
            env=ENVIRONMENT | variables, stderr=subprocess.DEVNULL)
        self.addCleanup(edge.wait)
        self.addCleanup(edge.kill)
        return addresses

    def test_clients_get_the_clusters_certificate_another_one_or_none(self) -> None:
        up = self.json("cluster", "up", "--secure", "--edge", "--readers", "0", *SMALL)
        writer, own = up["nodes"][-1], self.folder / "tls/ca.pem"
        login = self.sextant("user", "add", "ada", "--role", "admin").strip()

        def query(address: str, authority: Optional[Path]) -> str:
            tls = [f"--ssl-ca={authority}", "--ssl-verify-server-cert"] if authority else ["--skip-ssl"]
            return mariadb(address, "SELECT 1", "--user=ada", "--password=" + login[4:], *tls).stdout

        self.until(lambda: query(up["edge"]["mysql"], own), "1\n")
        self.assertEqual(query(up["edge"]["mysql"], None), "")

        host = free_address().split(":")[0]
        public = self.make_public("public", host)
        certificate, authority = str(public / "db.pem"), public / "ca.pem"
        node = ("--tls-cert", str(self.folder / "tls/edge.pem"))
        for flags, edge_login, of_http, of_mysql in (
                (("--tls-cert", certificate), login, authority, authority),
                ((), login, None, None),
                ((*node, "--frontend-tls-cert", certificate, "--frontend-plaintext", "http"), "", None, authority)):
            web, mysql = self.start_edge(writer["listen"], *flags, SEXTANT_LOGIN=edge_login)
            self.until(lambda: roles(web, of_http), ["writer", "reader"])
            self.assertEqual(query(mysql, of_mysql), "1\n", flags)

        web, _ = self.start_edge(writer["listen"], "--frontend-plaintext", "http", SEXTANT_LOGIN="ada:wrong")
        self.until(lambda: "near: refuses this edge" in health(web, "/health")[1], True)
        self.assertEqual(health(web, "/health")[0], 503)

        # A compute node, and a renewal.
        host = writer["http"].split(":")[0]
        old, new = self.make_public("old", host), self.make_public("new", host)
        self.sextant("cluster", "kill", "writer")
        self.sextant("cluster", "start", "writer", SEXTANT_FRONTEND_TLS_CERT=str(old / "db.pem"))
        self.assertEqual(query(writer["mysql"], old / "ca.pem"), "1\n")
        self.assertEqual(health(writer["http"], "/health", own)[0], 0)
        (new / "db.pem").replace(old / "db.pem")
        self.until(lambda: roles(writer["http"], new / "ca.pem"), ["writer"])

    def test_an_edge_refuses_what_cannot_work(self) -> None:
        public = self.make_public("public", "localhost")
        for flags, error in ((("--tls-ca", str(public / "ca.pem")), "or an admin's login"),
                             (("--tls-cert", str(public / "db.pem")), "needs both this flag and --tls-ca"),
                             (("--frontend-tls-cert", str(public / "ca.pem")), "a certificate and its key"),
                             (("--frontend-tls-key", str(public / "db.pem")), "requires --frontend-tls-cert"),
                             (("--frontend-plaintext", "grpc"), "grpc not in")):
            done = attempt(BIN / "sextant-edge-node", "--http-listen", "127.0.0.1:0", "--region",
                           "near=" + free_address(), *flags)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(error, done.stderr)


if __name__ == "__main__":
    unittest.main(verbosity=2)

#!/usr/bin/env python3
"""Access to a cluster of agents is taken away. `agent_access_test.py PROGRAMS [CLASS...]`."""

import base64
import json
import shutil
import subprocess
import threading
import unittest
from pathlib import Path

from harness import BIN, DEADLINE_SECONDS, ENVIRONMENT, mariadb, releases, wait_until
from harness.agents import THREE, AgentsTest


class AccessTest(AgentsTest):
    def signers(self) -> list[str]:
        return [name for name, machine in self.machines().items() if machine["signs"]]

    def key_in_catalog(self) -> bool:
        return "PRIVATE KEY" in self.sql("SELECT pem FROM authority", "--database", "_catalog")

    def add(self, name: str, zone: str) -> None:
        self.start(name, zone, "--storage-nodes", "0", "--no-compute", "--no-edge")
        self.until(lambda: self.machines().get(name, {}).get("state"), "up")

    def keep(self, path: str, name: str) -> str:
        """The copy is atomic, because a running client may read the file."""
        return str(Path(shutil.copy(self.root / path, self.root / "draft")).replace(self.root / name))

    def as_holder(self, certificate: str) -> list[str]:
        return ["--tls-ca", str(self.root / "tls/ca.pem"), "--tls-cert", certificate]

    def writer(self) -> str:
        return str(self.node_with_role("main", "writer")["listen"])

    def accepted_by(self, certificate: str, wait_ms: str = "2000") -> list[str]:
        """Which of an agent, a storage node and a compute node."""
        known = json.loads((self.root / "sextant-data/agents.json").read_text())
        (self.root / "holder").mkdir(exist_ok=True)
        (self.root / "holder/agents.json").write_text(json.dumps(known | {"tls_cert": certificate}))
        commands = {"agent": ["node", "list", "--dir", "holder"],
                    "storage": ["ping", f"{self.host('m2')}:7100", "--timeout-ms", wait_ms,
                                *self.as_holder(certificate)],
                    "compute": ["sql", "--endpoints", self.writer(), "--patience-ms", wait_ms, "-e", "SELECT 1",
                                *self.as_holder(certificate)]}
        return [kind for kind, command in commands.items() if self.attempt(*command).returncode == 0]

    def expect_accepted(self, certificate: str) -> None:
        self.assertEqual(self.accepted_by(certificate, wait_ms="60000"), ["agent", "storage", "compute"])


class Revocation(AccessTest):
    def certificate_expiry(self, name: str) -> str:
        return str(wait_until(lambda: self.machines().get(name, {}).get("certificate_expiry"), f"a report of {name}"))

    def remove_a_machine(self) -> None:
        self.add("m4", "a")
        # A machine can be up while it still uses the token, which expires long before a machine's certificate.
        earliest = self.certificate_expiry("m1")
        wait_until(lambda: self.certificate_expiry("m4") >= earliest, "the certificate of m4")
        certificate = self.keep("m4/tls/machine.pem", "m4.pem")
        self.expect_accepted(certificate)
        self.power_off("m4")
        self.sextant("node", "remove", "m4")
        self.until(lambda: self.accepted_by(certificate), [])
        self.start("m4", "a", "--storage-nodes", "0", "--no-compute", "--no-edge")
        self.assertEqual(self.agents["m4"].wait(DEADLINE_SECONDS), 2)
        self.assertIn("its machine was removed", self.log("m4"))

    def refuse_another_cluster(self) -> None:
        known = json.loads((self.root / "sextant-data/agents.json").read_text())
        own = int(known["state"]["stamp"]["cluster"])
        certificate = (self.root / "m1/tls/machine.pem").read_text().split("-----")[2]
        self.assertIn(f"cluster-{own:016x}.".encode(), base64.b64decode(certificate))
        known["state"]["stamp"]["cluster"] = str(own ^ 1)
        (self.root / "drill").mkdir()
        (self.root / "drill/agents.json").write_text(json.dumps(known))
        self.sextant("token", "create", "--for", "drill")
        self.until(lambda: self.accepted_by(str(self.root / "tls/token")), [])
        self.sextant("token", "create", "--for", "sextant-data")

    def revoke_a_token(self) -> None:
        token = self.keep("tls/token", "leaked")
        self.expect_accepted(token)
        session = subprocess.Popen(
            [str(BIN / "sextant"), "sql", "--endpoints", self.writer(), "--patience-ms", "20000",
             *self.as_holder(token)], env=ENVIRONMENT, text=True, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL,
            stderr=subprocess.PIPE)
        self.addCleanup(session.kill)
        assert session.stdin is not None
        print("CREATE TABLE opened(x);", file=session.stdin, flush=True)
        self.until(lambda: self.attempt("sql", "-e", "SELECT * FROM opened").returncode, 0)
        self.sextant("token", "revoke")
        self.until(lambda: self.accepted_by(token), [])
        session.communicate("INSERT INTO opened VALUES(1);\n", DEADLINE_SECONDS)
        self.assertNotEqual(session.returncode, 0)
        self.assertEqual(self.sql("SELECT count(*) FROM opened"), "0")
        self.assertIn("the token is revoked", self.refusal(*self.start_command("m5", "a", *self.access)))
        self.sextant("token", "create")
        self.add("m5", "a")

    def replace_the_authority(self) -> None:
        operator = self.keep("tls/operator.pem", "operator.pem")
        self.assertIn("run `sextant certificate rotate` first", self.refusal("certificate", "rotate", "--finish"))
        authority = (self.root / "tls/ca.pem").read_text()
        (self.root / "tls/ca-key.pem").unlink()
        self.assertIn("run `sextant certificate rotate`", self.refusal("token", "create"))
        [note] = (self.root / "tls").glob("used-by-cluster-*")
        shutil.copy(note, note.with_name("used-by-cluster-1"))
        subprocess.run(self.refusal("certificate", "rotate").split("`")[-2], shell=True, check=True)
        self.sextant("certificate", "rotate")
        self.keep("tls/ca.pem", "client.pem")
        self.sextant("certificate", "rotate", "--finish")
        self.assertEqual({path.name: path.read_text() for path in self.root.glob("tls/replaced-*/*")},
                         {"ca.pem": authority, "operator.pem": Path(operator).read_text()})
        self.assertEqual(self.accepted_by(operator), [])
        self.expect_accepted(str(self.root / "tls/operator.pem"))
        self.until(self.signers, list(THREE))
        self.add("m6", "b")

    def test_access_ends_and_no_commit_fails(self) -> None:
        self.set_up_cluster("--readers", "1")
        self.until(self.signers, list(THREE))
        self.assertFalse(self.key_in_catalog())
        self.sql("CREATE TABLE t(x)")
        password = self.sextant("user", "add", "app", "--role", "writer").strip().split(":")[1]
        client = ("--user", "app", f"--password={password}", "--ssl-verify-server-cert", "--ssl-ca",
                  self.keep("tls/ca.pem", "client.pem"))
        errors: list[str] = []
        is_over = threading.Event()

        def insert() -> None:
            while not is_over.wait(0.3):
                edge = self.host(f"m{len(errors) % 3 + 1}")
                errors.append(mariadb(f"{edge}:3306", "INSERT INTO t VALUES(1)", *client).stderr)

        servers = {name: self.server_pids(name) for name in THREE}
        load = threading.Thread(target=insert)
        load.start()
        try:
            self.remove_a_machine()
            self.refuse_another_cluster()
            self.revoke_a_token()
            self.replace_the_authority()
        finally:
            is_over.set()
            load.join()
        self.assertEqual(set(errors), {""})
        self.assertEqual({name: self.server_pids(name) for name in THREE}, servers)
        self.assertFalse((self.root / "m5/tls/signer.pem").exists())
        # The next writer makes all its connections with the new certificates.
        self.sextant("promote", self.node_with_role("main", "reader")["name"])
        self.assertEqual(self.sql("SELECT count(*) FROM t"), str(len(errors)))


class KeyInCatalog(AccessTest):
    def unpack(self) -> None:
        """The cluster gets this test's folder and addresses."""
        releases.unpack_fixture("0.4.0-authority", self.root)
        origin = json.loads((self.root / "origin").read_text())
        known = self.root / "sextant-data/agents.json"
        text = known.read_text().replace(origin["folder"], str(self.root))
        known.write_text(text.replace(f'"{origin["network"]}.', f'"{self.network}.'))

    def test_the_key_leaves_the_catalog_and_the_stored_certificates_can_be_revoked(self) -> None:
        self.unpack()
        earlier = self.keep("m1/tls/machine.pem", "m1.pem")
        self.start_three("--no-edge")
        self.until(lambda: self.serving("_catalog"), list(THREE))

        # This machine has not run since, so its certificate has no id.
        certificate = str(self.root / "m5/tls/machine.pem")
        self.until(lambda: self.accepted_by(certificate), ["agent", "storage", "compute"])
        self.until(lambda: self.attempt("node", "remove", "m5").stdout, "removed m5\n")
        self.until(lambda: self.accepted_by(certificate), [])

        self.until(self.key_in_catalog, False)
        self.until(lambda: set(THREE) - set(self.signers()), set())
        self.until(lambda: Path(earlier).read_text() == (self.root / "m1/tls/machine.pem").read_text(), False)
        self.assertEqual(self.sql("SELECT x FROM t"), "7")
        self.add("m4", "a")
        token = str(self.root / "tls/token")
        self.expect_accepted(token)
        self.sextant("token", "revoke")
        self.until(lambda: self.accepted_by(token), [])
        self.sql("INSERT INTO t VALUES (8)")


if __name__ == "__main__":
    unittest.main()

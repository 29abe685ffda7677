#!/usr/bin/env python3
"""Tasks that touch all machines, on machines with different roles. `unequal_machines_test.py PROGRAMS [CLASS...]`."""

import shutil
import unittest

from harness import BIN, DEADLINE_SECONDS, SMALL, attempt, mariadb, releases
from harness.agents import AgentsTest

EDGE = "az1-edge"
SIGNERS = ["az1-0", "az2-0", "az3-0"]
# Commands go through the machines in the order of their names, so machines without the key lie between the signers.
MACHINES = {
    "az1-0": ["--no-edge"],
    "az1-1": [],
    EDGE: ["--storage-nodes", "0", "--no-compute"],
    "az2-0": ["--no-edge"],
    "az2-1": ["--storage-nodes", "1", "--no-compute", "--no-edge"],
    "az3-0": ["--no-edge"],
    "az3-1": ["--storage-nodes", "0", "--no-edge"],
}
DATABASES = ("main", "shop")
# This limit only ends a hang.
PATIENT = ("--timeout-ms", "240000")
FINISH = ("certificate", "rotate", "--finish")


class UnequalMachinesTest(AgentsTest):
    """Each zone has two machines, which are named by it, and a seventh machine runs only an edge."""

    def host(self, name: str) -> str:
        return f"{self.network}.{list(MACHINES).index(name) + 1}" if name in MACHINES else super().host(name)

    def boot(self, *names: str) -> None:
        for name in names:
            self.start(name, name.split("-")[0], *MACHINES[name])

    def up(self) -> list[str]:
        return [name for name, machine in self.machines().items() if machine["state"] == "up"]

    def set_up_machines(self) -> None:
        self.join = self.hosts(*SIGNERS)
        self.members = list(MACHINES)
        self.sextant("token", "create")
        self.boot(*SIGNERS)
        self.sextant("cluster", "init", "--join", self.join, *SMALL, "--readers", "1", *PATIENT)
        self.boot(*(name for name in MACHINES if name not in SIGNERS))
        self.until(self.up, self.members)
        self.sextant("database", "create", "shop", "--readers", "1", *PATIENT)
        self.passwords = {}
        for database in DATABASES:
            self.sql("CREATE TABLE t(x INTEGER PRIMARY KEY); INSERT INTO t VALUES(1)", "--database", database)
            login = self.sextant("user", "add", "app", "--role", "writer", "--database", database)
            self.passwords[database] = login.strip().split(":")[1]

    def text(self, path: str) -> str:
        return (self.root / path).read_text()

    def expect_only_the_new_authority(self, old: str) -> None:
        new = self.text("tls/ca.pem")
        self.assertNotIn(old, new)
        for name in self.members:
            self.assertEqual(self.text(f"{name}/tls/ca.pem"), new, name)
            verified = attempt("openssl", "verify", "-CAfile", self.root / "tls/ca.pem",
                               self.root / name / "tls/machine.pem")
            self.assertEqual(verified.returncode, 0, f"{name}: {verified.stderr}")

    def replace_the_authority(self) -> None:
        old = self.text("tls/ca.pem")
        self.sextant("certificate", "rotate", *PATIENT)
        self.sextant(*FINISH, *PATIENT)
        self.expect_only_the_new_authority(old)

    def upgrade(self) -> None:
        before = {node["pid"] for node in self.nodes().values()}
        self.sextant("cluster", "upgrade", "--to", str(BIN), *PATIENT)
        self.until(lambda: before & {node["pid"] for node in self.nodes().values()}, set())

    def restart_all_and_commit(self) -> None:
        """Open connections hide a certificate that no longer works, and a token would hide a lost one."""
        self.power_off(*self.members)
        self.access = []
        self.boot(*self.members)
        self.until(self.up, self.members)
        for database in DATABASES:
            client = ("--user", "app", f"--password={self.passwords[database]}", "--ssl-verify-server-cert",
                      "--ssl-ca", str(self.root / "tls/ca.pem"))
            self.until(lambda: mariadb(f"{self.host(EDGE)}:3306", "REPLACE INTO t VALUES(2)", *client,
                                       database=database).stderr, "")
            self.assertEqual(self.sql("SELECT group_concat(x) FROM t", "--database", database), "1,2")
            self.until_in("6 of 6 segments", lambda: self.attempt("cluster", "status", "--database", database).stdout)
        self.sextant("database", "scale", "shop", "--readers", "0")  # The catalog commits too.


class Tasks(UnequalMachinesTest):
    def remove_a_signer(self) -> None:
        self.until(lambda: self.attempt("node", "remove", "az1-0").stdout, "removed az1-0\n")
        self.assertEqual(self.agents["az1-0"].wait(DEADLINE_SECONDS), 2)
        self.members.remove("az1-0")
        self.assertTrue((self.root / "az1-1/tls/signer.pem").exists())

    def test_every_database_commits_after_the_tasks_and_a_restart(self) -> None:
        self.set_up_machines()
        self.replace_the_authority()
        self.sextant("token", "revoke", *PATIENT)
        self.upgrade()
        self.remove_a_signer()
        self.restart_all_and_commit()


class PreviousRelease(UnequalMachinesTest):
    def test_the_authority_is_replaced_under_its_agents(self) -> None:
        self.programs = releases.unpack(self.root)
        self.set_up_machines()
        self.replace_the_authority()
        self.upgrade()
        self.restart_all_and_commit()


class LockedOut(UnequalMachinesTest):
    def test_a_silent_machine_keeps_the_old_authority_and_a_locked_out_one_is_named(self) -> None:
        self.set_up_machines()
        old = self.text("tls/ca.pem")
        self.sextant("certificate", "rotate", *PATIENT)
        self.power_off(EDGE)
        self.until_in(EDGE, lambda: self.refusal(*FINISH, "--timeout-ms", "1000"))
        for folder in ("tls", *(f"{name}/tls" for name in MACHINES)):
            self.assertIn(old, self.text(f"{folder}/ca.pem"), folder)

        # These files remain if the old authority is dropped too early, as releases up to 0.7.0 could do.
        left = {folder: shutil.copytree(self.root / folder, self.root / "left" / folder)
                for folder in ("tls/next", f"{EDGE}/tls")}
        self.boot(EDGE)
        self.sextant(*FINISH, *PATIENT)
        self.power_off(EDGE)
        for folder, copy in left.items():
            shutil.copytree(copy, self.root / folder, dirs_exist_ok=True)
        self.boot(EDGE)
        self.assertIn(f"{EDGE} is locked out", self.refusal(*FINISH, *PATIENT))

        self.agents[EDGE].terminate()
        self.agents[EDGE].wait(DEADLINE_SECONDS)
        for name in ("machine.pem", "ca.pem"):
            (self.root / EDGE / "tls" / name).unlink()
        self.sextant("token", "create")
        self.boot(EDGE)
        self.sextant(*FINISH, *PATIENT)
        self.expect_only_the_new_authority(old)
        self.restart_all_and_commit()


if __name__ == "__main__":
    unittest.main()

#!/usr/bin/env python3
"""Runs a repair of the security guide as printed. `security_test.py PROGRAMS`."""

import shutil

import harness
from harness import SMALL
from harness.agents import AgentsTest
from harness.manual import Section, Shell

CHECK = "openssl s_client -connect HOST:7000 </dev/null 2>/dev/null | openssl verify -CAfile tls/ca.pem"


class LockedOut(AgentsTest):
    def run_on_m3(self, shell, command):
        """Stands for ssh and systemd. The machine's folder, addresses and zone replace those of the example."""
        if command == "systemctl stop sextant":
            self.agents["m3"].terminate()
            self.agents["m3"].wait(harness.DEADLINE_SECONDS)
        elif "--service" in command:
            example = "start --service --join m1,m2,m3 --zone a"
            self.assertIn(example, command)
            own = " ".join(self.start_command("m3", "c"))
            self.launch("m3", "bash", "-c", f"exec {command.replace(example, own)}", env={**self.env, **shell.env})
            self.until(lambda: self.machines()["m3"]["state"], "up")
        else:
            shell.run(command.replace("/var/lib/sextant", "m3"))

    def test_the_machine_with_a_certificate_of_the_dropped_authority_is_found_and_let_in(self):
        _, remedy = Section("security.md", "A machine is locked out").blocks
        shell = Shell(self.root, timeout=600)
        shell.run("sextant token create")
        self.start_three()
        shell.run(f"sextant cluster init --join {self.join} --readers 0 {' '.join(SMALL)}; sextant certificate rotate")
        # The test gives m3 the files of a machine that is locked out: both authorities, the old certificate, and no key
        # of an authority.
        tls = self.root / "m3/tls"
        shutil.copytree(tls, self.root / "before", ignore=shutil.ignore_patterns("signer*"))
        shutil.copytree(self.root / "tls/next", self.root / "unfinished")
        shell.run("sextant certificate rotate --finish")
        shutil.move(self.root / "unfinished", self.root / "tls/next")  # The command keeps this when it fails.
        self.power_off("m3")
        shutil.rmtree(tls)
        shutil.move(self.root / "before", tls)
        self.start("m3", "c")

        self.assertEqual(shell.run(CHECK, HOST=self.host("m1")).stdout, "stdin: OK\n")
        self.until_in("verification failed", lambda: shell.run(CHECK, check=False, HOST=self.host("m3")).stderr)
        self.until(lambda: self.machines()["m3"]["state"], "silent")

        for line in remedy.splitlines():
            if (command := line.removeprefix("ssh m4 sudo ")) != line:
                self.run_on_m3(shell, command)
            else:
                shell.run(line)
        self.assertEqual(shell.run(CHECK, HOST=self.host("m3")).stdout, "stdin: OK\n")


if __name__ == "__main__":
    harness.main()

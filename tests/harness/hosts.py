"""Hosts for a test: each has its own network, name and processes, and they share a bridge and /etc/hosts."""

import os
import signal
import subprocess
import sys
from pathlib import Path

from harness import outside

INSIDE = "HOSTS_TEST_HAS_NAMESPACE"
# All processes of the test end with it.
UNSHARE = ["unshare", "--map-root-user", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]


def is_inside() -> bool:
    return INSIDE in os.environ


def enter_namespaces() -> None:
    """Runs this script again where it reaches nothing but its own hosts, if the kernel allows that."""
    if not is_inside() and subprocess.run([*UNSHARE, "true"], check=False).returncode == 0:
        os.execvpe(UNSHARE[0], [*UNSHARE, sys.executable, *sys.orig_argv[1:]], os.environ | {INSIDE: "1"})


def ip(*words: str) -> list[str]:
    return [str(outside.debian("ip")), *words]


class Network:
    """The test itself is the operator's machine, at 10.0.0.1."""

    def __init__(self, folder: Path) -> None:
        self.names = folder / "hosts"
        self.addresses: dict[str, str] = {}
        self.first_process: dict[str, int] = {}
        self.holders: dict[str, "subprocess.Popen[str]"] = {}
        self.boots = 0
        self.names.touch()
        self.write_names()
        for command in (["mount", "--bind", str(self.names), "/etc/hosts"], ip("link", "set", "lo", "up"),
                        ip("link", "add", "name", "lan", "type", "bridge"), ip("link", "set", "lan", "up"),
                        ip("address", "add", "10.0.0.1/16", "dev", "lan")):
            subprocess.run(command, check=True)

    def write_names(self) -> None:
        """Running programs look names up, so the file is never truncated. The mount would not follow a rename."""
        lines = [f"{address} {name}\n" for name, address in self.addresses.items()]
        with self.names.open("r+") as file:
            file.write(("127.0.0.1 localhost\n" + "".join(lines)).ljust(self.names.stat().st_size, "\n"))

    def delete_name(self, name: str) -> None:
        del self.addresses[name]
        self.write_names()

    def on(self, name: str, *command: str) -> list[str]:
        """The command line that runs `command` on that host, as ssh would."""
        return ["nsenter", "--target", str(self.first_process[name]), "--net", "--uts", "--pid", "--mount", *command]

    def boot(self, name: str, address: str) -> None:
        self.addresses[name] = address
        self.write_names()
        holder = self.holders[name] = subprocess.Popen(
            ["unshare", "--net", "--uts", "--pid", "--fork", "--mount-proc", "sh", "-c",
             f"hostname {name}; echo; while :; do sleep 3600; done"], stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL, text=True)
        assert holder.stdout is not None and holder.stdout.readline()
        holder.stdout.close()
        self.first_process[name] = self.child_of(holder.pid)
        self.boots += 1
        link = f"host{self.boots}"
        mac = "02:00:" + ":".join(f"{int(part):02x}" for part in address.split("."))
        for command in (ip("link", "add", "name", link, "type", "veth", "peer", "name", "eth0", "address", mac,
                           "netns", str(self.first_process[name])),
                        ip("link", "set", link, "master", "lan", "up"),
                        self.on(name, *ip("link", "set", "lo", "up")),
                        self.on(name, *ip("address", "add", f"{address}/16", "dev", "eth0")),
                        self.on(name, *ip("link", "set", "eth0", "up"))):
            subprocess.run(command, check=True)

    @staticmethod
    def child_of(parent: int) -> int:
        for status in Path("/proc").glob("[0-9]*/status"):
            try:
                if f"\nPPid:\t{parent}\n" in status.read_text():
                    return int(status.parent.name)
            except OSError:
                continue
        raise LookupError(f"process {parent} has no child")

    def power_off(self, name: str) -> None:
        """The cable goes first, so that nobody is told of the closed connections."""
        subprocess.run(self.on(name, *ip("link", "delete", "eth0")), check=True)
        os.kill(self.first_process.pop(name), signal.SIGKILL)
        self.holders.pop(name).wait()

    def close(self) -> None:
        for name in list(self.holders):
            self.power_off(name)
        for command in (ip("link", "delete", "lan"), ["umount", "--lazy", "/etc/hosts"]):
            subprocess.run(command, check=True)

"""The outside programs. Those of conda-forge and npm are installed at their first use, beside the programs under test.

Each function skips the test, with the reason, where the program or its installer is missing.
"""

import contextlib
import fcntl
import os
import pathlib
import shutil
import subprocess
import unittest
from collections.abc import Iterator

from harness.programs import BIN, ROOT

FOLDER = pathlib.Path(os.environ.get("SEXTANT_COMPAT_DIR") or BIN.parent / "compat").resolve()
COMPAT = ROOT / "tests" / "compat"
INSTALL_SECONDS = 600


def _find(name: str, remedy: str) -> str:
    path = shutil.which(name) or shutil.which(name, path="/usr/sbin")
    if path is None:
        raise unittest.SkipTest(f"{name} is missing: {remedy}")
    return path


@contextlib.contextmanager
def _locked(name: str) -> Iterator[None]:
    """Test files run side by side, and may need the same package."""
    FOLDER.mkdir(parents=True, exist_ok=True)
    with (FOLDER / f"{name}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def _install(*command: object) -> None:
    subprocess.run([str(word) for word in command], stdin=subprocess.DEVNULL, timeout=INSTALL_SECONDS, check=True)


def debian(program: str) -> str:
    """The path of a program whose package is in the list `compat` of deploy/install-deps.sh."""
    return _find(program, "run deploy/install-deps.sh --compat")


def unpacked(package: str) -> pathlib.Path:
    """The root of the files of a Debian package that is not installed, because it would bring a service along."""
    prefix = FOLDER / f"debian-{package}"
    done = prefix / "installed"
    with _locked(prefix.name):
        if not done.exists():
            shutil.rmtree(prefix, ignore_errors=True)
            prefix.mkdir()
            _install("env", "--chdir", prefix, _find("apt-get", "it needs Debian"), "-qq", "download", package)
            _install("dpkg-deb", "--extract", next(prefix.glob("*.deb")), prefix)
            done.touch()
    return prefix


def conda_forge(package: str, version: str, program: str, folder: pathlib.Path = FOLDER) -> pathlib.Path:
    """The path of a program in that version of a conda-forge package."""
    prefix = folder / f"{package}-{version}"
    done = prefix / "installed"
    with _locked(prefix.name):
        if not done.exists():
            micromamba = _find("micromamba", f"it installs {package} from conda-forge")
            shutil.rmtree(prefix, ignore_errors=True)
            _install(micromamba, "create", "--quiet", "--yes", "--prefix", prefix, "--override-channels",
                     "--channel", "conda-forge", f"{package}={version}")
            done.touch()
    return prefix / "bin" / program


def npm_packages(folder: pathlib.Path) -> pathlib.Path:
    """A folder node_modules with the packages of the package.json in `folder`."""
    _find("node", "install Node.js")
    prefix = FOLDER / f"npm-{folder.name}"
    wanted = (folder / "package.json").read_text()
    done = prefix / "installed"
    with _locked(prefix.name):
        if not done.exists() or done.read_text() != wanted:
            npm = _find("npm", "it installs the clients for Node.js")
            prefix.mkdir(exist_ok=True)
            (prefix / "package.json").write_text(wanted)
            _install(npm, "install", "--prefix", prefix, "--ignore-scripts", "--no-audit", "--no-fund",
                     "--prefer-offline", "--loglevel=error")
            done.write_text(wanted)
    return prefix / "node_modules"


def node(script: str) -> list[str]:
    """The command that runs a script of tests/compat, which may import the packages of package.json."""
    # Node looks for packages beside the script.
    link = npm_packages(COMPAT).parent / script
    with _locked(link.parent.name):
        link.unlink(missing_ok=True)
        link.symlink_to(COMPAT / script)
    return ["node", "--preserve-symlinks-main", str(link)]

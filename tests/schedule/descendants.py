"""Runs commands so that an interrupted caller can end every process that they have started, and no other.

Tests start servers in sessions of their own, which no signal to a process group reaches. The caller therefore becomes a
subreaper: Linux makes each orphan among its descendants its child, so it needs neither names nor lists of process ids.
"""

import contextlib
import ctypes
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

PR_SET_CHILD_SUBREAPER = 36
# A script that is interrupted gets this long to remove its containers, which are not its descendants.
CLEAN_UP_SECONDS = 60
KILL_SECONDS = 30


def interrupt_on_signals() -> None:
    """The first of these signals raises KeyboardInterrupt. Later ones must not cut the clean-up short."""
    numbers = [signal.SIGINT, signal.SIGTERM]
    if signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:  # A run under nohup outlasts its terminal.
        numbers.append(signal.SIGHUP)

    def interrupt(*_: object) -> None:
        for number in numbers:
            signal.signal(number, signal.SIG_IGN)
        raise KeyboardInterrupt

    for number in numbers:
        signal.signal(number, interrupt)


def succeeds(command: Sequence[str], folder: Path, env: Mapping[str, str]) -> bool:
    """Runs a command. At a KeyboardInterrupt, the command gets a Ctrl-C, and time to clean up."""
    if ctypes.CDLL(None, use_errno=True).prctl(PR_SET_CHILD_SUBREAPER, *map(ctypes.c_ulong, (1, 0, 0, 0))) != 0:
        raise OSError(ctypes.get_errno(), "cannot become a subreaper")
    # In a session of its own, the command gets only our signal. A second one would end its clean-up.
    child = subprocess.Popen(command, cwd=folder, env=env, stdin=subprocess.DEVNULL, start_new_session=True)
    try:
        # Orphans are reaped as they end, because a test that waits for a server's end takes a zombie for alive.
        while (ended := os.wait())[0] != child.pid:
            pass
    except KeyboardInterrupt:
        _signal_group(child.pid, signal.SIGINT)
        _report(f"\ninterrupted; the tests have up to {CLEAN_UP_SECONDS} s to clean up")
        _reap_while(lambda: _signal_group(child.pid, 0), CLEAN_UP_SECONDS)
        raise
    child.returncode = os.waitstatus_to_exitcode(ended[1])
    return child.returncode == 0


def kill_all() -> None:
    """Kills only children, whose ids cannot be reused before they are reaped. Their children then become ours."""
    def kill_children() -> bool:
        children = _children()
        for child in children:
            with contextlib.suppress(PermissionError):
                os.kill(child, signal.SIGKILL)
        return bool(children)

    _reap_while(kill_children, KILL_SECONDS)
    if left := _children():
        _report(f"these processes could not be killed, so end them by hand: {' '.join(map(str, left))}")


def _children() -> list[int]:
    found = []
    for process in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError):  # The process may have ended meanwhile.
            if f"\nPPid:\t{os.getpid()}\n".encode() in Path("/proc", process, "status").read_bytes():
                found.append(int(process))
    return found


def _signal_group(group: int, number: int) -> bool:
    """Returns whether the group still has a process."""
    try:
        os.killpg(group, number)
    except (ProcessLookupError, PermissionError):
        return False
    return True


def _reap_while(goes_on: Callable[[], bool], seconds: float) -> None:
    deadline = time.monotonic() + seconds
    while goes_on() and time.monotonic() < deadline:
        time.sleep(0.05)
        with contextlib.suppress(ChildProcessError):
            while os.waitpid(-1, os.WNOHANG)[0]:
                pass


def _report(text: str) -> None:
    with contextlib.suppress(OSError):  # The signal may have ended the reader of our output too.
        print(text, file=sys.stderr, flush=True)

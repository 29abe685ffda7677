"""The wait loop of the tests, and the assertions that use it."""

import time
import unittest
from collections.abc import Callable
from typing import Any, TypeVar

DEADLINE_SECONDS = 120
LONGEST_PAUSE_SECONDS = 2.0

Seen = TypeVar("Seen")


def poll(observe: Callable[[], Seen], is_done: Callable[[Seen], bool] = bool, timeout: float = DEADLINE_SECONDS,
         pause: float = 0.1, backs_off: bool = False) -> Seen:
    """Returns the first observation that `is_done` accepts, or the last one after `timeout` seconds.

    With `backs_off`, the pause grows with the time of an observation, because the servers need the processor too.
    """
    deadline = time.monotonic() + timeout
    while True:
        began = time.monotonic()
        seen = observe()
        ended = time.monotonic()
        if is_done(seen) or ended > deadline:
            return seen
        time.sleep(min(LONGEST_PAUSE_SECONDS, pause + 2 * (ended - began)) if backs_off else pause)


def wait_until(condition: Callable[[], Any], what: str, timeout: float = DEADLINE_SECONDS,
               ignoring: tuple[type[Exception], ...] = ()) -> Any:
    """Returns the first true result, or fails the test. An exception in `ignoring` counts as a false result."""
    failure = ""

    def observe() -> Any:
        nonlocal failure
        failure = ""
        try:
            return condition()
        except ignoring as error:
            failure = f": {error}"
            return None

    if found := poll(observe, timeout=timeout, backs_off=True):
        return found
    raise AssertionError(f"waited {timeout} s in vain for {what}{failure}")


def eventually(request: Callable[[], Any]) -> Any:
    """Waits for a true result from a server that may not listen yet."""
    return wait_until(request, "the expected answer", ignoring=(OSError,))


class Case(unittest.TestCase):
    def until(self, observe: Callable[[], Any], wanted: Any) -> None:
        self.assertEqual(poll(observe, lambda seen: bool(seen == wanted), backs_off=True), wanted)

    def until_in(self, wanted: str, observe: Callable[[], str]) -> None:
        self.until(lambda: wanted if wanted in (seen := observe()) else seen, wanted)

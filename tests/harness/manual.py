"""Runs the commands of the manual as they are printed."""

import re
import textwrap
from pathlib import Path

from harness.programs import BIN, ENVIRONMENT, ROOT, Environment, Result, run
from harness.waiting import DEADLINE_SECONDS


class Section:
    """The text of a guide from a heading up to the next one, and its indented blocks of commands."""

    def __init__(self, guide: str, heading: str) -> None:
        page = (ROOT / "docs" / "guides" / guide).read_text(encoding="utf-8")
        found = re.findall(rf"^#+ {re.escape(heading)}\n(.*?)(?=^#|\Z)", page, re.MULTILINE | re.DOTALL)
        assert len(found) == 1, f"{guide} has the heading '{heading}' {len(found)} times"
        self.text: str = found[0]
        self.blocks = [textwrap.dedent(block) for block in re.findall(r"(?:^    .*\n)+", self.text, re.MULTILINE)]


class Shell:
    """An operator's shell in `folder`. Its `sextant` is the one under test."""

    def __init__(self, folder: Path, env: Environment = None, timeout: float = DEADLINE_SECONDS) -> None:
        self.folder = folder
        self.env = {"PATH": f"{BIN}:{ENVIRONMENT['PATH']}", **(env or {})}
        self.timeout = timeout

    def run(self, block: str, check: bool = True, **placeholders: object) -> Result:
        """Stops at the first command that fails. Each placeholder is a word of the block, such as HOST."""
        script = re.sub(r"\w+", lambda word: str(placeholders.get(word[0], word[0])), block)
        return run("bash", "-ec", script, env=self.env, check=check, cwd=self.folder, timeout=self.timeout)

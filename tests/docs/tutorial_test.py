#!/usr/bin/env python3
"""Runs the `console` blocks of the tutorial and the README in an empty folder: `tutorial_test.py BIN`.

Every command must succeed. If a page shows output below a command, the command must print exactly that. A line `...`
stands for any lines. In the README, figures, charts and the file system may differ. So may the counters of the status
in the tutorial.
deploy/compose-test.sh runs its block for Docker.
"""

import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PROGRAMS = Path(sys.argv.pop(1)).resolve()
SEPARATOR = "\x1e"


def steps_of(page):
    """[(command, the lines shown below it)]."""
    steps = []
    for block in re.findall(r"^```console\n(.*?)^```", page.read_text(encoding="utf-8"), re.MULTILINE | re.DOTALL):
        for line in [] if "docker compose" in block else block.splitlines():
            if line.startswith("$ "):
                steps.append((line[2:], []))
            else:
                steps[-1][1].append(line)
    return steps


def pattern_of(lines):
    return "".join(r"(.*\n)*" if line == "..." else re.escape(line) + r"\n" for line in lines)


def without_figures(line):
    words = re.sub(r"\d+", "0", re.sub(r"(?<![\w.-])[\d.]+|[▁-█]|(?<= )-(?!\S)|(?<=^file system:).*", " ", line))
    return " ".join(word for word in words.split() if word != "unknown" or "outcome" in line)


def without_counters(line):
    if line.startswith("repair "):  # The writer's part may be dropped or not yet sent, and any peer may answer.
        return re.sub(r"az2-.*(?=by gossip)|(?<=log of ).*", "", line)
    return without_figures(line) if "changes pushed" in line else line


class PageTest(unittest.TestCase):
    def follow(self, page, compared):
        """`compared` gives the part of a line that must be equal."""
        steps = steps_of(page)
        self.assertGreater(len(steps), 3)
        environment = {name: value for name, value in os.environ.items() if not name.startswith("SEXTANT_")}
        environment["PATH"] = f"{PROGRAMS}:{environment['PATH']}"
        script = "set -euo pipefail\n" + "".join(f"{command}\nprintf '{SEPARATOR}'\n" for command, _ in steps)
        with tempfile.TemporaryDirectory() as folder:
            how = {"cwd": folder, "env": environment, "encoding": "utf-8", "capture_output": True,
                   "stdin": subprocess.DEVNULL, "check": False}
            try:
                run = subprocess.run(["bash", "-c", script], timeout=1200, **how)
            finally:
                subprocess.run(["sextant", "cluster", "kill", "all"], **how)
        outputs = run.stdout.split(SEPARATOR)
        if run.returncode != 0:
            self.fail(f"`{steps[len(outputs) - 1][0]}` exited with {run.returncode}:\n{outputs[-1]}{run.stderr}")
        for (command, shown), output in zip(steps, outputs):
            # The last step of a benchmark overloads the machine, so this count is a figure like the others.
            output = re.sub(r"\d+ of them got no answer in time\n", "", output)
            if shown:
                pattern = pattern_of(line if line == "..." else compared(line) for line in shown)
                printed = "".join(compared(line) + "\n" for line in output.split("\n")[:-1])
                self.assertRegex(printed, rf"\A{pattern}\Z", command)

    def test_tutorial(self):
        self.follow(ROOT / "docs" / "start.md", without_counters)

    def test_help_begins_with_steps_of_the_readme(self):
        shown = subprocess.check_output([PROGRAMS / "sextant", "--help"], text=True)
        examples = re.findall(r"^ +(sextant .*?) +#", shown.partition("Usage:")[0], re.MULTILINE)
        self.assertEqual(len(examples), 3)
        for example in examples:
            self.assertIn(example, [command[:len(example)] for command, _ in steps_of(ROOT / "README.md")])

    def test_readme(self):
        self.follow(ROOT / "README.md", without_figures)


if __name__ == "__main__":
    unittest.main()

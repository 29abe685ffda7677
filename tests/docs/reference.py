#!/usr/bin/env python3
"""Generates the reference pages of commands and server flags from the programs' --help.

`reference.py BIN` writes the pages, and `reference.py BIN --check` fails if they are out of date.
"""

import argparse
import difflib
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

REFERENCE = Path(__file__).resolve().parents[2] / "docs" / "reference"
SERVERS = ("sextant-storage-node", "sextant-compute-node", "sextant-edge-node")
NOTICE = "`make docs` generates this page from `--help`. Do not edit it."


def help_text(programs: Path, command: list[str]) -> str:
    # A SEXTANT_* variable would show as a default, and the program's path in the usage line.
    environment = {name: value for name, value in os.environ.items() if not name.startswith("SEXTANT_")}
    text = subprocess.run([*command, "--help"], executable=programs / command[0], env=environment, text=True,
                          capture_output=True, check=True).stdout
    # CLI11 lists these options in the order of their addresses in memory.
    text = re.sub(r"(Needs:|Excludes:)((?: --[\w-]+)+)",
                  lambda found: " ".join([found[1], *sorted(found[2].split())]), text)
    return "\n".join(line.rstrip() for line in text.strip().splitlines())


def section(command: list[str], text: str) -> str:
    return f"{'#' * max(2, len(command))} {' '.join(command)}\n\n```text\n{text}\n```\n"


def command_sections(programs: Path, command: list[str]) -> Iterator[str]:
    text = help_text(programs, command)
    yield section(command, text)
    listed = text.partition("\nSubcommands:\n")[2].partition("\n\n")[0]
    for name in re.findall(r"^  (\S+)", listed, re.MULTILINE):
        yield from command_sections(programs, [*command, name])


def pages(programs: Path) -> dict[str, str]:
    servers = (section([name], help_text(programs, [name])) for name in SERVERS)
    return {"commands.md": "\n".join([f"# Commands\n\n{NOTICE}\n", *command_sections(programs, ["sextant"])]),
            "servers.md": "\n".join([f"# Server flags\n\n{NOTICE}\n", *servers])}


def content(page: str) -> str:
    """Without the layout, which depends on CLI11: Debian 12's writes a default as `=5`, and Debian 13's as ` [5]`."""
    return re.sub(r"[\s=\[\]]+", " ", page)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=Path)
    parser.add_argument("--check", action="store_true")
    options = parser.parse_args()
    is_stale = False
    for name, text in pages(options.programs).items():
        page = REFERENCE / name
        if not options.check:
            page.write_text(text, encoding="utf-8")
        elif content(stored := page.read_text(encoding="utf-8")) != content(text):
            sys.stdout.writelines(difflib.unified_diff(stored.splitlines(True), text.splitlines(True), name, "--help"))
            print(f"docs/reference/{name} is out of date: run `make docs`")
            is_stale = True
    return int(is_stale)


if __name__ == "__main__":
    sys.exit(main())

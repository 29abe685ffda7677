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
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

REFERENCE = Path(__file__).resolve().parents[2] / "docs" / "reference"
SERVERS = ("sextant-storage-node", "sextant-compute-node", "sextant-edge-node")
NOTICE = "`make docs` generates this page from `--help`. Do not edit it."
# An option is its first line, with its names, and the deeper indented lines of its description.
OPTION = re.compile(r"^  (-[\w,-]+).*\n(?: {3,}\S.*\n)*", re.MULTILINE)
VERBS = re.compile(r"\nSubcommands:\n(?:  .*\n)+")
HELP_NAMES = "-h,--help"
# A reference costs the reader a jump, which pays only for an option that at least so many commands have.
SHARING_COMMANDS = 5


def help_text(programs: Path, command: list[str]) -> str:
    # A SEXTANT_* variable would show as a default, and the program's path in the usage line.
    environment = {name: value for name, value in os.environ.items() if not name.startswith("SEXTANT_")}
    text = subprocess.run([*command, "--help"], executable=programs / command[0], env=environment, text=True,
                          capture_output=True, check=True).stdout
    # CLI11 lists these options in the order of their addresses in memory.
    text = re.sub(r"(Needs:|Excludes:)((?: --[\w-]+)+)",
                  lambda found: " ".join([found[1], *sorted(found[2].split())]), text)
    return "".join(line.rstrip() + "\n" for line in text.strip().splitlines())


def command_texts(programs: Path, command: list[str]) -> Iterator[tuple[str, str]]:
    text = help_text(programs, command)
    yield " ".join(command), text
    for name in re.findall(r"^  (\w\S*)", text.partition(" SUBCOMMAND\n")[2], re.MULTILINE):
        yield from command_texts(programs, [*command, name])


def shared_options(texts: dict[str, str], sharers: int) -> dict[str, str]:
    """{names: text}. A reference gives only the names, so only the commonest form of an option is shared."""
    counts = Counter((found[1], found[0]) for text in texts.values() for found in OPTION.finditer(text))
    shared: dict[str, str] = {}
    for (names, option), count in counts.most_common():
        if count >= sharers:
            shared.setdefault(names, option)
    return shared


def section(command: str, text: str, shared: dict[str, str]) -> str:
    options = [found for found in OPTION.finditer(text) if shared.get(found[1]) == found[0]]
    for found in options:
        text = text.replace(found[0], "")
    text = re.sub(r"\nOptions:\n(?! )", "", text)
    names = ", ".join(f"`{found[1].split(',')[0]}`" for found in options if found[1] != HELP_NAMES)
    reference = f"\n[Shared options](#shared-options): {names}.\n" if names else ""
    if verbs := VERBS.search(text):
        # Each verb's own section follows, and begins with the same description.
        text = text.replace(verbs[0], "")
        links = (f"[{verb}](#{command.replace(' ', '-')}-{verb})" for verb in re.findall(r"\n  (\S+)", verbs[0]))
        reference += f"\nSubcommands: {', '.join(links)}.\n"
    return f"{'#' * max(2, len(command.split()))} {command}\n\n```text\n{text}```\n{reference}"


def own_text(command: str, texts: dict[str, str]) -> str:
    """Without the last paragraph if that is inherited, and without a usage line that only repeats the heading."""
    text = texts[command].replace(f"Usage: {command} [OPTIONS]\n", "")
    parent = texts.get(command.rpartition(" ")[0])
    return text.removesuffix("\n" + parent.rpartition("\n\n")[2]) if parent else text


def page_of(title: str, texts: dict[str, str], sharers: int) -> str:
    shared = shared_options(texts, sharers)
    sections = (section(command, own_text(command, texts), shared) for command in texts)
    return "\n".join([f"# {title}\n\n{NOTICE}\n", *sections,
                      "## Shared options\n\nEach section above names those that it takes, except `--help`.\n",
                      f"```text\n{''.join(shared.values())}```\n"])


def pages(programs: Path) -> dict[str, str]:
    servers = {name: help_text(programs, [name]) for name in SERVERS}
    return {"commands.md": page_of("Commands", dict(command_texts(programs, ["sextant"])), SHARING_COMMANDS),
            "servers.md": page_of("Server flags", servers, sharers=2)}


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

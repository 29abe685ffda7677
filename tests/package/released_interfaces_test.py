#!/usr/bin/env python3
"""The commands, flags and gRPC messages of the previous release are there. `released_interfaces_test.py BIN`."""

import functools
import re
import subprocess
import unittest
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from harness import BIN, ROOT, releases

Node = dict[str, list[Any]]
# What a program that uses a field, a value of an enum or a method relies on.
KEPT = {
    "field": ("number", "label", "type", "type_name", "proto3_optional"),
    "value": ("number",),
    "method": ("input_type", "output_type", "client_streaming", "server_streaming"),
}
SCOPES = ("message_type", "nested_type", "enum_type", "service")
# These files are installed, for clients in other languages.
PUBLIC = ("compute", "log", "sql", "volume")


@functools.cache
def help_of(command: tuple[str, ...]) -> str:
    return subprocess.run([BIN / command[0], *command[1:], "--help"], text=True, capture_output=True,
                          check=False).stdout


def is_offered(line: str) -> bool:
    """`line` is a command, or a command and one of its flags."""
    *command, last = line.split()
    if not command:
        return bool(help_of((last,)))
    # A flag's line may begin with its other names.
    return re.search(rf"^  (-\S*,)?{re.escape(last)}(?![\w-])", help_of(tuple(command)), re.MULTILINE) is not None


def parse(lines: Iterator[str]) -> Node:
    """A message in protoc's text format, up to its closing brace."""
    node: Node = {}
    for line in map(str.strip, lines):
        if line == "}":
            break
        name, _, value = line.partition(": ")
        node.setdefault(name.removesuffix(" {"), []).append(value.strip('"') if value else parse(lines))
    return node


def declarations(node: Node, scope: str) -> Iterator[str]:
    for kind in SCOPES:
        for inner in node.get(kind, []):
            name = f"{scope}.{inner['name'][0]}"
            yield name
            yield from declarations(inner, name)
    for kind, properties in KEPT.items():
        for member in node.get(kind, []):
            yield " ".join([f"{scope}.{member['name'][0]}",
                            *(f"{name}={member[name][0]}" for name in properties if name in member)])
    for reserved in node.get("reserved_range", []):
        for number in range(int(reserved["start"][0]), int(reserved["end"][0])):
            yield f"{scope} reserves {number}"


def contract(folder: Path, names: tuple[str, ...] = ("*",)) -> set[str]:
    """One line for each declaration of the .proto files in `folder`."""
    files = [f"sextant/v1/{path.name}" for name in names for path in folder.glob(f"{name}.proto")]
    compiled = subprocess.check_output(["protoc", f"-Isextant/v1={folder}", "-o/dev/stdout", *files])
    text = subprocess.check_output(["protoc", "--decode=google.protobuf.FileDescriptorSet",
                                    "google/protobuf/descriptor.proto"], input=compiled).decode()
    return {line for file in parse(iter(text.splitlines()))["file"] for line in declarations(file, file["package"][0])}


class ReleasedInterfacesTest(unittest.TestCase):
    maxDiff = None

    def test_commands_and_flags(self) -> None:
        lines = (releases.folder() / "flags.txt").read_text().splitlines()
        self.assertTrue(lines)
        self.assertEqual([line for line in lines if not is_offered(line)], [])
        for line in ("sextant backup star", "sextant backup start --t", "sextant sql --to"):
            self.assertFalse(is_offered(line), line)

    def test_messages(self) -> None:
        present = contract(ROOT / "proto/sextant/v1")
        self.assertIn("sextant.v1.KillSessionRequest.id number=1 label=LABEL_OPTIONAL type=TYPE_UINT32", present)
        released = releases.folder() / "proto"
        self.assertEqual(sorted(contract(released, PUBLIC) - present), [])
        # The nodes may drop a field of their own messages, if its number is never used again.
        self.assertEqual([line for line in sorted(contract(released) - present)
                          if re.sub(r"\.\w+ number=(\d+) .*", r" reserves \1", line) not in present], [])


if __name__ == "__main__":
    unittest.main(verbosity=2)

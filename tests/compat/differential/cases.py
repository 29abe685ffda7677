"""Reads the case files of this folder.

A line `== NAME` begins a case, on an empty database. Each other line is a statement, whose answer must be MariaDB's,
or says what the statement before it answers instead:

    MySQL: LINE     MariaDB and MySQL 8.0 differ, and this is MySQL's answer
    refused: WORD   error 1235, with WORD in its message
    Sextant: LINE   only in differences.cases: a difference that the compatibility page lists
"""

import dataclasses
import pathlib

HERE = pathlib.Path(__file__).resolve().parent


@dataclasses.dataclass
class Statement:
    sql: str
    instead: dict[str, str] = dataclasses.field(default_factory=dict)


def read(file: pathlib.Path) -> dict[str, list[Statement]]:
    cases: dict[str, list[Statement]] = {}
    statements: list[Statement] = []
    for line in file.read_text(encoding="utf-8").splitlines():
        if line.startswith("== "):
            statements = cases[line[3:]] = []
        elif line.startswith(" "):
            kind, text = line.strip().split(": ", 1)
            if kind not in ("MySQL", "refused", *(["Sextant"] if file.stem == "differences" else [])):
                raise ValueError(f"{file.name} may not say: {line}")
            statements[-1].instead[kind] = text
        elif line and not line.startswith("#"):
            statements.append(Statement(line))
    return cases

"""Remembers in which sources clang-tidy found nothing: reading all of them takes two cores for about an hour.

What it says of a source depends on the source, on what it includes, on the compiler's flags, the configuration and
the packages of headers and of clang, and GCC's standard library. A fingerprint holds all of these, whatever the folder
of the checkout.
"""

import hashlib
import os
import re
import subprocess
from collections.abc import Iterator

INCLUDE = re.compile(r'^[ \t]*#[ \t]*include[ \t]*[<"]([^>"]+)[>"]', re.MULTILINE)
TOOL_PACKAGE = re.compile(r"^\S*(?:-dev|clang|llvm).*\n", re.MULTILINE)


class CleanSources:
    def __init__(self, root: str, folder: str) -> None:
        """`folder` keeps what is remembered."""
        self.root = root
        self.folder = folder
        self.texts: dict[str, str] = {}
        packages = subprocess.run(["dpkg-query", "--show"], capture_output=True, text=True, check=True).stdout
        gcc = subprocess.check_output(["g++", "-dumpfullversion"], text=True)
        self.tools = "".join(TOOL_PACKAGE.findall(packages)) + gcc + self.text(os.path.join(root, ".clang-tidy"))
        os.makedirs(folder, exist_ok=True)

    def fingerprint(self, sources: list[str], flags: list[str]) -> str:
        """`sources`: relative to the root."""
        digest = hashlib.sha256()
        files = sorted(self.read_with([os.path.join(self.root, source) for source in sources], flags))
        for part in [self.tools, *flags, *sources, *(part for file in files for part in (file, self.text(file)))]:
            digest.update(part.replace(self.root, "").encode() + b"\0")
        return digest.hexdigest()

    def affected(self, sources: list[str], flags: list[str], changed: set[str]) -> list[str]:
        """The sources that read a changed file, or a header that is generated from one."""
        paths = {os.path.join(self.root, path) for path in changed}
        generated = tuple(f"/{os.path.basename(path).removesuffix('.proto')}.pb.h"
                          for path in changed if path.endswith(".proto"))
        return [source for source in sources
                if any(file in paths or file.endswith(generated)
                       for file in self.read_with([os.path.join(self.root, source)], flags))]

    def are_clean(self, fingerprint: str) -> bool:
        return os.path.exists(os.path.join(self.folder, fingerprint))

    def remember(self, fingerprint: str) -> None:
        with open(os.path.join(self.folder, fingerprint), "w", encoding="utf-8"):
            pass

    def text(self, path: str) -> str:
        if path not in self.texts:
            with open(path, encoding="utf-8") as file:
                self.texts[path] = file.read()
        return self.texts[path]

    def read_with(self, files: list[str], flags: list[str]) -> set[str]:
        """These files and all that they include but for what packages brought."""
        folders = [self.root, *(folder for folder in searched(flags) if folder.startswith(self.root))]
        found, left = set(files), list(files)
        while left:
            file = left.pop()
            for name in INCLUDE.findall(self.text(file)):
                places = (os.path.normpath(os.path.join(folder, name)) for folder in [os.path.dirname(file), *folders])
                path = next((place for place in places if os.path.isfile(place)), None)
                if path and path.startswith(self.root) and path not in found:
                    found.add(path)
                    left.append(path)
        return found


def searched(flags: list[str]) -> Iterator[str]:
    """Folders that the compiler looks for headers in: -Ifolder, -isystem folder."""
    for before, flag in zip(["", *flags], flags):
        if flag.startswith("-I") and len(flag) > 2:
            yield flag[2:]
        elif before in ("-I", "-isystem"):
            yield flag

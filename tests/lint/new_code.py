#!/usr/bin/env python3
"""The usual linters on files that the release 2d756be did not have: clang-tidy, shellcheck, flake8 and mypy.

Run by `make lint-new` after a build, whose compile commands it takes. New C++ sources of one target are read as one
file, for headers take most of the time. `new_code.py BUILD` takes another build folder, and `new_code.py BUILD FILE...`
only these files and those that are compiled with them. clang-tidy reads a source only if it reaches a file that
unchecked_files.sh lists.

Abseil checks the formats of StrFormat only with Clang. So Clang also compiles the older sources that have such formats,
and only its errors count there.
"""

import functools
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor

from clean_sources import CleanSources

RELEASE = "2d756be"
# The folders moved after this commit. Git finds no rename of a file that was both rewritten and moved, so the
# comparison with the release takes two steps.
BEFORE_MOVES = "7a7f7d27"
ROOT = os.path.abspath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../.."))
CACHE = os.path.join(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "sextant-lint")
# Precompiled headers (cmake/SextantHeaders.cmake): without them a source has only what it includes.
COMPILER_ONLY = re.compile(r" (-Winvalid-pch|-include \S*cmake_pch\.hxx|--param=\S+|-Xclang \S+|-fclang-abi-\S+)")
FORMATS = r"absl::(Str(Append)?Format|StreamFormat|(F|SN)?PrintF)\b"


def run(command: list[str]) -> subprocess.CompletedProcess[str]:
    return subprocess.run(command, cwd=ROOT, text=True, capture_output=True, check=False)


def origins(*commits: str) -> dict[str, str | None]:
    """{file that was added or renamed: its earlier path, or None}."""
    diff = run(["git", "diff", "--find-renames=40%", "-l0", "--diff-filter=AR", "--name-status", *commits])
    if diff.returncode != 0:
        sys.exit(f"new_code: the history of this checkout does not reach {RELEASE}, so nobody can tell what is new: "
                 "clone it whole (git fetch --unshallow)")
    rows = (line.split("\t") for line in diff.stdout.splitlines())
    return {row[-1]: None if row[0] == "A" else row[1] for row in rows}


def new_files() -> list[str]:
    """What was added since the release; files that only moved are none of it."""
    earlier = {path for path, origin in origins(RELEASE, BEFORE_MOVES).items() if origin is None}
    later = {path for path, origin in origins(BEFORE_MOVES).items() if origin is None or origin in earlier}
    return sorted(path for path in earlier | later if os.path.isfile(os.path.join(ROOT, path)))


def sources_with_formats() -> set[str]:
    """They have a format themselves, or include a header that has one."""
    def having(pattern: str, files: str) -> list[str]:
        return run(["git", "grep", "--untracked", "-lE", pattern, "--", files]).stdout.split()

    return set(having("|".join([FORMATS, *(f'#include "{header}"' for header in having(FORMATS, "*.h"))]), "*.cc"))


def members(source: str) -> list[str]:
    """The sources that a unit includes (cmake/SextantUnits.cmake), or the file itself."""
    if ".unit" not in os.path.basename(source):
        return [os.path.relpath(source, ROOT)]
    with open(source, encoding="utf-8") as unit:
        return re.findall(r'#include "(.*)"', unit.read())


def sources_by_target(build: str, new: set[str]) -> dict[tuple[str, str], list[str]]:
    """{(target, compiler flags): its new sources}."""
    with open(os.path.join(build, "compile_commands.json"), encoding="utf-8") as file:
        commands = json.load(file)
    targets: dict[tuple[str, str], list[str]] = defaultdict(list)
    seen: set[str] = set()
    for entry in commands:
        found = re.search(r" -o \S*CMakeFiles/(.*?)\.dir/", entry["command"])
        ours = [path for path in members(entry["file"]) if path in new and path not in seen]
        if not found or not ours:
            continue
        seen.update(ours)
        flags = shlex.split(COMPILER_ONLY.sub("", re.sub(r" -o .*", "", entry["command"])))
        flags = flags[next(i for i, word in enumerate(flags) if word.startswith("-")):]
        targets[found[1], shlex.join(flags)] += ours
    return targets


@functools.cache
def tidy_command() -> list[str]:
    """Version 14 cannot read C++23, so version 22 runs its checks. Clang reads the standard library of `g++`."""
    gcc = "--extra-arg=--gcc-install-dir=" + os.path.dirname(run(["g++", "-print-libgcc-file-name"]).stdout.strip())
    if not shutil.which("clang-tidy-22"):
        return ["clang-tidy", gcc]
    checks = re.findall(r"^ +(\S+)$", run(["clang-tidy", "--list-checks"]).stdout, re.MULTILINE)
    return ["clang-tidy-22", gcc, "--checks=" + ",".join(["-*", *checks])]


def tidy(clean: CleanSources, target: str, flags: list[str], sources: list[str], new: set[str], folder: str) -> str:
    """Clang's errors in `sources`, and what clang-tidy finds in the new ones, but in nothing that they include."""
    fingerprint = clean.fingerprint(sources, flags)
    if clean.are_clean(fingerprint):
        return ""
    whole = os.path.join(folder, target + ".cc")
    with open(whole, "w", encoding="utf-8") as file:
        file.write("".join(f'#include "{source}"\n' for source in sources))
    # The filter passes every error of the compiler. An empty one would pass all findings too.
    lines = json.dumps([{"name": source} for source in sources if source in new] or [{"name": os.devnull}])
    found = run([*tidy_command(), "--quiet", "--warnings-as-errors=*", "--header-filter=.*", f"--line-filter={lines}",
                 f"--config-file={ROOT}/.clang-tidy", whole, "--", *flags])
    if found.returncode != 0:
        return found.stdout or found.stderr
    clean.remember(fingerprint)
    return ""


def check_cpp(build: str, new: list[str], wanted: list[str]) -> list[str]:
    folder = os.path.join(build, "lint")
    os.makedirs(folder, exist_ok=True)
    linted = {path for path in new if path.endswith(".cc")}
    targets = sources_by_target(build, linted | sources_with_formats())
    clean = CleanSources(ROOT, CACHE)
    unchecked = set(subprocess.check_output(["tests/lint/unchecked_files.sh", ".clang-tidy"], cwd=ROOT,
                                            text=True).splitlines())
    affected = {key: clean.affected(sources, shlex.split(key[1]), unchecked) for key, sources in targets.items()
                if not wanted or set(sources) & set(wanted)}
    chosen = [item for item in affected.items() if item[1]]
    print(f"new code: clang-tidy checks {len(chosen)} of {len(targets)} targets", flush=True)
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        found = pool.map(lambda item: tidy(clean, item[0][0], shlex.split(item[0][1]), item[1], linted, folder), chosen)
        return [text for text in found if text]


def main() -> int:
    build = os.path.abspath(sys.argv[1]) if len(sys.argv) > 1 else os.path.join(ROOT, "build")
    new = new_files()
    shell = [path for path in new if path.endswith(".sh")]
    python = [path for path in new if path.endswith(".py")]
    typed = [path for path in python if not path.endswith("_test.py")]
    findings = check_cpp(build, new, sys.argv[2:])
    for linter, files in ((["shellcheck"], shell), (["flake8", "--max-line-length=120"], python),
                          (["mypy", "--strict", "--disable-error-code=import", "--cache-dir=/dev/null"], typed)):
        result = run([*linter, *files]) if files else None
        if result and result.returncode != 0:
            findings.append(result.stdout + result.stderr)
    print("\n".join(findings))
    print(f"new code: {len(new)} files, {len(findings)} with findings")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())

#!/usr/bin/env python3
"""The repository's rules, checked. Run by `make lint` and as the CTest case "lint".

Each rule is a function over the tree that yields Finding(path, line, message). What a compiler, CMake
or clang-format already checks is not repeated here. `check.py DIR` checks another tree (the self-test
does).
"""

import os
import re
import sys
from collections import Counter, defaultdict, namedtuple

Finding = namedtuple("Finding", "path line message")

SKIPPED_FOLDERS = {"build", ".git", ".cache", "sextant-data", "__pycache__"}
SOURCE_ENDINGS = (".h", ".cc", ".proto")
TEXT_ENDINGS = SOURCE_ENDINGS + (".md", ".txt", ".cmake", ".py", ".sh", ".yml", ".yaml", ".sql", ".json")
PLAIN_NAMES = {"Makefile", "Dockerfile", "run"}
THIS_FILE = "tests/lint/check.py"

# The top-level folders that the product code of each folder may include, beside its own. Tests, benchmarks and examples
# may include everything. docs/design/architecture.md draws this table.
MAY_INCLUDE = {
    "storage-node": ("common", "proto"),
    "compute-node": ("backup", "client", "frontend", "sql", "common", "proto"),
    "edge-node": ("client", "frontend", "sql", "common", "proto"),
    "cli": ("backup", "client", "frontend", "sql", "common", "proto"),
    "backup": ("client", "sql", "common", "proto"),
    "client": ("sql", "common", "proto"),
    "frontend": ("sql", "common"),
    "sql": ("common", "proto"),
    "common": ("proto",),
    "proto": (),
}
# The parts of the compute node that belong to the log. Like common/ and storage-node/, they know no SQL.
LOG_FOLDERS = ("compute-node/failover/", "compute-node/pages/", "compute-node/records/", "compute-node/redo/",
               "compute-node/volume/", "compute-node/writer/")
SQL_FOLDERS = ("sql/", "frontend/", "compute-node/sql/", "compute-node/transactions/")
UNRESTRICTED_FOLDERS = ("tests", "bench", "examples")

CORE_FOLDERS = ("common/base/", "common/log/", "common/quorum/", "common/volume/", "common/page/",
                "agent/placement/", "common/raw/", "compute-node/records/",
                "common/protocol/", "storage-node/segment/", "common/recovery/", "compute-node/writer/",
                "compute-node/redo/", "compute-node/failover/", "binlog-mode/log/",
                "sql/shard/commit/",
                "binlog-mode/replication/", "backup/archive/", "fault/history/", "fault/scenario/",
                "postgres/core/", "storage-node/scheduler/pace")
# Headers outside those folders that hold only core types.
CORE_HEADERS = {"storage-node/store/segment_store.h"}
IMPURE = re.compile(
    r"#include\s+[<\"](grpc|rocksdb/|sqlite3|google/protobuf|spdlog/|prometheus/|absl/synchronization|"
    r"(thread|mutex|shared_mutex|condition_variable|atomic|future|chrono|random|filesystem|fstream|"
    r"unistd\.h|time\.h|ctime|unordered_map|unordered_set)>|.*\.pb\.h)"
    r"|absl::Now\(|std::this_thread|\brand\(\)|\bgetenv\(")

# A file of this project in a comment. Files of others are written <so.h>, and generated ones end in .pb.h.
CITED_PATH = re.compile(r"(?<![\w./<*-])(?:[\w-]+/)*[\w-]+\.(?:h|cc|proto|py|sh|md|cmake)\b")

FILE_LINES_LISTED, FILE_LINES_MAX = 400, 600
FUNCTION_LINES_LISTED, FUNCTION_LINES_MAX = 70, 120
CLASS_LINES_MAX = 1200
README_LINES_MAX = 60


class Tree:
    """Every text file below a root: {relative path: lines}."""

    def __init__(self, root):
        self.root = root
        self.files = {}
        for folder, names, files in os.walk(root):
            names[:] = sorted(n for n in names if n not in SKIPPED_FOLDERS)
            for name in sorted(files):
                if name.endswith(TEXT_ENDINGS) or name in PLAIN_NAMES:
                    path = os.path.relpath(os.path.join(folder, name), root)
                    with open(os.path.join(root, path), encoding="utf-8") as f:
                        self.files[path] = f.read().splitlines()

    def sources(self, endings=SOURCE_ENDINGS):
        return ((p, lines) for p, lines in self.files.items() if p.endswith(endings))


def project_include(line):
    """The file of this project that `line` includes, or None. Generated headers count as files of proto/."""
    include = re.match(r'#include "(([^/]+)/.*)"', line)
    if include and include[2] == "sextant":
        return "proto/" + include[1]
    return include[1] if include and include[2] in (*MAY_INCLUDE, *UNRESTRICTED_FOLDERS) else None


def core_is_pure(tree):
    """Core folders hold state machines: nothing that does I/O, waits, or asks the clock or chance."""
    for path, lines in tree.sources((".h", ".cc")):
        if not path.startswith(CORE_FOLDERS) or path.endswith("_test.cc"):
            continue
        for number, line in enumerate(lines, 1):
            if IMPURE.search(line.split("//")[0]):
                yield Finding(path, number, "core code may not use this: " + line.strip())
            ours = project_include(line)
            if ours and not ours.startswith(CORE_FOLDERS) and ours not in CORE_HEADERS:
                yield Finding(path, number, "core code may include core folders only, not " + ours)


def includes_run_downwards(tree):
    for path, lines in tree.sources((".h", ".cc")):
        folder = path.split("/")[0]
        if folder in UNRESTRICTED_FOLDERS or path.endswith(("_test.cc", "_testing.h")):
            continue
        if folder not in MAY_INCLUDE:
            yield Finding(path, 0, f"{folder}/ is not in the table MAY_INCLUDE")
            continue
        for number, line in enumerate(lines, 1):
            ours = project_include(line)
            if ours and (ours.split("/")[0] not in (folder, *MAY_INCLUDE[folder]) or ours.endswith("_testing.h")):
                yield Finding(path, number, f"{folder}/ may not include {ours}")


def the_log_knows_no_sql(tree):
    for path, lines in tree.sources((".h", ".cc")):
        if not path.startswith(LOG_FOLDERS) or path.endswith(("_test.cc", "_testing.h")):
            continue
        for number, line in enumerate(lines, 1):
            ours = project_include(line)
            if ours and ours.startswith(SQL_FOLDERS):
                yield Finding(path, number, f"the log may not include {ours}")


def files_say_what_they_are_for(tree):
    for path, lines in tree.sources():
        if not lines or not lines[0].startswith("//") or len(lines[0]) < 12:
            yield Finding(path, 1, "open the file with a comment that says what it is for")
        if path.endswith(".h") and "#pragma once" not in lines:
            yield Finding(path, 1, "a header needs #pragma once")


def folders_have_readmes(tree):
    """Each top-level folder with sources has one."""
    folders = sorted({path.split("/")[0] for path, _ in tree.sources()})
    for folder in folders:
        readme = os.path.join(folder, "README.md")
        if readme not in tree.files:
            yield Finding(folder, 0, "needs a README.md: its purpose and its parts")
        elif len(tree.files[readme]) > README_LINES_MAX:
            yield Finding(readme, 0, f"longer than one screen ({README_LINES_MAX} lines)")


def files_are_small(tree):
    for path, lines in tree.sources():
        if len(lines) > FILE_LINES_MAX:
            yield Finding(path, 0, f"{len(lines)} lines; split it before {FILE_LINES_MAX}")


def top_level_blocks(lines):
    """(first line number, length, text of the first line) of each function written at column 0."""
    start = None
    for number, line in enumerate(lines, 1):
        if start is None:
            opens = line.endswith("{") and not line.startswith((" ", "}", "//", "#"))
            if opens and not re.match(r"(inline )?(namespace|class|struct|enum|union|extern|template)\b|constexpr .*=", line):
                start = number
        elif line.startswith("}"):
            yield start, number - start + 1, lines[start - 1]
            start = None


def functions_are_short(tree):
    for path, lines in tree.sources((".cc",)):
        for start, length, text in top_level_blocks(lines):
            if length > FUNCTION_LINES_MAX:
                yield Finding(path, start, f"{length} lines in one function; split it: {text}")


def methods_of(lines):
    """(class, length) of each method that is defined at column 0."""
    for number, line in enumerate(lines):
        method = re.match(r"(?![ /#}])(?:[^(]*[ *&])?(\w+)(?:::\w+)*::~?\w+\(", line)
        if method:
            last = next((n for n in range(number, len(lines)) if re.match(r"}|\S.*[};]$| .*\{\}$", lines[n])), number)
            yield method[1], last - number + 1


def classes_are_small(tree):
    """Several files that share the state of one class are as hard to read as one long file."""
    lines_by_file = defaultdict(Counter)
    for path, lines in tree.sources((".cc",)):
        for name, length in methods_of(lines):
            lines_by_file[os.path.dirname(path), name][path] += length
    for (_, name), files in lines_by_file.items():
        total = sum(files.values())
        if total > CLASS_LINES_MAX:
            yield Finding(min(files), 0, f"the methods of {name} have {total} lines in {len(files)} files; "
                                         f"give a part of its state to another class before {CLASS_LINES_MAX}")


def nothing_is_left_to_do(tree):
    for path, lines in tree.files.items():
        if path == THIS_FILE:
            continue
        for number, line in enumerate(lines, 1):
            if re.search(r"\b(TODO|FIXME|XXX)\b", line) and "no TODO" not in line:
                yield Finding(path, number, "finish it or open an issue: " + line.strip())


def grpc_codes_stay_in_rpc(tree):
    for path, lines in tree.sources((".h", ".cc")):
        if path.startswith("common/rpc/") or path.endswith("_test.cc"):  # a test may look at the wire
            continue
        for number, line in enumerate(lines, 1):
            if re.search(r"grpc::StatusCode|GRPC_STATUS_", line.split("//")[0]):
                yield Finding(path, number, "gRPC codes appear in common/rpc only: use absl::Status")


def json_is_written_in_one_place(tree):
    for path, lines in tree.sources((".h", ".cc")):
        if path.startswith(("common/json/", "tests/", "bench/")) or path.endswith("_test.cc"):
            continue
        for number, line in enumerate(lines, 1):
            if ".dump(" in line:
                yield Finding(path, number, "use JsonText of common/json: dump() ends the program at what is no UTF-8")


def tests_do_not_sleep(tree):
    for path, lines in tree.sources(("_test.cc",)):
        for number, line in enumerate(lines, 1):
            if re.search(r"\b(sleep_for|sleep_until|usleep|SleepFor)\b", line.split("//")[0]):
                yield Finding(path, number, "wait on a condition with a generous deadline; a sleep is a guess")


def sources_are_built(tree):
    """A .cc that no CMakeLists.txt names is dead code, a *_test.cc that none names never runs."""
    for path, _ in tree.sources((".cc",)):
        folder, name = os.path.split(path)
        while True:
            cmake = tree.files.get(os.path.join(folder, "CMakeLists.txt"), [])
            if any(name in line for line in cmake):
                break
            if not folder:
                yield Finding(path, 0, "no CMakeLists.txt names it")
                break
            folder, last = os.path.split(folder)
            name = os.path.join(last, name)


def heading_anchor(heading):
    text = re.sub(r"[`*]", "", heading.lstrip("#").strip().lower())
    return re.sub(r"[^\w\- ]", "", text).replace(" ", "-")


def markdown_links_resolve(tree):
    for path, lines in tree.files.items():
        if not path.endswith(".md"):
            continue
        fenced = False
        for number, line in enumerate(lines, 1):
            fenced ^= line.lstrip().startswith("```")
            for target in [] if fenced else re.findall(r"\]\(([^)\s]+)\)", re.sub(r"`[^`]*`", "", line)):
                if re.match(r"[a-z]+:", target):
                    continue
                file, _, anchor = target.partition("#")
                there = os.path.normpath(os.path.join(os.path.dirname(path), file)) if file else path
                if not os.path.exists(os.path.join(tree.root, there)):
                    yield Finding(path, number, f"link to {target}: no such file")
                elif anchor and there in tree.files:
                    headings = [heading_anchor(l) for l in tree.files[there] if l.startswith("#")]
                    if anchor not in headings:
                        yield Finding(path, number, f"link to {target}: no such heading")


def cited_paths_exist(tree):
    """A comment may name a file by its whole path, or by any end of it."""
    ends = set()
    for path in tree.files:
        parts = path.split("/")
        ends.update("/".join(parts[first:]) for first in range(len(parts)))
    for path, lines in tree.sources():
        for number, line in enumerate(lines, 1):
            comment = re.sub(r'^("(\\.|[^"\\])*"|[^"/]|/(?!/))*', "", line)
            for cited in CITED_PATH.findall(comment) if comment.startswith("//") else []:
                if cited not in ends:
                    yield Finding(path, number, f"the comment cites {cited}: no such file")


def no_machine_paths(tree):
    for path, lines in tree.files.items():
        if path == THIS_FILE:
            continue
        for number, line in enumerate(lines, 1):
            if re.search(r"(^|[\s\"'`(=:])/(work|home/\w+|tmp/wt)/", line):
                yield Finding(path, number, "names a path of one machine: " + line.strip())


RULES = [core_is_pure, includes_run_downwards, the_log_knows_no_sql, files_say_what_they_are_for,
         folders_have_readmes, files_are_small, functions_are_short, classes_are_small, nothing_is_left_to_do,
         grpc_codes_stay_in_rpc, json_is_written_in_one_place, sources_are_built, tests_do_not_sleep,
         markdown_links_resolve, cited_paths_exist, no_machine_paths]


def list_what_grows(tree):
    """Not failures: the files and functions that will need splitting next, largest first."""
    long_files = sorted(((len(l), p) for p, l in tree.sources() if len(l) > FILE_LINES_LISTED), reverse=True)
    for count, path in long_files:
        print(f"note: {path}: {count} lines (think at {FILE_LINES_LISTED}, split before {FILE_LINES_MAX})")
    for path, lines in tree.sources((".cc",)):
        for start, length, _ in top_level_blocks(lines):
            if FUNCTION_LINES_LISTED < length <= FUNCTION_LINES_MAX:
                print(f"note: {path}:{start}: a function of {length} lines")


def main():
    root = sys.argv[1] if len(sys.argv) > 1 else os.path.join(os.path.dirname(os.path.abspath(__file__)), "../..")
    tree = Tree(os.path.abspath(root))
    list_what_grows(tree)
    count = 0
    for rule in RULES:
        for finding in rule(tree):
            print(f"{finding.path}:{finding.line}: {finding.message} [{rule.__name__}]")
            count += 1
    print(f"lint: {len(tree.files)} files, {len(RULES)} rules, {count} findings")
    return 1 if count else 0


if __name__ == "__main__":
    sys.exit(main())

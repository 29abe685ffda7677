#!/usr/bin/env python3
"""The repository's rules, checked. Run by `make lint` and as the CTest case "lint".

Each rule is a function over the tree that yields Finding(path, line, message). What a compiler, CMake
or clang-format already checks is not repeated here. `check.py DIR` checks another tree (the self-test
does).
"""

import ast
import os
import re
import sys
from collections import Counter, defaultdict, namedtuple
from collections.abc import Iterator

Finding = namedtuple("Finding", "path line message")

SKIPPED_FOLDERS = {"build", ".git", ".cache", "sextant-data", "__pycache__"}
SOURCE_ENDINGS = (".h", ".cc", ".proto")
TEXT_ENDINGS = SOURCE_ENDINGS + (".inc", ".md", ".txt", ".cmake", ".py", ".sh", ".yml", ".yaml", ".sql", ".json")
PLAIN_NAMES = {"Makefile", "Dockerfile", "run"}
THIS_FILE = "tests/lint/check.py"
ARCHITECTURE = "docs/design/architecture.md"
CHECKOUT = os.path.abspath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../.."))

# The folders that the product code of each folder may include, beside its own. The other tests, benchmarks and examples
# may include everything. docs/design/architecture.md draws this table.
LIBRARIES = ("client/", "sql/", "common/", "proto/")
MAY_INCLUDE = {
    "cli/": ("agent/", "backup/", "bench/generators/", "binlog-mode/log/", "fault/", "frontend/", "local-cluster/",
             "postgres/", "shards/", "status/", *LIBRARIES),
    "storage-node/": ("common/", "proto/"),
    "compute-node/": ("backup/", "binlog-mode/", "frontend/", "shards/router/", *LIBRARIES),
    "edge-node/": ("frontend/", "shards/router/", *LIBRARIES),
    "agent/": ("backup/", "local-cluster/", "status/", *LIBRARIES),
    "fault/": ("agent/client/", "agent/core/", "agent/local/", "examples/engine/store/", "frontend/", "local-cluster/",
               "status/", *LIBRARIES),
    "bench/generators/": ("backup/", "local-cluster/", "status/", *LIBRARIES),
    "examples/engine/store/": ("client/", "common/"),
    "postgres/": ("client/", "common/"),
    "binlog-mode/": ("compute-node/sql/", "compute-node/volume/", "sql/", "common/"),
    "shards/split/": ("backup/", *LIBRARIES),
    "shards/router/": ("frontend/", "sql/", "common/"),
    "status/": ("local-cluster/", *LIBRARIES),
    "local-cluster/": LIBRARIES,
    "backup/": LIBRARIES,
    "client/": ("sql/", "common/", "proto/"),
    "frontend/": ("sql/", "common/"),
    "sql/": ("common/", "proto/"),
    "common/": ("proto/",),
    "proto/": (),
}
# The parts of the compute node that belong to the log. Like common/ and storage-node/, they know no SQL.
LOG_FOLDERS = ("compute-node/failover/", "compute-node/pages/", "compute-node/records/", "compute-node/redo/",
               "compute-node/volume/", "compute-node/writer/")
SQL_FOLDERS = ("sql/", "frontend/", "compute-node/sql/", "compute-node/transactions/")
UNRESTRICTED_FOLDERS = ("tests/", "bench/", "examples/")
TOP_FOLDERS = {folder.split("/")[0] for folder in (*MAY_INCLUDE, *UNRESTRICTED_FOLDERS)}

IMPURE = re.compile(
    r"#include\s+[<\"](grpc|rocksdb/|sqlite3|google/protobuf|spdlog/|prometheus/|absl/synchronization|"
    r"absl/random/|absl/time/clock\.h|"
    r"(thread|mutex|shared_mutex|condition_variable|atomic|future|chrono|random|filesystem|fstream|"
    r"unistd\.h|time\.h|ctime|unordered_map|unordered_set)>|.*\.pb\.h)"
    r"|absl::Now\(|std::this_thread|\brand\(\)|\bgetenv\(")
# A core library that says PROTOBUF may include these. The headers of services end in .grpc.pb.h, and do not match.
MESSAGES = re.compile(r'#include [<"](google/protobuf/\w+\.h|sextant/v1/\w+\.pb\.h)')

# A file of this project in a comment. Files of others are written <so.h>, and generated ones end in .pb.h.
CITED_PATH = re.compile(r"(?<![\w./<*-])(?:[\w-]+/)*[\w-]+\.(?:h|cc|proto|py|sh|md|cmake)\b")

BESIDE_CHECKOUT = re.compile(r"""(\.\./|\.parent(s\[\d+\])? / ["'])shared\b|"""
                             r"""\bshared(/|["'] / ["'])(releases|reports|design|seeds|data|bin)\b""")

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
    return include[1] if include and include[2] in TOP_FOLDERS else None


def core_sources(tree):
    """{source of a sextant_core_library: whether the call says PROTOBUF}."""
    lists = {path: lines for path, lines in tree.files.items() if os.path.basename(path) == "CMakeLists.txt"}
    if not lists and tree.root != CHECKOUT:  # An excerpt without build files is checked as a part of this checkout.
        return {path: protobuf for path, protobuf in core_sources(Tree(CHECKOUT)).items() if path in tree.files}
    sources = {}
    for path, lines in lists.items():
        text = " ".join(line.split("#")[0] for line in lines)
        for call in re.findall(r"\bsextant_core_library\(([^)]*)\)", text):
            words = call.split()
            sources.update({os.path.normpath(os.path.join(os.path.dirname(path), word)): "PROTOBUF" in words
                            for word in words if word.endswith(".cc")})
    return sources


def core_files(tree):
    """{core file: whether it may use Protobuf's messages}.

    The core consists of the sources of core libraries, the headers of folders that have no other sources, and all
    headers that these reach. The header of a driver's source is never part of it.
    """
    roots = core_sources(tree)
    drivers = {path for path, _ in tree.sources((".cc",)) if path not in roots and not path.endswith("_test.cc")}
    mixed_folders = {os.path.dirname(path) for path in drivers}
    pure_folders = {os.path.dirname(path): protobuf for path, protobuf in roots.items()
                    if os.path.dirname(path) not in mixed_folders}
    roots.update({path: pure_folders[os.path.dirname(path)] for path, _ in tree.sources((".h",))
                  if os.path.dirname(path) in pure_folders})
    files = {}
    for protobuf in (False, True):  # A header that both kinds of library reach gets the stricter rule.
        pending = [path for path in roots if roots[path] == protobuf]
        while pending:
            path = pending.pop()
            if path in tree.files and path not in files and os.path.splitext(path)[0] + ".cc" not in drivers:
                files[path] = protobuf
                pending.extend(filter(None, map(project_include, tree.files[path])))
    return files


def core_is_pure(tree):
    """Core libraries hold state machines: nothing that does I/O, waits, or asks the clock or chance."""
    core = core_files(tree)
    for path, protobuf in sorted(core.items()):
        for number, line in enumerate(tree.files[path], 1):
            if protobuf and MESSAGES.match(line):
                continue
            ours = project_include(line)
            if IMPURE.search(line.split("//")[0]):
                yield Finding(path, number, "core code may not use this: " + line.strip())
            elif ours and ours not in core:
                yield Finding(path, number, "core code may include core headers only, not " + ours)


def state_machines_are_core(tree):
    """Each name in the architecture's table of machines is declared by a core header of its folder."""
    core = core_files(tree)
    in_table = False
    for number, line in enumerate(tree.files.get(ARCHITECTURE, []), 1):
        in_table = line.startswith("| machine | folder |") or (in_table and line.startswith("|"))
        names, folder = line.split("|")[1:3] if in_table else ("", "")
        for name in re.findall(r"(\w+)`", names):
            declares = re.compile(rf"(enum class|class|struct) {name}\b[^;]*$|\w.* {name}\(")
            headers = (path for path in core if path.startswith(folder.strip(" `/") + "/") and path.endswith(".h"))
            if not any(declares.match(text) for path in headers for text in tree.files[path]):
                yield Finding(ARCHITECTURE, number, f"no core library in {folder.strip()} declares {name}")


def includes_run_downwards(tree):
    for path, lines in tree.sources((".h", ".cc")):
        folder = next((folder for folder in MAY_INCLUDE if path.startswith(folder)), None)
        if path.endswith(("_test.cc", "_testing.h")) or (not folder and path.startswith(UNRESTRICTED_FOLDERS)):
            continue
        if not folder:
            yield Finding(path, 0, "its folder is not in the table MAY_INCLUDE")
            continue
        for number, line in enumerate(lines, 1):
            ours = project_include(line)
            if ours and (not ours.startswith((folder, *MAY_INCLUDE[folder])) or ours.endswith("_testing.h")):
                yield Finding(path, number, f"{folder} may not include {ours}")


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
    named = {os.path.normpath(os.path.join(os.path.dirname(path), word))
             for path, lines in tree.sources(("CMakeLists.txt",)) for line in lines
             for word in re.findall(r"[\w./-]+\.cc\b", line)}
    for path, _ in tree.sources((".cc",)):
        if path not in named:
            yield Finding(path, 0, "no CMakeLists.txt names it")


def classes_with_cases(lines: list[str]) -> list[str]:
    """The classes of a Python script that have or inherit cases, except those that others derive from."""
    found: list[str] = []
    bases: set[str] = set()
    for node in ast.parse("\n".join(lines)).body:
        if isinstance(node, ast.ClassDef):
            parents = {ast.unparse(base) for base in node.bases}
            bases |= parents
            if parents & set(found) or any(getattr(part, "name", "").startswith("test") for part in node.body):
                found.append(node.name)
    return [name for name in found if name not in bases]


def commands_of(lines: list[str]) -> list[str]:
    """The commands of a CMakeLists.txt or the Makefile, with each loop over plain words written out."""
    def write_out(loop: re.Match[str]) -> str:
        return "".join(loop[3].replace("${" + loop[1] + "}", item) for item in loop[2].split())

    text = "\n".join(line.split("#")[0] for line in lines)
    text = re.sub(r"foreach\((\w+) (?:IN ITEMS )?([\w\s]+)\)(.*?)endforeach\(\)", write_out, text, flags=re.DOTALL)
    return text.split(")\n")


def tests_have_a_target(tree: Tree) -> Iterator[Finding]:
    """A script never runs unless a target names it, and neither does a class that its commands leave out."""
    commands = {path: commands_of(lines) for path, lines in tree.sources(("CMakeLists.txt", "Makefile"))}
    for path, lines in tree.sources(("_test.py", "_test.sh", "-test.sh")):
        if re.fullmatch(r"tests/compat/\w+_test\.py", path):  # run_all.py finds these.
            continue
        calls = []
        for owner in (owner for owner in commands if path.startswith(os.path.dirname(owner))):
            name = re.escape(os.path.relpath(path, os.path.dirname(owner) or "."))
            calls += [call[1].split() for command in commands[owner]
                      if (call := re.search(rf"(?<![\w-]){name}(.*)", command, re.DOTALL))]
        if not calls:
            yield Finding(path, 0, "no target runs it: declare it in a CMakeLists.txt or the Makefile")
        classes = classes_with_cases(lines) if calls and path.endswith(".py") else []
        if all(set(words) & set(classes) for words in calls):
            for name in (name for name in classes if not any(name in words for words in calls)):
                yield Finding(path, 0, f"no target runs its class {name}: declare it like the others")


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


def a_clone_stands_alone(tree):
    """Only CI knows what lies beside the checkout."""
    for path, lines in tree.files.items():
        if path in (THIS_FILE, ".ci/run"):
            continue
        for number, line in enumerate(lines, 1):
            if "shared" in line and BESIDE_CHECKOUT.search(line):
                yield Finding(path, number, "a clone has no such folder; SEXTANT_RELEASES names that of the releases")


def guides_name_no_release(tree):
    """These pages describe the present. Only a measurement names the development version that it is of."""
    for path, lines in tree.files.items():
        if path.startswith(("docs/guides/", "docs/reference/", "docs/start.md")):
            for number, line in enumerate(lines, 1):
                if found := re.search(r"(?<![\w.])(?<!development version )0\.[1-9]\d*\.0(?!\.?\w)", line):
                    yield Finding(path, number, f"names release {found[0]}; that belongs in CHANGELOG.md")


RULES = [core_is_pure, state_machines_are_core, includes_run_downwards, the_log_knows_no_sql,
         files_say_what_they_are_for, folders_have_readmes, files_are_small, functions_are_short, classes_are_small,
         nothing_is_left_to_do, grpc_codes_stay_in_rpc, json_is_written_in_one_place, sources_are_built,
         tests_have_a_target, tests_do_not_sleep, markdown_links_resolve, cited_paths_exist, no_machine_paths,
         a_clone_stands_alone, guides_name_no_release]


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
    root = sys.argv[1] if len(sys.argv) > 1 else CHECKOUT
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
